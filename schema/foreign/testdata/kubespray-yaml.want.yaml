version: 1
hosts:
  node1: {address: 10.3.0.1, ssh: {user: core}}
  node2: {address: 10.3.0.2, ssh: {user: "511"}}
  node3: {connection: local}
groups:
  calico_rr: {}
  etcd: {hosts: [node1]}
  k8s_cluster: {groups: [kube_control_plane, kube_node]}
  kube_control_plane: {hosts: [node1, node2]}
  kube_node: {hosts: [node1, node2, node3]}
  masters: {hosts: [node1, node2]}
  workers: {hosts: [node3]}

version: 1
hosts:
  node1: {address: 95.54.0.12, ssh: {user: ubuntu, identity: [~/.ssh/kubespray]}}
  node2: {address: 95.54.0.13, ssh: {user: ubuntu, port: 2222, identity: [~/.ssh/kubespray]}, vars: {renew_before: 60d}}
  node3: {address: 10.3.0.3, ssh: {user: ubuntu, identity: [~/.ssh/kubespray]}}
  node4: {ssh: {user: ubuntu, identity: [~/.ssh/kubespray]}}
  node5: {ssh: {user: ubuntu, identity: [~/.ssh/kubespray]}}
  node6: {ssh: {user: ubuntu, identity: [~/.ssh/kubespray]}}
groups:
  calico_rr: {}
  etcd: {groups: [kube_control_plane]}
  k8s_cluster: {groups: [kube_control_plane, kube_node, calico_rr]}
  kube_control_plane: {hosts: [node1, node2, node3]}
  kube_node: {hosts: [node4, node5, node6]}
  masters: {hosts: [node1, node2, node3]}
  workers: {hosts: [node4, node5, node6]}

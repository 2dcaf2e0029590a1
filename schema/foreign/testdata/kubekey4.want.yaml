version: 1
hosts:
  localhost: {connection: local}
  node1: {address: 192.0.2.1, ssh: {user: ops, port: 2222, identity: [/root/.ssh/kk]}}
  node2: {address: 192.0.2.2, ssh: {user: root}}
groups:
  etcd: {hosts: [node1]}
  k8s_cluster: {groups: [kube_control_plane, kube_worker]}
  kube_control_plane: {hosts: [node1, localhost]}
  kube_worker: {hosts: [node2]}
  masters: {hosts: [node1, localhost]}
  workers: {hosts: [node2]}

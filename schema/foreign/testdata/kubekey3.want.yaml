version: 1
hosts:
  node1: {address: 192.0.2.1, ssh: {user: ubuntu, port: 8022, identity: [~/.ssh/id_rsa]}}
  node2: {address: 10.0.0.2, ssh: {user: root}}
  node3: {address: 10.0.0.3, ssh: {user: root}}
groups:
  control-plane: {hosts: [node1, node2]}
  etcd: {hosts: [node1]}
  masters: {hosts: [node1, node2]}
  worker: {hosts: [node3]}
  workers: {hosts: [node3]}

# yaml-language-server: $schema=../../../schema/inventory.schema.json
# certbook run -i inventory.yaml
#
# check, renew, timers and rotate-ca treat the listed certificates like kubeadm's.
version: 1
description: three control-plane nodes, two load balancers, and an etcd that was set up by hand

hosts:
  m1: {address: 10.0.0.1}
  m2: {address: 10.0.0.2}
  m3: {address: 10.0.0.3}
  lb1: {address: 10.0.0.11}
  lb2: {address: 10.0.0.12}
  db1: {address: 10.0.0.21}

groups:
  masters: {hosts: [m1, m2, m3]}
  balancers: {hosts: [lb1, lb2]}

vars:
  other_certificates:
    # One file has the certificate, its chain and its key. The CA's key stays on m1.
    - hosts: balancers
      file: /etc/haproxy/tls.pem
      ca: /etc/site-ca/ca.crt
      ca_host: m1
      reload: haproxy
      port: 443

    # The company's CA signs this one: a run writes the request, and a later run installs the answer.
    - hosts: m1
      file: /etc/registry/tls.crt
      key: /etc/registry/tls.key
      external: true
      container: registry
      port: 5000

    # A kubeconfig with a certificate of the cluster's CA, which a static pod reads.
    - hosts: masters
      file: /etc/kubernetes/konnectivity-server.conf
      ca: ca
      container: konnectivity-server

    # etcd reads its certificate at each handshake, so nothing is reloaded.
    - hosts: db1
      file: /etc/etcd/${host.name}.pem
      key: /etc/etcd/${host.name}-key.pem
      ca: /etc/etcd/ca.pem
      address: ${host.addr}
      port: 2379

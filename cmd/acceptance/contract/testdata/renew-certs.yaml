- name: names, before and force
  with: {names: [apiserver], before: 1d}
  judge: lasts etc/kubernetes/pki/apiserver.crt 9
  then:
    with: {names: [apiserver], before: 1d, force: true, signer: certbook}
    repeats: true
    judge: lasts etc/kubernetes/pki/apiserver.crt 365; lasts etc/kubernetes/admin.conf 9
- name: all that is due
  full: true
  running: true
  with: {}
  warns: no step restarts kube-scheduler
  judge: lasts etc/kubernetes/pki/etcd/peer.crt 365; lasts etc/kubernetes/admin.conf 365
- name: validity and SANs
  with: {names: [apiserver], validity: 200d, add_sans: [api.example]}
  judge: lasts etc/kubernetes/pki/apiserver.crt 200; x509 etc/kubernetes/pki/apiserver.crt -text | grep DNS:api.example
  then:
    with: {names: [apiserver], validity: 100d, remove_sans: [api.example]}
    judge: lasts etc/kubernetes/pki/apiserver.crt 100; ! x509 etc/kubernetes/pki/apiserver.crt -text | grep DNS:api.example
- name: a missing certificate
  given: rm etc/kubernetes/pki/front-proxy-client.crt
  with: {names: [front-proxy-client]}
  refused: does not exist
  then: {with: {names: [front-proxy-client], missing: skip}, judge: test ! -e etc/kubernetes/pki/front-proxy-client.crt}
- name: an external CA
  given: rm ../m?/etc/kubernetes/pki/front-proxy-ca.key
  with: {names: [front-proxy-client]}
  refused: external CA
  then:
    with: {names: [front-proxy-client], external: skip, validity: 100d}
    warns: validity does not apply to front-proxy-client
    then: {with: {names: [front-proxy-client], before: 1d, validity: 100d}, refused: "set external: skip"}
- name: the validity of a config
  full: true
  given: "put srv/kubeadm.yaml '{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, certificateValidityPeriod: 2400h}'"
  with: {names: [apiserver], config: /srv/kubeadm.yaml, signer: certbook}
  judge: lasts etc/kubernetes/pki/apiserver.crt 100
  then: {with: {names: [apiserver], config: /srv/kubeadm.yaml, validity: 200d}, judge: lasts etc/kubernetes/pki/apiserver.crt 200}
- {name: a missing config while nothing is due, with: {before: 1d, config: /srv/none}, warns: /srv/none matches nothing}
- {name: no names, with: {names: []}, warns: names is an empty list}
- {name: a misspelled name, with: {names: [api-server]}, refused: 'did you mean "apiserver"'}
- {name: SANs for a client, with: {names: [admin.conf], add_sans: [api.example]}, refused: add it to names}
- {name: due at once, with: {validity: 10d}, refused: every run would renew again}

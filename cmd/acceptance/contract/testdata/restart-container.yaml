- name: only what is older than its files, unless forced
  running: true
  given: touch etc/kubernetes/scheduler.conf etc/kubernetes/controller-manager.conf
  with: {components: [kube-scheduler], grace: 1s, wait: 2m}
  restarts: [kube-scheduler]
  then:
    with: {components: [kube-scheduler], force: true, method: manifest}
    restarts: [kube-scheduler]
    repeats: true
- name: a component that reloads
  full: true
  running: true
  given: touch etc/kubernetes/pki/etcd/server.crt
  with: {components: [etcd]}
  restarts: []
  then: {with: {components: [etcd], all: true, alone: true}, restarts: [etcd]}
- name: the certificate in memory
  full: true
  running: true
  play: "hosts: m3"
  with: {memory_before: 0}
  says: nothing to change
  then: {play: "hosts: m3", with: {memory_before: 30d}, says: restarted  kube-apiserver}
- name: another static pod
  full: true
  running: true
  given: |
    put etc/kubernetes/manifests/kube-vip.yaml '{apiVersion: v1, kind: Pod, metadata: {name: kube-vip, namespace: kube-system}, spec: {
      containers: [{name: kube-vip, command: [kube-vip, --secure-port=0]}], volumes: [{name: c, hostPath: {path: /etc/kubernetes/admin.conf}}]}}'
    timeout 120 sh -c 'until grep -q kube-vip run/demo/crictl-ps.json; do sleep 0.1; done'
  earlier: {id: admin, action: gen-kubeconfig, with: {name: admin}}
  with: {}
  warns: no step restarts kube-vip
  then: {with: {others: true}, restarts: [kube-vip]}
- name: an audit policy
  full: true
  running: true
  given: |
    put etc/kubernetes/audit.yaml '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}'
    sed -i 's|^\( *\)- --secure-port.*|&\n\1- --audit-policy-file=/etc/kubernetes/audit.yaml|' etc/kubernetes/manifests/kube-apiserver.yaml
  with: {components: [kube-apiserver], force: true}
  restarts: [kube-apiserver]
  warns: also applies what has changed
  repeats: true
  then:
    earlier:
      id: policy
      action: write-file
      with: {dest: /etc/kubernetes/audit.yaml, text: "{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}"}
    with: {components: [kube-apiserver]}
    restarts: [kube-apiserver]
- name: the quorum
  running: true
  play: "hosts: masters, serial: all"
  with: {components: [etcd]}
  warns: can restart 3 of 3 etcd members at once
- {name: the name of a kubeconfig, with: {components: [controller-manager]}, refused: 'did you mean "kube-controller-manager"?'}
- {name: the name of a pod, with: {components: [etcd-m1]}, refused: 'did you mean "etcd"?'}
- {name: a pod of other hosts, with: {components: [kube-vip]}, warns: '"kube-vip" is skipped'}
- {name: an external etcd, given: rm etc/kubernetes/manifests/etcd.yaml, with: {components: [etcd]}, restarts: []}
- {name: force without a method, with: {force: true, method: none}, warns: force restarts nothing}
- {name: no time, with: {wait: 0}, refused: give up at once}

- name: a process that is older than its kubeconfig
  running: true
  given: touch etc/kubernetes/scheduler.conf
  with: {components: [kube-scheduler]}
  refused: scheduler.conf
  then:
    with: {components: [kube-scheduler], fail: false}
    warns: scheduler.conf
    then: {with: {components: [etcd, kube-scheduler], processes: false}, says: ": ok"}
- {name: disabled, with: {enabled: false}, warns: verification is disabled}
- {name: the name of a kubeconfig, with: {components: [scheduler]}, refused: 'did you mean "kube-scheduler"?'}
- {name: no static pod, with: {components: [kubelet]}, warns: '"kubelet" is skipped'}
- {name: no components, with: {components: []}, warns: components is an empty list}
- {name: an external etcd, given: rm etc/kubernetes/manifests/etcd.yaml, with: {components: [etcd]}, says: ": ok"}
- {name: neither ports nor processes, with: {components: [kube-scheduler], processes: false}, warns: nothing is proven}

- name: the object follows the manifest
  given: fake_kubectl
  with: {manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: mine}, data: {a: one}}}
  judge: grep '"a":"one"' ../object
  then:
    with: {manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: mine}, data: {a: two}}, kubeconfig: /etc/kubernetes/scheduler.conf}
    judge: grep '"a":"two"' ../object; grep scheduler.conf ../kubectl-arguments
    then: {with: {manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: mine}}, verb: delete}, judge: test ! -e ../object}
- name: a file behind a link
  given: fake_kubectl; put srv/real text; ln -s real srv/link
  with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: mine}}, files: {key: /srv/link}}
  judge: grep "$(base64 <srv/real)" ../object
- name: a misspelled file
  with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: mine}}, files: {key: /etc/kubernetes/pki/ca.cert}}
  refused: did you mean "ca.crt"?
- name: a directory
  given: fake_kubectl
  with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: mine}}, files: {key: /srv}}
  refused: a directory
- name: a key twice
  with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: mine}, stringData: {key: text}}, files: {key: /etc/hostname}}
  refused: also in stringData
- name: a misspelled kubeconfig
  with: {manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: mine}}, kubeconfig: /etc/kubernetes/admin.config}
  refused: did you mean "admin.conf"?

- name: the object follows the manifest
  running: true
  given: logged_kubectl
  with: {manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: mine}, data: {a: one}}}
  judge: grep '"a". "one"' ../objects/configmap.default.mine.json
  then:
    with: {manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: mine}, data: {a: two}}, kubeconfig: /etc/kubernetes/scheduler.conf}
    judge: grep '"a". "two"' ../objects/configmap.default.mine.json; grep scheduler.conf ../kubectl-arguments
    then: {with: {manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: mine}}, verb: delete}, judge: test ! -e ../objects/configmap.default.mine.json}
- name: a file behind a link
  running: true
  given: put srv/real text; ln -s real srv/link
  with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: mine}}, files: {key: /srv/link}}
  judge: grep "$(base64 <srv/real)" ../objects/secret.default.mine.json
- name: a misspelled file
  with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: mine}}, files: {key: /etc/kubernetes/pki/ca.cert}}
  refused: did you mean "ca.crt"?
- name: a directory
  with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: mine}}, files: {key: /srv}}
  refused: a directory
- name: a key twice
  with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: mine}, stringData: {key: text}}, files: {key: /etc/hostname}}
  refused: also in stringData
- name: a misspelled kubeconfig
  with: {manifest: {apiVersion: v1, kind: ConfigMap, metadata: {name: mine}}, kubeconfig: /etc/kubernetes/admin.config}
  refused: did you mean "admin.conf"?

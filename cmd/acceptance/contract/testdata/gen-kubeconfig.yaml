- name: the subject follows the arguments
  with: {name: ci, client_name: ci, organizations: ["system:masters"]}
  judge: subject_is etc/kubernetes/ci.conf CN=ci,O=system:masters; stat_is %a etc/kubernetes/ci.conf 600
  then:
    with: {name: ci, client_name: ci, organizations: [viewers]}
    warns: any copy of the old /etc/kubernetes/ci.conf keeps the groups ["system:masters"]
    judge: subject_is etc/kubernetes/ci.conf CN=ci,O=viewers
    then:
      with: {name: ci, client_name: ci}
      refused: 'add organizations: ["viewers"] to keep them'
      then:
        with: {name: ci, client_name: ci, organizations: []}
        warns: any copy of the old /etc/kubernetes/ci.conf keeps the groups ["viewers"]
        judge: subject_is etc/kubernetes/ci.conf CN=ci
        then:
          with: {name: ci, client_name: jane, organizations: [], signer: certbook}
          judge: subject_is etc/kubernetes/ci.conf CN=jane
- name: groups in any order, and twice
  full: true
  with: {name: ci, client_name: ci, organizations: [b, a, b]}
  judge: x509 etc/kubernetes/ci.conf -subject | grep -o 'O *=' | wc -l | grep -x 2
  then: {with: {name: ci, client_name: ci, organizations: [a, b]}, says: nothing to change}
- name: a known name with other groups, in a new directory
  with: {name: admin, path: /srv/ci/config, organizations: [viewers], server: "https://api.example:6443"}
  judge: |
    subject_is srv/ci/config CN=kubernetes-admin,O=viewers
    grep https://api.example:6443 srv/ci/config
    stat_is %a srv/ci 755
  then:
    with: {name: admin, path: /srv/ci/config, server: "https://other.example:6443"}
    given: x509 srv/ci/config -serial >../serial
    judge: grep https://other.example:6443 srv/ci/config; has ../serial "$(x509 srv/ci/config -serial)"
- name: a new server with a new certificate, and their rollback
  full: true
  running: true
  given: cp etc/kubernetes/admin.conf srv/real; cp srv/real ../before; ln -s real srv/link
  with: {name: admin, path: /srv/link, server: "https://other.example:6443"}
  judge: grep https://other.example:6443 srv/real; lasts srv/real 365; test -L srv/link
  undone: cmp srv/real ../before
- name: the validity of a config
  full: true
  given: "put srv/kubeadm.yaml '{apiVersion: kubeadm.k8s.io/v1beta4, kind: ClusterConfiguration, certificateValidityPeriod: 2400h}'"
  with: {name: ci, client_name: ci, config: /srv/kubeadm.yaml, signer: certbook}
  judge: lasts etc/kubernetes/ci.conf 100
- {name: admin.conf for another user, with: {name: admin, client_name: jane}, refused: set path to a file for that user}
- name: a link to admin.conf
  full: true
  given: ln -s ../etc/kubernetes/admin.conf srv/jane
  with: {name: admin, client_name: jane, path: /srv/jane}
  refused: /etc/kubernetes/admin.conf belongs to this node
- name: another user keeps the groups of the file
  full: true
  with: {name: admin, client_name: jane, path: /etc/kubernetes/admin.conf}
  warns: "kubeadm uses client_name: kubernetes-admin"
  judge: subject_is etc/kubernetes/admin.conf CN=jane,O=kubeadm:cluster-admins
- name: another user is no administrator by default
  full: true
  given: cp etc/kubernetes/admin.conf srv/jane
  with: {name: admin, client_name: jane, path: /srv/jane}
  warns: gets no groups
  judge: subject_is srv/jane CN=jane
  then: {with: {name: scheduler, path: /srv/jane}, warns: is for the user jane}
- name: before and force
  with: {name: scheduler, before: 1d}
  judge: lasts etc/kubernetes/scheduler.conf 9
  then: {with: {name: scheduler, before: 1d, force: true}, repeats: true, judge: lasts etc/kubernetes/scheduler.conf 365}
- name: a kubelet with its name keeps its group
  with: {name: kubelet, client_name: "system:node:m1", force: true}
  repeats: true
  judge: subject_is var/lib/kubelet/pki/kubelet-client-current.pem CN=system:node:m1,O=system:nodes
- name: a kubelet that no longer rotates
  full: true
  with: {name: kubelet, rotate: false}
  judge: grep client-key-data etc/kubernetes/kubelet.conf; lasts etc/kubernetes/kubelet.conf 365
  then: {with: {name: kubelet}, judge: grep kubelet-client-current.pem etc/kubernetes/kubelet.conf}
- name: the kubelet of another node
  full: true
  with: {name: kubelet, client_name: "system:node:w1", path: /srv/w1.conf}
  refused: "set rotate: false"
  then:
    with: {name: kubelet, client_name: "system:node:w1", path: /srv/w1.conf, rotate: false}
    judge: subject_is srv/w1.conf CN=system:node:w1,O=system:nodes
- name: a file from before a new CA
  full: true
  with: {name: ci, client_name: ci, path: /srv/ci}
  then:
    given: |
      cd etc/kubernetes/pki
      openssl req -x509 -new -key ca.key -subj /CN=kubernetes -days 5000 -out ca.crt
    with: {name: ci, client_name: ci, path: /srv/ci}
    judge: field certificate-authority srv/ci | cmp - etc/kubernetes/pki/ca.crt
    then:
      given: |
        cd etc/kubernetes/pki
        openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -subj /CN=kubernetes -days 5000 -out ca.crt
      with: {name: ci, client_name: ci, path: /srv/ci}
      judge: field client-certificate srv/ci | openssl verify -CAfile etc/kubernetes/pki/ca.crt
- name: a new directory is rolled back
  full: true
  running: true
  with: {name: ci, client_name: ci, path: /srv/ci/config}
  undone: test ! -e srv/ci
- name: a link
  full: true
  given: put srv/real damaged; chmod 640 srv/real; ln -s real srv/link
  with: {name: ci, client_name: ci, path: /srv/link}
  judge: test -L srv/link; subject_is srv/real CN=ci
- {name: an open file, given: put srv/ci damaged, with: {name: ci, client_name: ci, path: /srv/ci}, refused: sudo chmod o= /srv/ci}
- name: an open file in a closed directory
  given: put srv/closed/ci damaged; chmod 700 srv/closed
  with: {name: ci, client_name: ci, path: /srv/closed/ci}
  judge: stat_is %a srv/closed/ci 644; subject_is srv/closed/ci CN=ci
- name: an open file in a home
  full: true
  given: put home/ops/.kube/config damaged
  with: {name: ci, client_name: ci, path: /home/ops/.kube/config}
  judge: stat_is %a home/ops/.kube/config 600; subject_is home/ops/.kube/config CN=ci
  then:
    given: chmod 644 home/ops/.kube/config; cp home/ops/.kube/config ../before
    with: {name: ci, client_name: ci, path: /home/ops/.kube/config}
    judge: stat_is %a home/ops/.kube/config 600; cmp home/ops/.kube/config ../before
- name: an open file of kubeadm
  full: true
  given: cp etc/kubernetes/scheduler.conf ../before; chmod 644 etc/kubernetes/scheduler.conf
  with: {name: scheduler, signer: certbook}
  judge: stat_is %a etc/kubernetes/scheduler.conf 644; ! cmp etc/kubernetes/scheduler.conf ../before
- name: among the manifests
  full: true
  with: {name: ci, client_name: ci, path: /etc/kubernetes/manifests/ci.conf}
  warns: the kubelet reads every file
- name: a misspelled config while nothing is due
  given: put srv/kubeadm.yaml ''
  with: {name: admin, before: 1d, config: /srv/kubeadm.yml}
  warns: did you mean "kubeadm.yaml"?
- {name: a directory, with: {name: admin, path: /srv}, refused: is a directory}
- {name: below a file, with: {name: admin, path: /etc/hostname/config}, refused: /etc/hostname is not a directory}
- {name: a slash at the end, with: {name: admin, path: /srv/new/}, refused: is a directory}
- {name: due at once, with: {name: admin, before: 400d}, refused: set a shorter time}
- {name: the name of the component, with: {name: kube-scheduler}, refused: 'did you mean "scheduler"?'}
- {name: groups in one text, with: {name: admin, organizations: ["a,b"]}, refused: make each group an item}
- {name: a kubelet without its group, with: {name: kubelet, organizations: [nodes]}, refused: "system:nodes"}
- {name: a server without TLS, with: {name: admin, server: "http://api:6443"}, refused: "https://"}
- {name: the key of the CA, with: {name: admin, path: /etc/kubernetes/pki/ca.key}, refused: not of a kubeconfig}

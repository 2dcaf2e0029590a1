# states_test.go has the states of dest, and pairs of arguments.
- name: an owner by name
  full: true
  given: cp etc/hostname srv/copy
  with: {src: /etc/hostname, dest: /srv/copy, owner: nobody, mode: 0640}
  judge: stat_is %U:%a srv/copy nobody:640
- name: bytes that are no text, there and back
  given: printf 'a\000\377\r\nb' >../controller/bytes
  with: {from: controller, src: bytes, dest: /srv/bytes}
  judge: cmp ../controller/bytes srv/bytes
  then: {with: {src: /srv/bytes, to: controller, dest: back}, judge: cmp ../controller/back srv/bytes}
- name: a source behind a link
  given: ln -s ../etc/hostname srv/link
  with: {src: /srv/link, dest: /srv/copy}
  judge: test ! -L srv/copy; has srv/copy m1
- name: a secret
  with: {src: /etc/kubernetes/admin.conf, to: controller, dest: certbook-exchange/admin.conf}
  refused: "set secret: true"
  then:
    with: {src: /etc/kubernetes/admin.conf, to: controller, dest: certbook-exchange/admin.conf, secret: true, mode: 0o600}
    judge: cmp etc/kubernetes/admin.conf ../controller/certbook-exchange/admin.conf; stat_is %a ../controller/certbook-exchange/admin.conf 600
- name: a merge into a named entry
  given: mkdir root/.kube; sed s/kubernetes-admin/mine/ ../m2/etc/kubernetes/admin.conf >root/.kube/config
  with: {src: /etc/kubernetes/admin.conf, dest: .kube/config, users: [root], merge: kubeconfig, user: mien, mode: 0600}
  refused: did you mean "mine"?
  then:
    with: {src: /etc/kubernetes/admin.conf, dest: .kube/config, users: [root], merge: kubeconfig, user: mine}
    judge: test "$(x509 root/.kube/config -serial)" = "$(x509 etc/kubernetes/admin.conf -serial)"; grep mine root/.kube/config
- {name: a merge into a named entry of no file, with: {src: /etc/kubernetes/admin.conf, dest: /srv/config, merge: kubeconfig, user: mine}, refused: '"mine"'}
- {name: a merge of no kubeconfig, with: {src: /etc/hostname, dest: /srv/config, merge: kubeconfig}, refused: /etc/hostname}
- name: a fetch after a change
  given: put srv/file old; put ../controller/file old
  earlier: {id: write, action: write-file, with: {dest: /srv/file, text: new}}
  with: {src: /srv/file, to: controller, dest: file}
  judge: has ../controller/file new
- name: a copy of a new file
  earlier: {id: write, action: write-file, with: {dest: /srv/file, text: new}}
  with: {src: /srv/file, dest: /srv/copy}
  judge: has srv/copy new
- name: hosts fetch to one file at once
  play: "hosts: masters"
  with: {src: /etc/hostname, to: controller, dest: name}
  refused: ${host.name}
- name: hosts fetch the same content
  play: "hosts: masters"
  with: {src: /etc/kubernetes/pki/ca.crt, to: controller, dest: ca.crt}
  judge: cmp etc/kubernetes/pki/ca.crt ../controller/ca.crt
- name: a second manifest
  with: {src: /etc/kubernetes/manifests/etcd.yaml, dest: /etc/kubernetes/manifests/etcd.yaml.bak}
  refused: two manifests of the pod etcd, etcd.yaml and etcd.yaml.bak
- name: a second manifest through a link
  given: ln -s ../etc/kubernetes/manifests srv/pods
  with: {src: /etc/kubernetes/manifests/etcd.yaml, dest: /srv/pods/etcd.bak}
  refused: two manifests of the pod etcd
- name: a second manifest in the place of a note
  given: put etc/kubernetes/manifests/note old
  with: {src: /etc/kubernetes/manifests/etcd.yaml, dest: /etc/kubernetes/manifests/note}
  refused: two manifests of the pod etcd
- name: a damaged manifest is repaired from its copy
  given: |
    cd etc/kubernetes/manifests; put mine.yaml damaged
    put mine.bak '{apiVersion: v1, kind: Pod, metadata: {name: mine}, spec: {containers: [{name: mine}]}}'
  with: {src: /etc/kubernetes/manifests/mine.bak, dest: /etc/kubernetes/manifests/mine.yaml}
  warns: may run the pod mine from mine.yaml or from mine.bak
- name: a kubeconfig into an open file
  given: put srv/config old
  with: {src: /etc/kubernetes/admin.conf, dest: /srv/config}
  refused: all users can read /srv/config
  then: {with: {src: /etc/kubernetes/admin.conf, dest: /srv/config, mode: 0640}, judge: stat_is %a srv/config 640}
- name: an open kubeconfig in a home is closed, although it is up to date
  given: mkdir root/.kube; cp etc/kubernetes/admin.conf root/.kube/config; chmod 644 root/.kube/config
  with: {src: /etc/kubernetes/admin.conf, dest: .kube/config, users: [root], merge: kubeconfig}
  judge: stat_is %a root/.kube/config 600
- name: the user of a home can still read a kubeconfig that root has left there
  full: true
  given: put home/jane/.kube/config old; chown 4711 home/jane
  with: {src: /etc/kubernetes/admin.conf, dest: /home/jane/.kube/config}
  judge: stat_is %a:%u home/jane/.kube/config 600:4711
- name: a hidden file among the manifests
  with: {src: /etc/kubernetes/manifests/etcd.yaml, dest: /etc/kubernetes/manifests/.etcd.yaml}
  judge: test -s etc/kubernetes/manifests/.etcd.yaml
- {name: no file to update, with: {src: /etc/hostname, to: controller, dest: name, create: false}, judge: test ! -e ../controller/name}
- {name: an optional file of the host, with: {src: /srv/none, to: controller, dest: file, optional: true}, warns: no file /srv/none}
- {name: an optional file of the controller, with: {src: none, from: controller, dest: /srv/file, optional: true}, warns: no file none}
- {name: a misspelled source, with: {src: /etc/kubernetes/pki/ca.cert, dest: /srv/file}, refused: 'did you mean "ca.crt"?'}
- {name: a source beside the playbook, with: {src: case.yaml, from: controller, dest: /srv/file}, refused: in the current directory}
- {name: a pattern, with: {src: "/etc/kubernetes/pki/*.crt", dest: /srv/file}, refused: has no file}
- {name: a directory as the source, with: {src: /etc/kubernetes, dest: /srv/file}, refused: is a directory}
- {name: a tilde in a home, with: {src: /etc/hostname, dest: ~/name, users: [root]}, refused: 'write "name"'}
- {name: a tilde on the controller, with: {src: /etc/hostname, to: controller, dest: ~/name}, refused: only a shell replaces}
- {name: a variable of the shell, with: {src: /etc/hostname, to: controller, dest: $HOME/name}, refused: only a shell replaces}
- {name: no dest, with: {src: /etc/hostname, to: controller, dest: ""}, refused: "dest: "}
- {name: an unknown user, with: {src: /etc/hostname, dest: name, users: [root, opps]}, refused: 'did you mean "ops"?'}
- {name: an empty user, with: {src: /etc/hostname, dest: name, users: [""]}, refused: "users: "}
- {name: no host, with: {src: a, from: controller, dest: b, to: controller}, refused: one of them must be host}
- {name: a relative source, with: {src: a, dest: /srv/b}, refused: 'src: "a" is not an absolute path'}
- {name: a relative dest, with: {src: /srv/a, dest: b}, refused: 'dest: "b" is not an absolute path'}
- {name: an absolute path in a home, with: {src: /srv/a, dest: /b, users: [root]}, refused: must be relative}
- {name: out of a home, with: {src: /srv/a, dest: a/../../b, users: [root]}, refused: must be relative}
- {name: a merge on the controller, with: {src: /srv/a, dest: b, to: controller, merge: kubeconfig}, refused: only works on the host}
- {name: users on the controller, with: {src: /srv/a, dest: b, to: controller, users: [root]}, refused: "only works with to: host"}
- {name: an entry without a merge, with: {src: /srv/a, dest: /srv/b, user: mine}, refused: needs merge}

# states_test.go has the states of dest.
- name: text and mode follow the arguments
  with: {dest: /srv/file, text: one, mode: 644}
  judge: printf one | cmp - srv/file; stat_is %a srv/file 644
  then:
    with: {dest: /srv/file, text: one, mode: 0o400}
    judge: stat_is %a srv/file 400
    then: {with: {dest: /srv/file, text: ""}, judge: "stat_is %s:%a srv/file 0:400"}
- name: the owner follows the argument
  full: true
  given: put srv/file one
  with: {dest: /srv/file, text: "one\n", owner: nobody}
  judge: stat_is %U:%g srv/file nobody:0
  then:
    with: {dest: /srv/file, text: "one\n", owner: "nobody:daemon"}
    judge: stat_is %U:%G srv/file nobody:daemon
    then: {with: {dest: /srv/file, text: "one\n", owner: "4711:root"}, judge: "stat_is %u:%g srv/file 4711:0"}
- name: a name that looks like a pattern
  given: put srv/a1 new
  with: {dest: "/srv/a[1]", text: "new\n"}
  judge: has 'srv/a[1]' new
- name: a static pod of its own
  with: {dest: /etc/kubernetes/manifests/mine.yaml, text: "{apiVersion: v1, kind: Pod, metadata: {name: mine}, spec: {containers: [{name: mine}]}}"}
  judge: test -s etc/kubernetes/manifests/mine.yaml
- {name: a note among the manifests, with: {dest: /etc/kubernetes/manifests/README, text: note}, warns: README is no manifest}
- {name: an unknown owner of an equal file, given: put srv/file a, with: {dest: /srv/file, text: "a\n", owner: no-such-user}, refused: no user or group}
- {name: no rights, with: {dest: /srv/file, text: a, mode: "0000"}, refused: "mode: "}
- {name: setuid, with: {dest: /srv/file, text: a, mode: 4755}, refused: "mode: "}
- {name: a symbolic mode, with: {dest: /srv/file, text: a, mode: u+x}, refused: such as 0600}
- {name: a tilde, with: {dest: ~/file, text: a}, refused: only a shell replaces}
- {name: a line break, with: {dest: "/srv/file\n", text: a}, refused: line break}

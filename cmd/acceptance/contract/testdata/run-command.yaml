# M1 is the root directory of m1 on this machine. A command finds it there whether or not the sandbox can confine it.
- name: arguments, variables and input
  with: {argv: [sh, -c, '{ echo "$1 $A"; cat; } >M1/srv/out', sh, "~ *"], env: [A=b=c], stdin: input}
  repeats: true
  judge: has srv/out "$(printf '~ * b=c\ninput')"
- {name: harmless, with: {argv: [touch, M1/opt/told], harmless: true}, judge: test -e opt/told, says: nothing to change}
- {name: creates, with: {argv: [mkdir, M1/srv/made], creates: /srv/made}, judge: test -d srv/made}
- {name: creates something else, with: {argv: ["true"], creates: /srv/made}, fails: did not create /srv/made}
- {name: creates without a change, with: {argv: [mkdir, M1/opt/made], creates: /opt/made, changed_when: "false"}, says: nothing to change}
- {name: a query, with: {argv: [expr, 1200, +, 34], read_only: true, log_output: true}, says: "1234"}
- {name: a failure by its output, with: {argv: [echo, bad], failed_when: stdout contains "bad"}, fails: is true}
- {name: a program that may be missing, with: {argv: [no-such-program], failed_when: "false", changed_when: rc == 0}, says: nothing to change}
- name: undo
  with: {argv: [touch, M1/srv/made], undo: [rm, M1/srv/made]}
  judge: test -e srv/made
  undone: test ! -e srv/made
- name: a program from an earlier step
  full: true
  earlier: {id: install, action: write-file, with: {dest: /usr/local/bin/mine, mode: 0755, text: "#!/bin/sh\ntouch M1/srv/made\n"}}
  with: {argv: [mine], creates: /srv/made}
  judge: test -e srv/made
- {name: a misspelled undo, with: {argv: ["true"], undo: [sytemctl]}, repeats: true, warns: 'undo: there is no program "sytemctl"'}
- {name: a misspelled program, with: {argv: [kubeamd, version]}, refused: 'did you mean "kubeadm"?'}
- {name: a misspelled query, with: {argv: [kubeamd, version], read_only: true}, refused: 'did you mean "kubeadm"?'}
- {name: a whole line, with: {argv: [kubeadm version]}, refused: make each word an item}
- {name: a file that is no program, with: {argv: [/etc/passwd]}, refused: is no executable file}
- {name: a variable without a value, with: {argv: ["true"], env: [LANG]}, refused: want NAME=value}
- {name: creates with a tilde, with: {argv: ["true"], creates: ~/made}, refused: only a shell replaces}
- {name: no program, with: {argv: []}, refused: "argv: needs a program"}
- {name: no program to undo it, with: {argv: ["true"], undo: []}, refused: "undo: needs a program"}
- {name: a query that creates, with: {argv: ["true"], read_only: true, creates: /srv/made}, refused: cannot be combined}
- {name: harmless with undo, with: {argv: ["true"], undo: ["true"], harmless: true}, refused: at most one}
- {name: a harmless query, with: {argv: ["true"], read_only: true, harmless: true}, refused: at most one}
- {name: a misspelled condition, with: {argv: ["true"], failed_when: rcc != 0}, refused: "failed_when: "}
- {name: a condition that is a text, with: {argv: ["true"], changed_when: stdout}, refused: "changed_when: "}

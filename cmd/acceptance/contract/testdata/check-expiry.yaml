- name: before and final
  running: true
  with: {before: 1d, final: true}
  says: nothing to change
  then: {with: {before: 10d, final: true}, warns: due}
- {name: a CA that is due, with: {ca_before: 20y}, warns: CA}
- name: a missing certificate
  given: rm etc/kubernetes/admin.conf
  with: {before: 1d, final: true, missing: fail}
  warns: admin.conf
- name: a wrong key
  given: cp etc/kubernetes/pki/sa.key etc/kubernetes/pki/ca.key
  with: {keys: true}
  warns: ca.key
- name: a misspelled home
  given: mkdir -p srv/homes/jane
  with: {homes: ["/srv/home/*"]}
  warns: did you mean "homes"?
- {name: a home with a tilde, with: {homes: ["~ops"]}, warns: '"~ops" is not an absolute path'}
- name: the due copy of another user
  given: mkdir -p home/ops/.kube; cp etc/kubernetes/admin.conf home/ops/.kube/config
  with: {users: []}
  warns: /home/ops/.kube/config has a copy of admin.conf that expires
  then: {with: {users: [ops]}, says: nothing to change}
- {name: a SAN that is asked for, with: {add_sans: [api.example]}, warns: is not valid for api.example}
- name: only a site's certificate
  given: cp etc/kubernetes/pki/apiserver.crt srv/site.crt; cp etc/kubernetes/pki/apiserver.key srv/site.key
  with:
    others: {host: m1, groups: [masters], certificates: [{file: /srv/site.crt, key: /srv/site.key, ca: ca}]}
    only_others: true
    final: true
  warns: site.crt
- {name: only others without any, with: {only_others: true}, refused: nothing is checked}

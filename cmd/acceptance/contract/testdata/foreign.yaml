# The type sharedTarget describes the keys.
- action: write-file
  name: a file of a service among others
  given: put srv/app/config old; chown 5:6 srv/app/config; chmod 640 srv/app/config; put srv/app/theirs one
  with: {dest: /srv/app/config, text: "new\n"}
  judge: has srv/app/config new
  foreign: stat -c %a:%u:%g srv/app/config; cat srv/app/theirs
  change: put srv/app/theirs two
  undone: has srv/app/config old
- action: write-file
  name: a new mode and owner, and an edit
  given: put srv/config old; chown 5:6 srv/config; chmod 664 srv/config
  with: {dest: /srv/config, text: "new\n", mode: 0600, owner: daemon}
  judge: stat_is %a:%U srv/config 600:daemon
  foreign: stat -c %g srv/config; grep edit srv/config || true
  change: echo edit >>srv/config
  conflict: /srv/config
- action: copy-file
  name: a new directory that somebody else uses too
  given: put srv/theirs one
  with: {src: /etc/hostname, dest: /srv/new/name}
  judge: has srv/new/name m1
  foreign: find srv -name theirs | sort
  change: put srv/new/theirs two
  undone: test ! -e srv/new/name
- action: copy-file
  name: a key that a service reads through its group
  given: put srv/key old; chown 0:6 srv/key; chmod 640 srv/key; put srv/theirs one
  with: {src: /etc/kubernetes/pki/apiserver.key, dest: /srv/key, secret: true}
  judge: cmp etc/kubernetes/pki/apiserver.key srv/key
  foreign: stat -c %a:%u:%g srv/key; cat srv/theirs
  change: put srv/theirs two
  undone: has srv/key old
- action: copy-file
  name: a merge into a kubeconfig with another cluster
  given: |
    mkdir root/.kube; cp ../m2/etc/kubernetes/admin.conf root/.kube/config; other_cluster root/.kube/config
    sed -i 's/^current-context:.*/current-context: cloud/' root/.kube/config
  with: {src: /etc/kubernetes/admin.conf, dest: .kube/config, users: [root], merge: kubeconfig}
  judge: test "$(x509 root/.kube/config -serial)" = "$(x509 etc/kubernetes/admin.conf -serial)"
  foreign: of_other_cluster root/.kube/config
  change: sed -i s/first-token/second-token/ root/.kube/config
  conflict: the rollback leaves /root/.kube/config
- action: copy-file
  name: a directory of the controller
  given: put ../controller/dir/name old; chmod 640 ../controller/dir/name; put ../controller/dir/theirs one
  with: {src: /etc/hostname, to: controller, dest: dir/name}
  judge: has ../controller/dir/name m1
  foreign: stat -c %a ../controller/dir/name; cat ../controller/dir/theirs
  change: put ../controller/dir/theirs two
  undone: has ../controller/dir/name old
- action: gen-kubeconfig
  name: a kubeconfig whose user has switched to another cluster
  given: put srv/theirs one
  earlier: {id: first, action: gen-kubeconfig, with: {name: dev, client_name: dev, path: /srv/dev.conf}}
  then: |
    other_cluster srv/dev.conf; sed -i 's/^current-context:.*/current-context: cloud/' srv/dev.conf
    x509 srv/dev.conf -serial >../serial
  with: {name: dev, client_name: dev, path: /srv/dev.conf, force: true}
  judge: subject_is srv/dev.conf CN=dev; test "$(x509 srv/dev.conf -serial)" != "$(cat ../serial)"
  foreign: of_other_cluster srv/dev.conf; cat srv/theirs
  change: put srv/theirs two
  undone: has ../serial "$(x509 srv/dev.conf -serial)"
- action: renew-certs
  name: a kubeconfig with another cluster, and a key for a group
  given: |
    cd etc/kubernetes; other_cluster admin.conf; put pki/theirs.crt one
    chown 0:6 pki/front-proxy-client.key; chmod 640 pki/front-proxy-client.key
  with: {names: [admin.conf, front-proxy-client], signer: certbook}
  judge: lasts etc/kubernetes/admin.conf 365
  foreign: cd etc/kubernetes; of_other_cluster admin.conf; cat pki/theirs.crt; stat -c %a:%g pki/front-proxy-client.key
  change: put etc/kubernetes/pki/theirs.crt two
  undone: lasts etc/kubernetes/admin.conf 9
- action: renew-other-certs
  name: a certificate of a service among others
  given: |
    mkdir srv/app; cd srv/app; put theirs.crt one
    openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -subj /CN=site -days 900 -out ca.crt
    openssl req -newkey rsa:2048 -nodes -keyout web.key -subj /CN=web/OU=shop -out web.csr
    sign_request web.csr ca subjectAltName=DNS:web.example; chown 5:6 web.*; chmod 640 web.key
  with:
    certificates: [{file: /srv/app/web.crt, key: /srv/app/web.key, ca: /srv/app/ca.crt}]
    force: true
    validity: 100d
  judge: lasts srv/app/web.crt 100
  foreign: cd srv/app; x509 web.crt -subject; x509 web.crt -text | grep DNS:web.example; cat theirs.crt
  change: put srv/app/theirs.crt two
  undone: lasts srv/app/web.crt 300
- action: renew-kubelet-server
  name: other files of the kubelet
  running: true
  given: put var/lib/kubelet/pki/theirs.pem one; x509 var/lib/kubelet/pki/kubelet.crt -fingerprint >../old
  with: {before: 360d}
  judge: test "$(x509 var/lib/kubelet/pki/kubelet.crt -fingerprint)" != "$(cat ../old)"
  foreign: cat var/lib/kubelet/pki/theirs.pem
  change: put var/lib/kubelet/pki/theirs.pem two
  undone: has ../old "$(x509 var/lib/kubelet/pki/kubelet.crt -fingerprint)"
- action: request-certs
  name: a directory with other requests
  given: rm ../m?/etc/kubernetes/pki/front-proxy-ca.key; put ../controller/requests/theirs.csr one
  with: {to: requests, names: [front-proxy-client]}
  judge: openssl req -noout -verify -in ../controller/requests/front-proxy-client.csr
  foreign: cat ../controller/requests/theirs.csr
  change: put ../controller/requests/theirs.csr two
- action: sign-certs
  name: a directory with other certificates
  given: |
    mv etc/kubernetes/pki/etcd/ca.key ..; rm ../m?/etc/kubernetes/pki/etcd/ca.key
    put ../controller/requests/m2/theirs.crt one
  earlier: {id: request, action: request-certs, with: {to: requests/m2, names: [apiserver-etcd-client]}}
  then: mv ../ca.key etc/kubernetes/pki/etcd
  with: {from: requests}
  judge: openssl verify -CAfile etc/kubernetes/pki/etcd/ca.crt ../controller/requests/m2/apiserver-etcd-client.crt
  foreign: cat ../controller/requests/m2/theirs.crt
  change: put ../controller/requests/m2/theirs.crt two
- action: install-certs
  name: a kubeconfig with another cluster
  given: |
    cp etc/kubernetes/pki/ca.* ..; rm ../m?/etc/kubernetes/pki/ca.key
    other_cluster etc/kubernetes/admin.conf; put etc/kubernetes/theirs.conf one
  earlier: {id: request, action: request-certs, with: {to: requests, names: [admin.conf]}}
  then: sign_request ../controller/requests/*.csr ../ca "$(printf 'keyUsage=digitalSignature,keyEncipherment\nextendedKeyUsage=clientAuth')"
  with: {from: requests, names: [admin.conf]}
  judge: lasts etc/kubernetes/admin.conf 300
  foreign: of_other_cluster etc/kubernetes/admin.conf; cat etc/kubernetes/theirs.conf
  change: put etc/kubernetes/theirs.conf two
  undone: lasts etc/kubernetes/admin.conf 9
- action: backup-dir
  name: a directory with other backups
  given: put srv/app/file one; put var/backups/all/20200101T000000Z-000000/dump one; put var/backups/all/mysql/dump one
  with: {src: /srv/app, dest: /var/backups/all, keep: 1}
  judge: has var/backups/all/*/srv@app/file one
  foreign: cat srv/app/file var/backups/all/*/dump
  change: put srv/app/file two; put var/backups/all/mysql/dump two
- action: restore-dir
  name: a directory with newer files
  given: put var/backups/a/srv@app/file saved; put srv/app/file damaged; chmod 600 srv/app/file; put srv/app/theirs one
  with: {src: /var/backups/a/srv@app, dest: /srv/app}
  judge: has srv/app/file saved
  foreign: cat srv/app/theirs
  change: put srv/app/theirs two
  undone: has srv/app/file damaged
- action: run-command
  name: a line in a shared file
  given: put srv/list theirs
  with: {argv: [sed, -i, "1i mine", M1/srv/list], undo: [sed, -i, /mine/d, M1/srv/list]}
  judge: grep mine srv/list
  foreign: grep -v mine srv/list
  change: echo more >>srv/list
  undone: "! grep mine srv/list"
- action: http-request
  name: a host with files of its own
  given: put srv/theirs one
  with: {url: "http://HTTP_SERVER/mine", method: PUT, harmless: true}
  judge: requested 'PUT /mine'
  foreign: cat srv/theirs
  change: put srv/theirs two
# lab/services has more objects, on real API servers.
- action: kube-object
  name: a Secret with another key and a label
  running: true
  given: their_secret
  with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: shared}, data: {mine: bmV3}}}
  judge: grep bmV3 ../objects/secret.default.shared.json
  foreign: grep -oE '"(team|theirs)". *"[^"]*"' ../objects/secret.default.shared.json | tr -d ' ' | sort
  change: sed -i s/b25l/dHdv/ ../objects/secret.default.shared.json
  undone: grep b2xk ../objects/secret.default.shared.json
- action: kube-object
  name: a key that somebody changes after the run
  running: true
  given: their_secret
  with: {manifest: {apiVersion: v1, kind: Secret, metadata: {name: shared}, data: {mine: bmV3}}}
  judge: grep bmV3 ../objects/secret.default.shared.json
  foreign: grep -oE 'b25l|dHdv' ../objects/secret.default.shared.json | sort
  change: sed -i s/bmV3/dHdv/ ../objects/secret.default.shared.json
  conflict: somebody has changed

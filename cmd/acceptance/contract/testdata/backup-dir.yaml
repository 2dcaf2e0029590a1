- name: each run makes one, and keeps some
  given: put srv/app/file one; ln -s file srv/app/link; chmod 640 srv/app/file
  with: {src: /srv/app/, dest: /var/backups/mine}
  repeats: true
  says: backup  /var/backups/mine/
  judge: cd var/backups/mine/*/srv@app; has file one; test -L link; stat_is %a file 640
  then:
    given: put srv/app/file two
    with: {src: /srv/app, dest: /var/backups/mine, keep: 1}
    repeats: true
    judge: test "$(cat var/backups/mine/*/srv@app/file)" = two
- name: links and directories keep their modes and owners
  full: true
  given: |
    put srv/key secret; put srv/app/tree/a/file a; put srv/app/tree/b/file b; chmod 640 srv/key
    ln -s "$PWD/srv/key" srv/app/link; ln -s a srv/app/tree/link
    cd srv/app/tree; chown -h 5:6 a b link; chmod 2775 a b
  with: {src: /srv/app, dest: /var/backups, run: a}
  judge: |
    stat_is %a srv/key 640
    cd var/backups/a/srv@app/tree; stat_is %a,%u a 2775,5; stat_is %a,%u b 2775,5; test "$(stat -c %u link)" = 5
- name: a fixed name
  given: put srv/app/file old
  with: {src: /srv/app, dest: /var/backups/mine, run: before}
  judge: has var/backups/mine/before/srv@app/file old
  then:
    given: put srv/app/added new
    with: {src: /srv/app, dest: /var/backups/mine, run: before}
    judge: cd var/backups/mine; has before.*/srv@app/added new; has before/srv@app/file old; test ! -e before/srv@app/added
    then:
      given: touch -d '3 days ago' var/backups/mine/before/.certbook-backup
      with: {src: /srv/app, dest: /var/backups/mine, run: later, keep_for: 2d}
      judge: test ! -e var/backups/mine/before; has var/backups/mine/later/srv@app/added new
- name: the keys of the CAs
  with: {src: /etc/kubernetes, dest: /var/backups, run: a}
  warns: "has the keys of CAs"
  then:
    with: {src: /etc/kubernetes, dest: /var/backups, run: b, leave_out: [tmp, manifests, "**/ca.key", "**/front-proxy-ca.key", "**/sa.key"]}
    judge: cd var/backups/b/etc@kubernetes; test ! -e manifests; test -z "$(find . -name '*ca.key')"; test -s pki/ca.crt
- name: a misspelled name to leave out
  given: put srv/app/cache/file a
  with: {src: /srv/app, dest: /var/backups, run: a, leave_out: [cach]}
  warns: did you mean "cache"?
- name: a name to leave out that is deeper
  given: put srv/app/tls/site.key a
  with: {src: /srv/app, dest: /var/backups, run: a, leave_out: [site.key]}
  warns: did you mean "**/site.key"?
- name: a source behind a link
  given: put srv/real/file a; ln -s real srv/app
  with: {src: /srv/app, dest: /var/backups, run: a}
  judge: has var/backups/a/srv@app/file a
- name: the name of somebody else's directory
  given: put var/backups/mysql/dump a; put var/backups/mysql/etc/my.cnf a; put srv/file a
  with: {src: /srv, dest: /var/backups, run: mysql}
  then:
    with: {src: /srv, dest: /var/backups, run: later, keep: 1}
    judge: cd var/backups/mysql; test ! -e srv; has dump a; has etc/my.cnf a
- {name: inside its source through a link, given: ln -s ../../srv var/backups/link, with: {src: /srv, dest: /var/backups/link/all}, refused: would contain itself}
- name: no space
  given: printf '#!/bin/sh\necho; echo disk 1 1 0\n' >usr/bin/df; chmod +x usr/bin/df
  with: {src: /srv, dest: /var/backups}
  refused: only 0 KiB free
- {name: a misspelled source, with: {src: /etc/kubernets, dest: /var/backups}, refused: 'did you mean "kubernetes"?'}
- {name: a file as the source, with: {src: /etc/hostname, dest: /var/backups}, refused: no directory /etc/hostname}
- {name: below a file, with: {src: /srv, dest: /etc/hostname/backups}, refused: /etc/hostname is not a directory}

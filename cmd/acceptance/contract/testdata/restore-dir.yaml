- name: absent, equal and different entries
  given: |
    for name in absent equal different mode; do put var/backups/a/srv@app/$name saved; done
    ln -s equal var/backups/a/srv@app/link
    cp -a var/backups/a/srv@app srv/app
    cd srv/app; rm absent; put different damaged; chmod 600 mode; ln -sf mode link; put added new
  with: {src: /var/backups/a/srv@app, dest: /srv/app}
  judge: cd srv/app; has absent saved; has different saved; stat_is %a mode 644; test "$(readlink link)" = equal; has added new
- name: links to a directory and to a key
  given: |
    put srv/key secret; chmod 640 srv/key; put srv/v1/file a; put srv/v2/file b; put var/backups/a/srv@app/file saved; mkdir srv/app
    ln -s "$PWD/srv/v1" var/backups/a/srv@app/current; ln -s "$PWD/srv/v2" srv/app/current
    ln -s "$PWD/srv/key" var/backups/a/srv@app/key
  with: {src: /var/backups/a/srv@app, dest: /srv/app}
  judge: has srv/app/current/file a; stat_is %a srv/app/key 640; stat_is %a srv/v1 755
  undone: has srv/app/current/file b; stat_is %a srv/key 640; stat_is %a srv/v2 755
- name: a directory that is gone
  given: put var/backups/a/srv@app/sub/file saved
  with: {src: /var/backups/a/srv@app, dest: /srv/new/app}
  refused: there is no "new" in /srv
- name: a directory behind a link
  given: put var/backups/a/srv@app/file saved; mkdir srv/real; ln -s real srv/app
  with: {src: /var/backups/a/srv@app, dest: /srv/app}
  judge: test -L srv/app; has srv/real/file saved
- name: the directory of a run, or of all runs
  given: put var/backups/a/srv@app/file saved; touch var/backups/a/.certbook-backup; mkdir srv/app
  with: {src: /var/backups/a, dest: /srv/app}
  refused: /var/backups/a/srv@app
  then: {with: {src: /var/backups, dest: /srv/app}, refused: /var/backups/a/srv@app}
- name: a level too high or too low
  given: put var/backups/a/etc@kubernetes/pki/ca.crt saved; touch var/backups/a/.certbook-backup
  with: {src: /var/backups/a/etc@kubernetes, dest: /etc}
  refused: is the backup of /etc/kubernetes
  then: {with: {src: /var/backups/a/etc@kubernetes, dest: /etc/kubernetes/pki}, refused: is the backup of /etc/kubernetes}
- name: all runs for a part, below a name with an @
  given: put home/a@b/run/srv/app/file saved; touch home/a@b/run/.certbook-backup; mkdir srv/app
  with: {src: /home/a@b, dest: /srv/app}
  refused: "write src: /home/a@b/run/srv/app"
- name: a directory in the place of a file
  given: put var/backups/a/srv@app/first saved; put var/backups/a/srv@app/second saved; put srv/app/second/file new
  with: {src: /var/backups/a/srv@app, dest: /srv/app}
  refused: /srv/app/second
- name: a second manifest
  given: mkdir var/backups/old; cp etc/kubernetes/manifests/etcd.yaml var/backups/old/etcd.yml
  with: {src: /var/backups/old, dest: /etc/kubernetes/manifests}
  warns: may run the pod etcd
- {name: an empty backup, with: {src: /var/backups, dest: /srv}, refused: /var/backups is empty}
- {name: a new file system, given: mkdir var/backups/lost+found, with: {src: /var/backups, dest: /srv}, refused: /var/backups is empty}
- {name: only empty directories, given: mkdir -p var/backups/a/b, with: {src: /var/backups, dest: /srv}, refused: /var/backups is empty}
- name: a backup that has lost its files
  given: mkdir -p var/backups/a/srv@app/sub srv/app; put var/backups/a/.srv@app.json '{"source":"/srv/app"}'
  with: {src: /var/backups/a/srv@app, dest: /srv/app}
  refused: srv@app is empty
- {name: a misspelled backup, with: {src: /var/backup, dest: /srv}, refused: 'did you mean "backups"?'}
- {name: below a file, given: put srv/file a, with: {src: /srv, dest: /etc/hostname/app}, refused: /etc/hostname is not a directory}
- {name: into itself, given: put srv/app/file a, with: {src: /srv, dest: /srv/app}, refused: is inside src}

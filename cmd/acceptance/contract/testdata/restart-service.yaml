- name: after a file that it reads, or forced
  earlier: {id: write, action: write-file, with: {dest: /srv//proxy.cfg, text: new}}
  with: {name: haproxy, reads: ["/srv/*.cfg"], health_url: "http://HTTP_SERVER/healthz"}
  restarts: [haproxy]
  judge: requested 'GET /healthz'
  then:
    with: {name: haproxy, reads: [/srv/proxy.cfg], health_url: "http://HTTP_SERVER/503", wait: 100ms}
    warns: needs no restart, but is not healthy
    says: Needs attention
    then: {with: {name: haproxy.service, reads: [/srv/proxy.cfg], force: true, wait: 100ms}, restarts: [haproxy], repeats: true}
- name: a reload
  earlier: {id: write, action: write-file, with: {dest: /srv/proxy.cfg, text: new}}
  with: {name: haproxy, reads: [/srv/proxy.cfg], reload: true, wait: 100ms}
  restarts: [haproxy]
  judge: test "$(sort -u run/demo/systemctl.log)" = "reload haproxy"
- {name: a unit without a reload, with: {name: containerd, reload: true}, refused: it has no ExecReload}
- name: after a new key
  given: started haproxy
  earlier: {id: renew, action: renew-certs, with: {names: [apiserver], signer: certbook}}
  with: {name: haproxy, reads: [/etc/kubernetes/pki/apiserver.key], wait: 100ms}
  restarts: [haproxy]
- name: after a file in a subdirectory
  given: mkdir srv/conf.d; started haproxy
  earlier: {id: write, action: write-file, with: {dest: /srv/conf.d/a, text: new}}
  with: {name: haproxy, reads: ["/srv/*"], wait: 100ms}
  restarts: [haproxy]
- name: a unit from an earlier step
  given: started mine
  earlier: {id: write, action: write-file, with: {dest: /etc/systemd/system/mine.service, text: "[Service]"}}
  with: {name: mine, reads: [/etc/hostname], wait: 100ms}
  restarts: []
- name: with and without daemon-reload
  given: sed -i "1a echo \"\$1\" >>$PWD/../calls" usr/bin/systemctl
  with: {name: proxy-exporter, daemon_reload: false, wait: 100ms}
  restarts: [proxy-exporter]
  repeats: true
  judge: "! grep daemon-reload ../calls"
  then: {with: {name: haproxy, wait: 100ms}, restarts: [haproxy], repeats: true, judge: grep daemon-reload ../calls}
- name: never healthy
  full: true
  with: {name: haproxy, health_url: "http://HTTP_SERVER/503", wait: 1s}
  restarts: [haproxy]
  fails: "tested"
- name: the kubelet that another action has restarted
  full: true
  running: true
  earlier: {id: server, action: renew-kubelet-server}
  with: {name: absent, optional: true}
  restarts: [kubelet]
- name: a misspelled file
  given: put srv/ca.crt old
  with: {name: haproxy, reads: [/srv/ca.cert]}
  refused: '/srv/ca.cert matches nothing on this host; did you mean "/srv/ca.crt"?'
- name: a misspelled file beside one that exists
  given: put srv/ca.crt old
  with: {name: haproxy, reads: [/etc/hostname, /srv/ca.cert]}
  refused: did you mean "/srv/ca.crt"?
- name: a file that other hosts have
  given: put srv/ca.crt old; started haproxy
  with: {name: haproxy, reads: [/srv/ca.crt, /srv/ca.cert], wait: 100ms}
  warns: /srv/ca.cert matches nothing on this host
- {name: a misspelled directory, with: {name: haproxy, reads: ["/etc/kubernets/*"]}, refused: 'did you mean "/etc/kubernetes/*"?'}
- {name: below a file, with: {name: haproxy, reads: [/etc/hostname/x]}, refused: /etc/hostname is not a directory}
- name: a directory
  given: put srv/tls/site.crt old; started haproxy
  earlier: {id: write, action: write-file, with: {dest: /srv/tls/site.crt, text: new}}
  with: {name: haproxy, reads: [/srv/tls/], wait: 100ms}
  restarts: [haproxy]
- {name: a file that few kubelets have, with: {name: kubelet, reads: [/var/lib/kubelet/pki/kubelet-server-current.pem]}, restarts: []}
- name: masked
  given: printf '#!/bin/sh\necho LoadState=masked; echo ActiveState=inactive\n' >usr/bin/systemctl
  with: {name: haproxy}
  refused: systemctl unmask haproxy
- {name: a misspelled unit, with: {name: haproxi}, refused: 'did you mean "haproxy"?'}
- {name: an optional unit, with: {name: absent, optional: true}, restarts: []}
- {name: a relative file, with: {name: haproxy, reads: [haproxy.cfg], force: true}, refused: not an absolute path}
- {name: a URL without a host, with: {name: haproxy, health_url: "http:///healthz"}, refused: "health_url: want a URL"}
- {name: no time, with: {name: haproxy, wait: 0s}, refused: give up at once}

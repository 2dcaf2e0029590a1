# The type task in ansible_full_test.go describes the keys. Host and controller each begin with a file "source".
- name: a new file with a mode
  module: copy
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/file, mode: "0640"}
- name: a new file without a mode
  module: copy
  ansible: {src: HERE/source, dest: M1/srv/file}
  with: {from: controller, src: source, dest: /srv/file}
  differs: a new file
- name: an equal file
  module: copy
  given: put srv/file new
  ansible: {src: HERE/source, dest: M1/srv/file}
  with: {from: controller, src: source, dest: /srv/file}
- name: another content keeps mode and owner
  module: copy
  given: put srv/file old; chown nobody:daemon srv/file; chmod 604 srv/file
  ansible: {src: HERE/source, dest: M1/srv/file}
  with: {from: controller, src: source, dest: /srv/file}
- name: only another mode
  module: copy
  given: put srv/file new
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/file, mode: "0640"}
- name: only another owner
  module: copy
  given: put srv/file new
  ansible: {src: HERE/source, dest: M1/srv/file, owner: nobody}
  with: {from: controller, src: source, dest: /srv/file, owner: nobody}
- name: an owner by number
  module: copy
  given: put srv/file old
  ansible: {src: HERE/source, dest: M1/srv/file, owner: "4711"}
  with: {from: controller, src: source, dest: /srv/file, owner: "4711"}
- name: an owner and a group
  module: copy
  given: put srv/file new
  ansible: {src: HERE/source, dest: M1/srv/file, owner: nobody, group: daemon}
  with: {from: controller, src: source, dest: /srv/file, owner: "nobody:daemon"}
- name: an unknown owner
  module: copy
  given: put srv/file new
  ansible: {src: HERE/source, dest: M1/srv/file, owner: no-such-user}
  with: {from: controller, src: source, dest: /srv/file, owner: no-such-user}
- name: a read-only file
  module: copy
  given: put srv/file old; chmod 444 srv/file
  ansible: {src: HERE/source, dest: M1/srv/file}
  with: {from: controller, src: source, dest: /srv/file}
- name: a hard link
  module: copy
  given: put srv/file old; ln srv/file srv/twin
  ansible: {src: HERE/source, dest: M1/srv/file}
  with: {from: controller, src: source, dest: /srv/file}
- name: a mode for a hard link
  module: copy
  given: put srv/file new; ln srv/file srv/twin
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/file, mode: "0640"}
  differs: a hard link
- name: a mode takes setuid away
  module: copy
  given: put srv/file new; chmod 4755 srv/file
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "0755"}
  with: {from: controller, src: source, dest: /srv/file, mode: "0755"}
- name: a directory with setgid
  differs: a new file in a directory with setgid
  module: copy
  given: chgrp daemon srv; chmod g+s srv
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/file, mode: "0640"}
- name: an empty file
  module: copy
  given: truncate -s 0 ../controller/source
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/file, mode: "0640"}
- name: a large binary file
  module: copy
  given: head -c 3000000 /dev/zero >../controller/source
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/file, mode: "0640"}
- name: a name with a space
  module: copy
  ansible: {src: HERE/source, dest: M1/srv/my file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/my file, mode: "0640"}
- name: a source behind a link
  module: copy
  given: ln -s source ../controller/link
  ansible: {src: HERE/link, dest: M1/srv/file, mode: "0640"}
  with: {from: controller, src: link, dest: /srv/file, mode: "0640"}
- name: a link that is followed
  module: copy
  given: put srv/real old; ln -s real srv/file
  ansible: {src: HERE/source, dest: M1/srv/file, follow: true}
  with: {from: controller, src: source, dest: /srv/file}
- name: a link
  module: copy
  given: put srv/real old; ln -s real srv/file
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/file, mode: "0640"}
  differs: a symbolic link
- name: a broken link
  module: copy
  given: ln -s gone srv/file
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/file, mode: "0640"}
  differs: a symbolic link
- name: a missing source
  module: copy
  ansible: {src: HERE/none, dest: M1/srv/file}
  with: {from: controller, src: none, dest: /srv/file}
- name: below a file
  module: copy
  ansible: {src: HERE/source, dest: M1/srv/source/file}
  with: {from: controller, src: source, dest: /srv/source/file}
- name: a missing directory
  module: copy
  ansible: {src: HERE/source, dest: M1/srv/new/file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/new/file, mode: "0640"}
  differs: a missing directory
- name: into a directory
  module: copy
  given: mkdir srv/file
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "0640"}
  with: {from: controller, src: source, dest: /srv/file, mode: "0640"}
  differs: a directory
- name: a whole directory
  module: copy
  given: put ../controller/tree/a a
  ansible: {src: HERE/tree, dest: M1/srv/file}
  with: {from: controller, src: tree, dest: /srv/file}
  differs: a directory
- name: a symbolic mode
  module: copy
  ansible: {src: HERE/source, dest: M1/srv/file, mode: u=rw}
  with: {from: controller, src: source, dest: /srv/file, mode: u=rw}
  differs: a mode such as
- name: the mode of the source
  module: copy
  ansible: {src: HERE/source, dest: M1/srv/file, mode: preserve}
  with: {from: controller, src: source, dest: /srv/file, mode: preserve}
  differs: a mode such as
- name: setuid
  module: copy
  ansible: {src: HERE/source, dest: M1/srv/file, mode: "4755"}
  with: {from: controller, src: source, dest: /srv/file, mode: "4755"}
  differs: a mode such as
- name: a mode without its zero
  module: copy
  ansible: {src: HERE/source, dest: M1/srv/file, mode: 644}
  with: {from: controller, src: source, dest: /srv/file, mode: 644}
  differs: a mode without
- name: on the host
  module: copy
  ansible: {remote_src: true, src: M1/srv/source, dest: M1/srv/file, mode: "0640"}
  with: {src: /srv/source, dest: /srv/file, mode: "0640"}
- name: onto itself
  module: copy
  ansible: {remote_src: true, src: M1/srv/source, dest: M1/srv/source, mode: "0640"}
  with: {src: /srv/source, dest: /srv/source, mode: "0640"}
- name: a text
  module: copy
  given: put srv/file old
  ansible: {content: "a\r\né", dest: M1/srv/file}
  with: {text: "a\r\né", dest: /srv/file}
- name: a new file
  module: fetch
  ansible: {src: M1/srv/source, dest: HERE/file, flat: true}
  with: {src: /srv/source, to: controller, dest: file, mode: 0644}
- name: a new file in a new directory
  module: fetch
  ansible: {src: M1/srv/source, dest: HERE/new/file, flat: true}
  with: {src: /srv/source, to: controller, dest: new/file}
  differs: a new file
- name: another content
  module: fetch
  given: put ../controller/file old
  ansible: {src: M1/srv/source, dest: HERE/file, flat: true}
  with: {src: /srv/source, to: controller, dest: file}
- name: a source behind a link
  module: fetch
  given: put ../controller/file old; ln -s source srv/link
  ansible: {src: M1/srv/link, dest: HERE/file, flat: true}
  with: {src: /srv/link, to: controller, dest: file}
- name: another mode keeps the owner
  module: fetch
  given: put ../controller/file old; chown nobody ../controller/file
  ansible: {src: M1/srv/source, dest: HERE/file, flat: true}
  with: {src: /srv/source, to: controller, dest: file, mode: 0644}
- name: to a link
  differs: a symbolic link
  module: fetch
  given: put ../controller/real old; ln -s real ../controller/file
  ansible: {src: M1/srv/source, dest: HERE/file, flat: true}
  with: {src: /srv/source, to: controller, dest: file}
- name: a missing source
  module: fetch
  ansible: {src: M1/srv/none, dest: HERE/file, flat: true}
  with: {src: /srv/none, to: controller, dest: file}
- name: an optional source
  module: fetch
  ansible: {src: M1/srv/none, dest: HERE/file, flat: true, fail_on_missing: false}
  with: {src: /srv/none, to: controller, dest: file, optional: true}
- name: a directory
  module: fetch
  given: mkdir srv/tree
  ansible: {src: M1/srv/tree, dest: HERE/file, flat: true}
  with: {src: /srv/tree, to: controller, dest: file}
- name: not flat
  module: fetch
  ansible: {src: M1/srv/source, dest: HERE/file}
  with: {src: /srv/source, to: controller, dest: file}
  differs: a fetch from
- name: a password
  module: fetch
  given: put ../controller/file old; put srv/source password=hunter2
  ansible: {src: M1/srv/source, dest: HERE/file, flat: true}
  with: {src: /srv/source, to: controller, dest: file}
  differs: a secret
- name: a large file
  module: fetch
  given: put ../controller/file old; head -c 3000000 /dev/zero >srv/source
  ansible: {src: M1/srv/source, dest: HERE/file, flat: true}
  with: {src: /srv/source, to: controller, dest: file}
  differs: a fetch of
- name: words with spaces and stars
  module: command
  ansible: {argv: [cp, -p, M1/srv/source, "M1/srv/a b*"]}
  with: {argv: [cp, -p, M1/srv/source, '${"M1/srv/a b*"}']}
- name: a failure
  module: command
  ansible: {argv: ["false"]}
  with: {argv: ["false"]}
- name: a missing program
  module: command
  ansible: {argv: [no-such-program]}
  with: {argv: [no-such-program]}
- name: creates a file that exists
  module: command
  ansible: {argv: [mv, M1/srv/source, M1/srv/file], creates: "M1/srv/source"}
  with: {argv: [mv, M1/srv/source, M1/srv/file], creates: "/srv/source"}
- name: creates a new file
  module: command
  ansible: {argv: [mv, M1/srv/source, M1/srv/file], creates: "M1/srv/file"}
  with: {argv: [mv, M1/srv/source, M1/srv/file], creates: "/srv/file"}
- name: creates a pattern
  module: command
  ansible: {argv: [mv, M1/srv/source, M1/srv/file], creates: "M1/srv/s*"}
  with: {argv: [mv, M1/srv/source, M1/srv/file], creates: "/srv/s*"}
- name: creates something else
  module: command
  ansible: {argv: [mv, M1/srv/source, M1/srv/file], creates: "M1/srv/other"}
  with: {argv: [mv, M1/srv/source, M1/srv/file], creates: "/srv/other"}
  differs: a command that
- name: input as it is
  module: command
  ansible: {argv: [tee, M1/srv/source], stdin: text, stdin_add_newline: false}
  with: {argv: [tee, M1/srv/source], stdin: text}
- name: input
  module: command
  ansible: {argv: [tee, M1/srv/source], stdin: text}
  with: {argv: [tee, M1/srv/source], stdin: text}
  differs: the input
- name: a variable
  module: command
  ansible: {argv: [mv, M1/srv/source, M1/srv/$LC_ALL]}
  with: {argv: [mv, M1/srv/source, M1/srv/$LC_ALL]}
  differs: a tilde
- name: a query and a header
  module: uri
  ansible: {url: "http://HTTP_SERVER/a?b=c%20d", method: GET, headers: {X-Token: abc}}
  with: {url: "http://HTTP_SERVER/a?b=c%20d", method: GET, headers: {X-Token: abc}}
- name: no method
  module: uri
  ansible: {url: "http://HTTP_SERVER/"}
  with: {url: "http://HTTP_SERVER/"}
  differs: a request without
- name: JSON
  module: uri
  ansible: {url: "http://HTTP_SERVER/", method: PUT, body_format: json, body: {a: [1, true, x]}}
  with: {url: "http://HTTP_SERVER/", method: PUT, body: {a: [1, true, x]}}
- name: JSON in a text
  module: uri
  ansible: {url: "http://HTTP_SERVER/", method: POST, body_format: json, body: '{"a": 1}'}
  with: {url: "http://HTTP_SERVER/", body: '{"a": 1}'}
- name: a text
  module: uri
  ansible: {url: "http://HTTP_SERVER/", method: POST, headers: {Content-Type: text/plain}, body: "days 5\n"}
  with: {url: "http://HTTP_SERVER/", method: POST, headers: {Content-Type: text/plain}, body: "days 5\n"}
- name: a text without a type
  module: uri
  ansible: {url: "http://HTTP_SERVER/", method: POST, body: text}
  with: {url: "http://HTTP_SERVER/", method: POST, body: text}
  differs: a body without
- name: a form
  module: uri
  ansible: {url: "http://HTTP_SERVER/", method: POST, body_format: form-urlencoded, body: {a: b c&d, e: [f, g]}}
  with: {url: "http://HTTP_SERVER/", headers: {Content-Type: application/x-www-form-urlencoded}, body: {a: b c&d, e: [f, g]}}
- name: an error
  module: uri
  ansible: {url: "http://HTTP_SERVER/500", method: DELETE}
  with: {url: "http://HTTP_SERVER/500", method: DELETE}
- name: an expected error
  module: uri
  ansible: {url: "http://HTTP_SERVER/404", method: GET, status_code: [404]}
  with: {url: "http://HTTP_SERVER/404", method: GET, status: [404]}
- name: another success
  module: uri
  ansible: {url: "http://HTTP_SERVER/201", method: GET}
  with: {url: "http://HTTP_SERVER/201", method: GET}
  differs: a request without
- name: a redirect
  module: uri
  ansible: {url: "http://HTTP_SERVER/302", method: GET}
  with: {url: "http://HTTP_SERVER/302", method: GET}
  differs: a redirect
- name: an unknown CA
  module: uri
  ansible: {url: "https://TLS_SERVER/", method: GET}
  with: {url: "https://TLS_SERVER/", method: GET}
- name: no answer
  module: uri
  ansible: {url: "http://HTTP_SERVER/silent", method: GET, timeout: 2}
  with: {url: "http://HTTP_SERVER/silent", method: GET, within: 2s}

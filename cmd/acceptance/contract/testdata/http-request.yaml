- name: JSON
  with: {url: "http://HTTP_SERVER/a?b=c", method: PUT, headers: {x-token: abc}, body: {days: 5, hosts: [m1]}, harmless: true}
  repeats: true
  judge: |
    requested 'PUT /a?b=c'; requested 'X-Token: abc'; requested 'Content-Type: application/json'
    has ../body '{"days":5,"hosts":["m1"]}'
- name: a text
  with: {url: "http://HTTP_SERVER", headers: {content-type: text/plain; version=0.0.4}, body: "days_left 5\n"}
  repeats: true
  judge: echo days_left 5 | cmp - ../body
- name: a text that is JSON already
  with: {url: "http://HTTP_SERVER", body: '{"a": 1}'}
  repeats: true
  judge: |
    has ../body '{"a": 1}'
- {name: a text as JSON, with: {url: "http://HTTP_SERVER", body: drain}, repeats: true, judge: has ../body '"drain"'}
- name: a form
  with: {url: "http://HTTP_SERVER", headers: {Content-Type: application/x-www-form-urlencoded}, body: {a: b&c d, v: [1.10, x]}}
  repeats: true
  judge: has ../body 'a=b%26c+d&v=1.10&v=x'
- name: a nested form
  with: {url: "http://HTTP_SERVER", headers: {Content-Type: application/x-www-form-urlencoded}, body: {a: {b: c}}}
  refused: a form must be
- name: a mapping as XML
  with: {url: "http://HTTP_SERVER", headers: {Content-Type: text/xml}, body: {a: b}}
  refused: does not fit its Content-Type
- name: a mapping as a text
  with: {url: "http://HTTP_SERVER", headers: {Content-Type: text/plain}, body: {a: b}}
  repeats: true
  warns: is sent as JSON
- name: status
  with: {url: "http://HTTP_SERVER/404", method: GET, log_output: true}
  fails: answered 404
  says: the answer of the server
  then: {with: {url: "http://HTTP_SERVER/404", method: GET, status: [404]}, judge: requested 'GET /404'}
- name: an undo with another status
  with: {url: "http://HTTP_SERVER/201", status: [201], undo: {url: "http://HTTP_SERVER/204", method: DELETE}}
  undone: requested 'DELETE /204'
- name: the undo of a GET
  with: {url: "http://HTTP_SERVER/off", method: GET, undo: {url: "http://HTTP_SERVER/on"}}
  undone: requested 'POST /on'
- name: the CA
  with: {url: "https://TLS_SERVER", method: HEAD}
  fails: unknown authority
  then: {with: {url: "https://TLS_SERVER", method: HEAD, ca: ../server-ca.pem}, judge: requested 'HEAD /'}
- {name: a CA without TLS, with: {url: "http://HTTP_SERVER", ca: ../server-ca.pem}, refused: would not be encrypted}
- name: an undo without TLS
  with: {url: "https://TLS_SERVER", ca: ../server-ca.pem, undo: {url: "http://HTTP_SERVER"}}
  refused: "undo: the step has ca"
- {name: a misspelled CA, with: {url: "https://TLS_SERVER", ca: ../server-ca.crt}, refused: 'did you mean "server-ca.pem"?'}
- {name: a length, with: {url: "http://HTTP_SERVER", headers: {Content-Length: "3"}}, refused: Content-Length is not used}
- {name: the right length, with: {url: "http://HTTP_SERVER", headers: {Content-Length: "0"}}, repeats: true, judge: "requested 'Content-Length: 0'"}
- {name: an encoding, with: {url: "http://HTTP_SERVER", headers: {Transfer-Encoding: gzip}}, refused: Transfer-Encoding is not used}
- {name: no answer, with: {url: "http://HTTP_SERVER/silent", within: 100ms}, fails: no response within 100ms}
- {name: no time, with: {url: "http://HTTP_SERVER", within: 0}, refused: give up at once}
- {name: no such status, with: {url: "http://HTTP_SERVER", status: [2]}, refused: from 100 to 599}
- {name: a space in a header, with: {url: "http://HTTP_SERVER", headers: {X Token: a}}, refused: HTTP forbids}
- {name: a header twice, with: {url: "http://HTTP_SERVER", headers: {Accept: a, accept: b}}, refused: given twice}
- {name: a space in the query, with: {url: "http://HTTP_SERVER/?text=a b"}, refused: the query has a space}

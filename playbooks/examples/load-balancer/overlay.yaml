# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
#
# As in the manual renewal of kURL: github.com/replicatedhq/kurl.sh,
# src/markdown-pages/install-with-kurl/setup-tls-certs.md. The requests are those of
# HAProxy's Data Plane API 3; its servers have the names of the masters.
version: 1
name: load-balancer
description: take each control-plane node out of the load balancer before it is changed, and put it back afterwards, even after a failure

vars:
  haproxy: http://haproxy.example.net:5555
  haproxy_login: admin:secret    # belongs into the inventory's secrets
  backend: kube-apiserver

insert:
  # If the load balancer does not answer, the master is not changed, and the run ends.
  # The same happens if no other server could take its requests.
  - at: before_host
    steps:
      - id: server
        action: http-request
        on: controller
        when: '"masters" in host.groups'
        with:
          method: GET
          url: ${vars.haproxy}/v3/services/haproxy/runtime/backends/${vars.backend}/servers/${host.name}
          headers: {Authorization: "Basic ${toBase64(vars.haproxy_login)}"}
          log_output: true    # A resumed run needs the first answer.

      # A server that somebody has set to drain or maint stays so, and the summary reminds you of it.
      - id: stays_out
        action: assert
        when: not steps.server.skipped && fromJSON(steps.server.body).admin_state in ["drain", "maint"]
        with:
          that: true
          warning: >-
            ${host.name} was out of the load balancer before this run, and stays out; a cancelled run may have left it so;
            if nobody needs that, set the server ${vars.backend}/${host.name} to ready

      - id: servers
        action: http-request
        on: controller
        when: not steps.server.skipped && not change.down
        with:
          method: GET
          url: ${vars.haproxy}/v3/services/haproxy/runtime/backends/${vars.backend}/servers
          headers: {Authorization: "Basic ${toBase64(vars.haproxy_login)}"}
          log_output: true

      # The last server that gets requests must not leave, unless the backend has no other one.
      - id: another_is_ready
        action: assert
        when: not steps.servers.skipped && len(fromJSON(steps.servers.body)) > 1
        with:
          that: >-
            ${let serving = filter(fromJSON(steps.servers.body), .admin_state == "ready" && .operational_state == "up");
            len(serving) != 1 || serving[0].name != host.name}
          message: ${host.name} is the last server of the backend ${vars.backend} that is up and ready; bring another one back, and run again

      - id: leave
        action: http-request
        when: not steps.server.skipped && fromJSON(steps.server.body).admin_state not in ["drain", "maint"]
        with:
          method: PUT
          url: ${vars.haproxy}/v3/services/haproxy/runtime/backends/${vars.backend}/servers/${host.name}
          headers: {Authorization: "Basic ${toBase64(vars.haproxy_login)}"}
          body: {admin_state: drain}
          harmless: true      # The step return undoes it.

  - at: always_after_host
    steps:
      - id: return
        action: http-request
        when: steps.leave.changed || steps.leave.failed
        with:
          method: PUT
          url: ${vars.haproxy}/v3/services/haproxy/runtime/backends/${vars.backend}/servers/${host.name}
          headers: {Authorization: "Basic ${toBase64(vars.haproxy_login)}"}
          body: {admin_state: ready}
          harmless: true
        retry: {attempts: 6, delay: 10s}

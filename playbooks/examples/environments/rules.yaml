# yaml-language-server: $schema=../../../schema/overlay.schema.json
# The rules of a site, for all its clusters and all playbooks. staging.yaml and
# production.yaml name this file, and set the variables in which they differ.
version: 1
name: rules
description: a window, a snapshot, a load balancer, a drain and a notification

vars:
  careful: true     # Save a snapshot of etcd, and drain the masters.
  at: ""            # To see another time: certbook plan --set 'at=2026-01-09 23:00'
  webhook: https://chat.example.net/hooks/certbook    # belongs into the inventory's secrets

  # This command on lb1 talks to haproxy. haproxy.cfg needs the line
  # "stats socket /run/haproxy/admin.sock mode 600 level admin", and the servers
  # of the backend must have the names of the masters.
  haproxy: [socat, stdio, /run/haproxy/admin.sock]
  backend: apis

insert:
  - at: before_run
    steps:
      - id: window
        action: maintenance-window
        with: {zone: Europe/Berlin, open: "${vars.window}", at: "${vars.at}"}

      - id: snapshot
        action: run-command
        when: vars.careful && "masters" in host.groups && not change.down
        with:
          argv: [sh, -s, "etcd-${change.node}", "/var/lib/etcd/before-${change.playbook}.db"]
          stdin: |
            # etcdctl refuses a flag whose variable the pod sets.
            unless_set() { grep -qsw "^[^#]*$1" /etc/kubernetes/manifests/etcd.yaml || echo "$2"; }
            pki=/etc/kubernetes/pki/etcd
            kubectl --kubeconfig=/etc/kubernetes/admin.conf --namespace=kube-system exec "$1" -- etcdctl \
              $(unless_set ETCDCTL_ENDPOINTS --endpoints=https://127.0.0.1:2379) \
              $(unless_set ETCDCTL_CACERT --cacert=$pki/ca.crt) \
              $(unless_set ETCDCTL_CERT --cert=$pki/healthcheck-client.crt) \
              $(unless_set ETCDCTL_KEY --key=$pki/healthcheck-client.key) \
              snapshot save "$2"
          harmless: true
        retry: {attempts: 6, delay: 2s}    # After a renewal, each API server fails one exec.

      # etcd saves the file in its container, which shares only the data directory with the master.
      - id: snapshot_on_host
        action: run-command
        when: steps.snapshot.changed && "masters" in host.groups && not change.down
        with:
          argv: [sh, -s, "/var/lib/etcd/before-${change.playbook}.db"]
          stdin: |
            if [ -z "$(find "$1" -mmin -60)" ]; then
              echo "the master has no new $1; put etcd's data directory into the steps snapshot and snapshot_on_host" >&2
              exit 1
            fi
          harmless: true

  - at: before_host
    steps:
      - id: cordoned
        action: run-command
        when: vars.careful && "masters" in host.groups && not change.down
        with:
          argv: [kubectl, --kubeconfig=/etc/kubernetes/admin.conf, get, node, "${change.node}", "--output=jsonpath={.spec.unschedulable}"]
          read_only: true
          log_output: true    # A resumed run needs the first answer.

      # Certbook cannot tell who has cordoned the node, so the summary reminds you of it.
      - id: stays_cordoned
        action: assert
        when: not steps.cordoned.skipped && trim(steps.cordoned.stdout) == "true"
        with:
          that: true
          warning: >-
            ${change.node} was cordoned before this run, and stays cordoned; a cancelled run may have left it so;
            if nobody needs that, run 'kubectl uncordon ${change.node}'

      - id: drain
        action: run-command
        when: vars.careful && "masters" in host.groups && not change.down
        with:
          argv:
            - kubectl
            - --kubeconfig=/etc/kubernetes/admin.conf
            - drain
            - ${change.node}
            - --ignore-daemonsets
            - --pod-selector=app.kubernetes.io/name!=certbook    # If a CronJob runs Certbook, its pod stays.
            # kubectl has the new name from 1.20 on, and the old one until 1.30. It may be older or newer than kubeadm.
            - "${change.kubeadm matches '^v1[.](1[0-9]|2[0-4])[.]' ? '--delete-local-data' : '--delete-emptydir-data'}"
            - --timeout=5m
          harmless: true

      # A single master stays in haproxy, because no other one could take its requests.
      - id: servers
        action: run-command
        on: lb1
        when: '"masters" in host.groups && len(groups.masters) > 1'
        with:
          argv: ${vars.haproxy}
          stdin: "show servers state ${vars.backend}\n"
          failed_when: rc != 0 || stdout not contains " ${host.name} "
          read_only: true
          log_output: true

      # A server gets requests if the columns after its address say that it is up (1 or 2),
      # that it is ready (0 or 4), and that it has a weight. The last such server must not leave.
      - id: another_is_ready
        action: assert
        when: not steps.servers.skipped
        with:
          that: >-
            ${let lines = filter(split(steps.servers.stdout, "\n"), # matches `^(\S+ ){5}[12] [04] [1-9]`);
            map(lines, split(#, " ")[3]) != [host.name]}
          message: ${host.name} is the last server of the backend ${vars.backend} that is up and ready; bring another one back, and run again

      # A server that somebody has set to drain or maint stays so. The third column
      # after its name is srv_admin_state, in which 0 and 4 mean ready.
      - id: leave
        action: run-command
        on: lb1
        when: not steps.servers.skipped && split(split(steps.servers.stdout, " " + host.name + " ")[1], " ")[2] in ["0", "4"]
        with:
          argv: ${vars.haproxy}
          stdin: "set server ${vars.backend}/${host.name} state drain\n"
          failed_when: rc != 0 || trim(stdout) != ""    # haproxy only answers to refuse.
          log_output: true
          harmless: true

      - id: stays_out
        action: assert
        when: not steps.servers.skipped && split(split(steps.servers.stdout, " " + host.name + " ")[1], " ")[2] not in ["0", "4"]
        with:
          that: true
          warning: >-
            ${host.name} was out of the load balancer before this run, and stays out; a cancelled run may have left it so;
            if nobody needs that, tell haproxy 'set server ${vars.backend}/${host.name} state ready'

  # These steps also run after a failure, and after a run that was killed is
  # resumed or rolled back. That is why drain and leave are harmless.
  - at: always_after_host
    steps:
      - id: return
        action: run-command
        on: lb1
        when: steps.leave.changed || steps.leave.failed
        with:
          argv: ${vars.haproxy}
          stdin: "set server ${vars.backend}/${host.name} state ready\n"
          failed_when: rc != 0 || trim(stdout) != ""    # haproxy only answers to refuse.
          log_output: true
          harmless: true
        retry: {attempts: 6, delay: 10s}

      - id: uncordon
        action: run-command
        # A node that was cordoned before the run stays so.
        when: (steps.drain.changed || steps.drain.failed) && trim(steps.cordoned.stdout) != "true"
        with:
          argv: [kubectl, --kubeconfig=/etc/kubernetes/admin.conf, uncordon, "${change.node}"]
          harmless: true
        retry: {attempts: 6, delay: 10s}    # The API server may just have been restarted.

  - at: after_run
    steps:
      - id: message
        action: http-request
        with:
          url: ${vars.webhook}
          body:
            text: >-
              ${vars.environment}: ${change.playbook} ${change.failed ? "has failed" : "has succeeded"},
              and has changed [${join(change.hosts, ", ")}]
          harmless: true
        on_error: warn

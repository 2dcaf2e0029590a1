# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml
#
# To see what happens at another time: certbook plan --set 'at=2026-01-05 12:00'
# To change masters outside the window: certbook run --set ignore_window=true
version: 1
name: window
description: change control-plane nodes only in a maintenance window, and not in a change freeze

vars:
  at: ""

insert:
  - at: before_run
    steps:
      - id: window
        action: maintenance-window
        with:
          zone: Europe/Berlin
          open:
            - {days: [fri], from: "22:00", to: "04:00"}     # until Saturday morning
            - {days: [sun], from: "02:00", to: "06:00", weeks: 2, since: 2026-01-04}
          freezes:
            - {from: 2026-12-15, to: 2027-01-06, reason: end of the year}
          at: ${vars.at}

# yaml-language-server: $schema=../../../schema/overlay.schema.json
# certbook run -i inventory.yaml -f overlay.yaml --set change=CHG0030001
#
# What Ansible playbooks do with servicenow.itsm.change_request_info.
version: 1
name: change-request
description: change hosts only if a change request in ServiceNow has been approved

vars:
  servicenow: https://example.service-now.com
  servicenow_login: certbook:secret    # belongs into the inventory's secrets
  change: none

insert:
  - at: before_run
    steps:
      - id: change
        action: http-request
        on: controller
        with:
          method: GET
          url: ${vars.servicenow}/api/now/table/change_request?sysparm_fields=number,state&number=${vars.change}
          headers: {Authorization: "Basic ${toBase64(vars.servicenow_login)}"}

      # ServiceNow ignores a filter that it finds invalid, and then returns other requests too. So the number
      # must match; a request without one only counts if it is the whole answer. The state -1 is Implement.
      - id: approved
        action: assert
        when: steps.change.changed
        with:
          that: >-
            ${let found = fromJSON(steps.change.body).result;
            any(found, .state == "-1" && (.number == nil ? len(found) == 1 : upper(.number) == upper(vars.change)))}
          attention: true
          message: the change request '${vars.change}' is not in the state Implement; have it approved, and give its number with --set change=NUMBER

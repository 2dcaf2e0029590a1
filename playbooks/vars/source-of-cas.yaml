version: 1
description: The variables of the playbooks that copy the CAs of one master to the others.
vars:
  from: {default: "", about: The control-plane node with the correct files. Required if nodes use different keys.}
  minority: {default: false, about: Accept that node even if more nodes use another key.}
  adopt: {default: [], about: Control-plane nodes to change even if their files do not show that they belong to this cluster.}

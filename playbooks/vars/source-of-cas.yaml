version: 1
description: The variables of the playbooks that copy the CAs of one master to the others.
vars:
  from: {default: "", about: The master whose files are right. Needed if the masters use different keys.}
  minority: {default: false, about: Accept that master even if more masters use another key.}
  adopt: {default: [], about: Masters that may be changed although their files do not show that they belong to this cluster.}

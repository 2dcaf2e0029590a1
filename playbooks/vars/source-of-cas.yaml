version: 1
description: The variables of the playbooks that copy the CAs of one master to the others.
vars:
  from: {default: "", about: The master whose files are right. Needed if the masters have different keys.}
  minority: {default: false, about: Accept that master even if more masters use another key.}
  adopt: {default: [], about: Masters that may be changed although most of their keys are those of another cluster.}

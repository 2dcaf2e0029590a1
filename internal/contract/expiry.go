package contract

// ExpiryAction names the action that reads the certificates of a host. Although it changes nothing, the report of its
// last step has in Done the certificates that commands have renewed since its first step.
const ExpiryAction = "check-expiry"

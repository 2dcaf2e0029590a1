package sandbox

// Left is [ValidFor].
//
// Deprecated: use that.
const Left = ValidFor

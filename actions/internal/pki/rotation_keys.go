package pki

import (
	"path"
)

// KeysDir is where a host keeps both private keys while a rotation lasts, so that the rotation can go on
// or be backed out. Only hosts that had the old key get them. No backup includes the directory.
const KeysDir = "/var/lib/certbook/rotation"

// KeptKey returns the path of a private key in KeysDir. name is one of Names, and id is a KeyID.
func KeptKey(name, id string) string { return path.Join(KeysDir, name+"."+id+".key") }

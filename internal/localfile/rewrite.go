package localfile

import (
	"errors"
	"os"
)

// Rewrite gives an existing file another content, and keeps all of its attributes. It replaces the file as a whole,
// unless that would take the file from its owner.
func Rewrite(name string, data []byte) error {
	attributes, err := AttributesOf(name)
	if err != nil {
		return err
	}
	caller := os.Geteuid()
	if attributes != nil && caller != 0 && caller != attributes.User { // Only root can give a new file to another user.
		return writeInPlace(name, data)
	}
	return Replace(name, data, 0, attributes)
}

// writeInPlace cuts the file only after it has written, so that a full disk does not leave it empty.
func writeInPlace(name string, data []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = f.Truncate(int64(len(data)))
	}
	return errors.Join(err, f.Sync(), f.Close())
}

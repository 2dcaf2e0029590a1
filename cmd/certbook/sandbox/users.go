package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// All files of a sandbox belong to whoever runs it. So every user of a master has that ID, and package host starts the
// programs of such a user without changing it.

// secondUser is on every master besides root, so that kubeconfig_users can be tried.
const secondUser = "ops"

// addUsers puts root and secondUser in front of the users that a master has borrowed from this machine.
func addUsers(root string) error {
	borrowed, _ := os.ReadFile(filepath.Join(root, "etc/passwd")) // This machine may have no such file.
	own := fmt.Sprintf("root:x:0:0:root:/root:/bin/sh\n%s:x:0:0::/home/%[1]s:/bin/sh\n", secondUser)
	if err := write(root, "etc/passwd", append([]byte(own), borrowed...), 0o644); err != nil {
		return err
	}
	return os.MkdirAll(filepath.Join(root, "home", secondUser), 0o755)
}

// lookUpUser is 'getent passwd NAME'. A host without /etc/passwd only has root.
func lookUpUser(c call) error {
	const notFound = exitStatus(2)
	users, _ := os.ReadFile(filepath.Join(c.root, "etc/passwd"))
	for line := range strings.Lines(string(users) + "\nroot:x:0:0:root:/root:/bin/sh") {
		fields := strings.Split(strings.TrimSpace(line), ":")
		if len(fields) == 7 && fields[0] == c.operands[1] {
			_, err := fmt.Fprintf(c.out, "%s:x:%d:%d:%s\n", fields[0], os.Geteuid(), os.Getegid(), strings.Join(fields[4:], ":"))
			return err
		}
	}
	return notFound
}

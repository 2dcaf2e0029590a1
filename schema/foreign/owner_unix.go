//go:build unix

package foreign

import (
	"os"
	"strconv"
	"syscall"
)

// planted reports whether another user may have put a file there: everybody can write to it, or it
// belongs neither to root, nor to this user, nor to the owner of the inventory.
func planted(file, inventory string) bool {
	owner := func(info os.FileInfo) int { return int(info.Sys().(*syscall.Stat_t).Uid) }
	info, err := os.Stat(file)
	if err != nil || info.Mode()&0o002 != 0 {
		return true
	}
	user := owner(info)
	if named, err := os.Stat(inventory); err == nil && owner(named) == user {
		return false
	}
	return user != 0 && user != os.Geteuid() && strconv.Itoa(user) != os.Getenv("SUDO_UID")
}

package access

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// OwnFiles returns the files that kubectl reads for whoever has typed the command. Under sudo, that is not root.
func OwnFiles() []string {
	if lists := ownLists(); len(lists) > 0 {
		return lists[0]
	}
	return nil
}

// ownLists returns each list of files that the person's kubectl may read, the most likely one first. Somebody who
// uses sudo may run kubectl with or without it.
func ownLists() [][]string {
	var named []string
	for _, name := range filepath.SplitList(os.Getenv("KUBECONFIG")) {
		if name != "" && !slices.Contains(named, name) {
			named = append(named, name)
		}
	}
	if named != nil {
		return [][]string{named}
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return nil
	}
	usual := defaultFile(home)
	caller, isSudo := sudoUser()
	if !isSudo {
		return [][]string{{usual}}
	}
	callers := defaultFile(caller.home)
	switch {
	case callers == usual || !isRootsHome(home): // Somebody has chosen this $HOME.
		return [][]string{{usual}}
	case !exists(usual):
		return [][]string{{callers}}
	case !exists(callers):
		return [][]string{{usual}}
	}
	return [][]string{{callers}, {usual}}
}

func defaultFile(home string) string { return filepath.Join(home, ".kube", "config") }

func isRootsHome(dir string) bool {
	root, err := user.LookupId("0")
	return err == nil && filepath.Clean(dir) == filepath.Clean(root.HomeDir)
}

// account is a user of this machine.
type account struct {
	uid, gid int
	home     string
}

// sudoUser returns the user who has started this program with sudo.
func sudoUser() (caller account, isSudo bool) {
	uid, errUser := strconv.Atoi(os.Getenv("SUDO_UID"))
	gid, errGroup := strconv.Atoi(os.Getenv("SUDO_GID"))
	if os.Geteuid() != 0 || errUser != nil || errGroup != nil || uid == 0 {
		return account{}, false
	}
	caller = account{uid: uid, gid: gid, home: os.Getenv("SUDO_HOME")} // sudo sets that from version 1.9.16 on.
	if known, err := user.LookupId(strconv.Itoa(uid)); err == nil {
		caller.home = known.HomeDir
	} else if caller.home == "" { // A static program does not know the users of LDAP.
		caller.home = filepath.Join("/home", os.Getenv("SUDO_USER"))
	}
	return caller, exists(caller.home)
}

// giveToCaller makes files in the .kube directory of the user who has run sudo that user's, so that their kubectl can
// read them. It leaves all other files as they are, and ignores "".
func giveToCaller(names ...string) error {
	caller, isSudo := sudoUser()
	dir := filepath.Dir(defaultFile(caller.home))
	for _, name := range names {
		isCallers := name == dir || strings.HasPrefix(name, dir+string(filepath.Separator))
		if !isSudo || !isCallers {
			continue
		}
		if err := os.Lchown(name, caller.uid, caller.gid); err != nil {
			return err
		}
	}
	return nil
}

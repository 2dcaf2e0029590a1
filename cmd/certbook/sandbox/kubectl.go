package sandbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// kubectl supports get nodes, and get, create and replace --raw for the lease of lock-cluster. All
// masters share it, as if they had one etcd. The API server must accept the request first.
func kubectl(root string, args []string, in io.Reader, out io.Writer) error {
	if asksForNodes(args) {
		return getNodes(root, args, out)
	}
	i := slices.Index(args, "--raw")
	if i < 1 || i+1 == len(args) {
		return notEmulated(args...)
	}
	if err := askAPIServer(root, args, args[i+1]); err != nil {
		return err
	}
	file, err := os.OpenFile(filepath.Join(filepath.Dir(root), "lease.json"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	var have, sent map[string]any
	if err := json.NewDecoder(file).Decode(&have); err != nil && err != io.EOF {
		return err
	}
	version := 1
	if have != nil {
		old, _ := have["metadata"].(map[string]any)["resourceVersion"].(string)
		version, _ = strconv.Atoi(old)
	}
	verb := args[i-1]
	if verb == "get" && have == nil {
		return refusal("NotFound")
	}
	if verb == "get" {
		return json.NewEncoder(out).Encode(have)
	}
	if err := json.NewDecoder(in).Decode(&sent); err != nil {
		return err
	}
	meta, ok := sent["metadata"].(map[string]any)
	switch {
	case !ok:
		return errors.New("no metadata")
	case verb == "create" && have != nil:
		return refusal("AlreadyExists")
	case verb == "replace" && (have == nil || meta["resourceVersion"] != strconv.Itoa(version)):
		return refusal("Conflict")
	case verb != "create" && verb != "replace":
		return notEmulated(verb)
	}
	meta["resourceVersion"] = strconv.Itoa(version + 1)
	data, err := json.Marshal(sent)
	if err != nil {
		return err
	}
	if err := file.Truncate(0); err != nil {
		return err
	}
	if _, err := file.WriteAt(data, 0); err != nil {
		return err
	}
	_, err = out.Write(data)
	return err
}

// askAPIServer requests a path with the kubeconfig and from the server that kubectl's arguments name.
func askAPIServer(root string, args []string, path string) error {
	// Certbook names the file with the root in front, and a user's command without.
	kubeconfig := strings.TrimPrefix(flagValue(args, "--kubeconfig"), root)
	client, err := readKubeconfig(root, below(root, cmp.Or(kubeconfig, "/etc/kubernetes/admin.conf")))
	if err != nil {
		return err
	}
	client.Server = cmp.Or(flagValue(args, "--server"), client.Server)
	return client.get(context.Background(), path)
}

// flagValue returns the value of "--name value" or "--name=value", or "".
func flagValue(args []string, name string) string {
	for i, arg := range args {
		if value, ok := strings.CutPrefix(arg, name+"="); ok {
			return value
		}
		if arg == name && i+1 < len(args) {
			return args[i+1]
		}
	}
	return ""
}

// refusal returns an error like the API server's, with its reason.
func refusal(reason string) error { return fmt.Errorf("error from server (%s)", reason) }

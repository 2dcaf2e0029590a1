package sandbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"certbook/actions/kube"
	"certbook/schema/display"
)

// leasePath is that of the lease of lock-cluster. objects.go has the other objects that the sandbox stores.
const leasePath = kube.LeasesPath + "/certbook"

// rawRequest is 'kubectl get --raw', and the same with create or replace. The API server must accept the request first.
func rawRequest(c call) error {
	verb, path := c.operands[0], c.flag("raw")
	lacksBody := verb != "get" && c.flag("filename") == ""
	if path == "" || lacksBody {
		return c.notEmulated()
	}
	if err := askAPIServer(c, path); err != nil {
		return err
	}
	switch verb + " " + path {
	case "get " + leasePath, "replace " + leasePath, "create " + kube.LeasesPath:
		return accessLease(c.root, verb, c.in, c.out)
	case "get /version":
		v := versionInfo()
		v["emulationMajor"], v["emulationMinor"] = v["major"], v["minor"]
		v["minCompatibilityMajor"], v["minCompatibilityMinor"] = v["major"], "33" // That is the release before Version.
		return printJSON(c.out, v)
	case "get /readyz", "get /livez", "get /healthz":
		_, err := fmt.Fprint(c.out, "ok")
		return err
	}
	return c.notEmulated()
}

// accessLease gets, creates or replaces the lease. All masters share it, as if they had one etcd.
func accessLease(root, verb string, in io.Reader, out io.Writer) error {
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

// askAPIServer requests a path with the kubeconfig and from the server that kubectl would use.
func askAPIServer(c call, path string) error {
	// Certbook names the file with the root in front, and a user's command without.
	named := strings.TrimPrefix(cmp.Or(c.flag("kubeconfig"), os.Getenv("KUBECONFIG")), c.root)
	client, err := readKubeconfig(c.root, below(c.root, cmp.Or(named, "/root/.kube/config")))
	if named == "" && errors.Is(err, fs.ErrNotExist) {
		return display.Errorf("the connection to the server localhost:8080 was refused, because root has no ~/.kube/config; add --kubeconfig=/etc/kubernetes/admin.conf")
	}
	if err != nil {
		return err
	}
	client.Server = cmp.Or(c.flag("server"), client.Server)
	return client.get(context.Background(), path)
}

// refusal returns an error like the API server's, with its reason.
func refusal(reason string) error { return fmt.Errorf("error from server (%s)", reason) }

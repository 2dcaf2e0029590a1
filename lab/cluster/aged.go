package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"certbook/lab/authority"
)

// grow changes a new cluster to resemble one after years of upgrades, mergers and
// manual changes, and saves that state for Reset. Everything works, but much of it is
// unusual:
//
//   - Each kubelet's serving certificate has expired, and client certificates of three earlier years remain.
//   - kube-apiserver serves a company's certificate that expires in 20 days, and writes its audit log below
//     /etc/kubernetes. An upgrade has left etcd's data and manifests.old there.
//   - The nodes have a useless proxy, a cron table that renews, SELinux labels, and a small disk for backups.
//   - On m1, kubelet.conf embeds its certificate, and admin.conf has a second cluster.
//   - On m2, kubelet.conf names kubelet-client.crt, and root's kubeconfig is for another cluster.
//   - On m3, root's kubeconfig is a link to admin.conf.
//   - The cluster has a configuration of v1beta3, and 40 finished pods with names like those of components.
//
// Loopback certificates cannot be aged.
func (l *Lab) grow(ctx context.Context) error {
	if err := l.oldObjects(ctx); err != nil {
		return err
	}
	err := each(l.Nodes, func(n Node) error {
		if err := l.oldKubelet(ctx, n); err != nil {
			return err
		}
		_, err := l.Run(ctx, n, "sh", "-ec", ageScript+fillScript, "sh", n.Host, n.Name)
		return err
	})
	if err != nil {
		return err
	}
	l.say("aged")
	return l.save(ctx, aged)
}

// oldKubelet gives a kubelet the self-signed serving certificate of its first year,
// which it keeps although it expired a month ago, and client certificates of earlier
// years.
func (l *Lab) oldKubelet(ctx context.Context, n Node) error {
	const dir = "/var/lib/kubelet/pki/"
	files := map[string]string{}
	old := func(name string, ended time.Time) (chain, key string, err error) {
		text, err := l.Run(ctx, n, "cat", dir+name)
		if err != nil {
			return "", "", err
		}
		c, k, err := authority.Old([]byte(text), ended.AddDate(-1, 0, 0), ended)
		return string(c), string(k), err
	}
	var err error
	if files["kubelet.crt"], files["kubelet.key"], err = old("kubelet.crt", time.Now().AddDate(0, -1, 0)); err != nil {
		return err
	}
	for years := range 3 {
		ended := time.Now().AddDate(-years, -2, 0)
		chain, key, err := old("kubelet-client-current.pem", ended)
		if err != nil {
			return err
		}
		files["kubelet-client-"+ended.AddDate(-1, 0, 0).Format("2006-01-02-15-04-05")+".pem"] = chain + key
	}
	for name, text := range files {
		if err := l.put(ctx, n, dir+name, text); err != nil {
			return err
		}
	}
	return nil
}

// oldObjects creates finished pods whose names look like those of components, and a
// kubeadm configuration in the format of an earlier version. The kubelets are stopped,
// because they would run the pods.
func (l *Lab) oldObjects(ctx context.Context) error {
	err := each(l.Nodes, func(n Node) error {
		_, err := l.Run(ctx, n, "systemctl", "stop", "kubelet")
		return err
	})
	if err != nil {
		return err
	}
	type object = map[string]any
	var pods []object
	names := []string{"etcd-backup", "kube-apiserver-audit", "kube-controller-manager-report", "kube-scheduler-m1"}
	for i := range 40 {
		name := names[i%len(names)]
		pods = append(pods, object{
			"apiVersion": "v1", "kind": "Pod",
			"metadata": object{"name": fmt.Sprintf("%s-%d", name, i), "namespace": "default", "labels": object{"component": name}},
			"spec": object{
				"nodeName": l.Nodes[i%len(l.Nodes)].Name, "restartPolicy": "Never", "automountServiceAccountToken": false,
				"containers": []object{{"name": strings.Join(strings.Split(name, "-")[:2], "-"), "image": l.Image("pause"), "imagePullPolicy": "Never"}},
			},
			"status": object{"phase": "Succeeded"},
		})
	}
	list, err := json.Marshal(object{"apiVersion": "v1", "kind": "List", "items": pods})
	if err != nil {
		return err
	}
	patch, err := json.Marshal(object{"data": object{"ClusterConfiguration": l.clusterConfig(l.release().oldestAPI())}})
	if err != nil {
		return err
	}
	_, err = l.Pipe(ctx, l.Nodes[0], strings.NewReader(string(list)), "sh", "-ec", objectsScript, "sh", string(patch))
	return err
}

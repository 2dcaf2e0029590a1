package cluster

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// The comment at the top of each script says what it does, and with which arguments.
var (
	ageScript               = script.Read(scripts, "age.sh")
	clientScript            = script.Read(scripts, "client.sh")
	componentUnitScript     = script.Read(scripts, "component-unit.sh")
	etcdCertsScript         = script.Read(scripts, "etcd-certs.sh")
	etcdCopiesScript        = script.Read(scripts, "etcd-copies.sh")
	etcdUnitScript          = script.Read(scripts, "etcd-unit.sh")
	etcdScript              = script.Read(scripts, "etcd.sh")
	fillScript              = script.Read(scripts, "fill.sh")
	forwardingScript        = script.Read(scripts, "forwarding.sh")
	haltContainerdScript    = script.Read(scripts, "halt-containerd.sh")
	haltDockerScript        = script.Read(scripts, "halt-docker.sh")
	installProgramScript    = script.Read(scripts, "install-program.sh")
	issueEtcdScript         = script.Read(scripts, "issue-etcd.sh")
	issueScript             = script.Read(scripts, "issue.sh")
	nextKubeletScript       = script.Read(scripts, "next-kubelet.sh")
	noSigningScript         = script.Read(scripts, "no-signing.sh")
	nodeScript              = script.Read(scripts, "node.sh")
	objectsScript           = script.Read(scripts, "objects.sh")
	restoreForwardingScript = script.Read(scripts, "restore-forwarding.sh")
	restoreScript           = script.Read(scripts, "restore.sh")
	saveScript              = script.Read(scripts, "save.sh")
)

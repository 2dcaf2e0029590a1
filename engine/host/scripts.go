package host

import (
	"embed"

	"certbook/engine/script"
)

//go:embed scripts
var scripts embed.FS

// Each script begins with a description and its arguments.
var (
	greetingScript = script.Read(scripts, "greeting.sh")
	sudoScript     = script.Read(scripts, "sudo.sh")
	rootScript     = script.Read(scripts, "root.sh")
	loadScript     = script.Read(scripts, "load.sh")
	fromEnvScript  = script.Read(scripts, "from-environment.sh")
	wrapScript     = script.Read(scripts, "wrap.sh")
	endScript      = script.Read(scripts, "end-local.sh")
	orphansScript  = script.Read(scripts, "orphans.sh")
	shellScript    = script.Read(scripts, "shell.sh")
	redirectScript = script.Read(scripts, "redirect.sh")
	userScript     = script.Read(scripts, "user.sh")
	sealedScript   = script.Read(scripts, "sealed.sh")
	streamScript   = script.Read(scripts, "stream.sh")

	lockScript     = script.Read(scripts, "lock.sh")
	endLockScript  = script.Read(scripts, "end-lock.sh")
	readLockScript = script.Read(scripts, "read-lock.sh")
	runningScript  = script.Read(scripts, "running.sh")

	readScript   = script.Read(scripts, "read.sh")
	readAWK      = script.Read(scripts, "read.awk") + redactAWK
	redactAWK    = script.Read(scripts, "redact.awk") + namedAWK
	secretScript = script.Read(scripts, "secret.sh")
	keysScript   = script.Read(scripts, "keys.sh")
	keysAWK      = script.Read(scripts, "keys.awk") + pemAWK
	firstKeyAWK  = script.Read(scripts, "first.awk") + pemAWK
	pemAWK       = script.Read(scripts, "pem.awk")
	publicAWK    = script.Read(scripts, "public.awk")

	writeScript  = script.Read(scripts, "write.sh")
	removeScript = script.Read(scripts, "remove.sh")
	keepScript   = script.Read(scripts, "keep.sh")

	flushAfterScript = script.Read(scripts, "flush-after.sh")
	noteScript       = script.Read(scripts, "note.sh")
)

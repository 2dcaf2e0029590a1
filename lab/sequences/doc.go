// Package sequences searches for sequences of commands that make a cluster worse. Its tests run
// random commands on a sandbox, and after each of them an independent judge reads the files.
// CONTRIBUTING.md says how to run a long search, and how to replay what it finds.
//
// A sequence is a list of commands, separated by semicolons. They are numbered from 1.
//
//	run PLAYBOOK [NAME=VALUE...] [--FLAG...]   certbook run, with these variables and flags
//	rollback N [NAME=VALUE...] [--FLAG...]     certbook rollback of the run that command N has started
//	resume N                                   certbook resume of that run
//	once repair [--limit=HOSTS]                certbook repair --yes, compared with its dry run
//	check [--limit=HOSTS]                      certbook check
//	paste                                      the first run, resume or rollback that the last command, or the status after it, has advised
//	kill K COMMAND                             a run, rollback, resume or repair, killed after it has written K files
//	window HOST[-STAGE] COMMAND                the maintenance window closes before that host, or before that stage on it
//	frozen COMMAND                             with an overlay that has a change freeze
//	listed COMMAND                             with the overlay that lists the certificate of the service
//	warned COMMAND                             with an overlay that warns on each master
//	sudo COMMAND                               with the environment of sudo; the test must run as root
//	elsewhere COMMAND                          with a second run directory
//	age HOSTS [FILE]                           let this certificate, or all of kubeadm's, end in nine days, and make the backups a year old
//	service HOST CA                            give a master a service with a certificate and a copy of that CA
//	restore HOSTS N [etc]                      go back to the files from before command N; with etc, only /etc/kubernetes
//	off HOST                                   switch a master off
//	on                                         switch it on again
//	lose HOSTS FILE                            remove a file; HOSTS is a list such as m1,m2
//	move HOSTS FILE                            take a file off these masters, and keep it
//	return                                     put the moved files back, unless their places are taken
//	link HOSTS FILE                            move a file on its master, and leave a symbolic link
//	cut HOSTS FILE                             keep only the first 100 bytes of a file
//	forge HOSTS FILE                           replace a certificate and its key with a self-signed pair
//	prepend HOSTS FILE                         put a foreign certificate in front of those in a file
//	rekey HOST                                 replace sa.key and sa.pub with a new pair
//	advice                                     paste the first advice of check, at most three times
//	stranger AUTHORITY...                      a repair with a master of another cluster for m3, which has lost these
//	repair                                     certbook repair, and the commands that it leaves to a person
//
// FILE is relative to /etc/kubernetes. After a run with restart=none, the test restarts all components.
// One master must never be restored. Otherwise nothing in the cluster may be left that tells of a dropped key.
package sequences

// Package fleet rolls a playbook out to many clusters. 'certbook fleet' and certbook-fleet share its
// three parts.
//
// [Load] reads the document: which clusters there are, their sites, and their waves.
//
// A [Rollout] decides. It is plain data that survives JSON. Its methods use no clock, file or random
// number, and the same calls give the same answers, so a workflow of Temporal may call them.
// [Rollout.Next] and [Rollout.Record] take logarithmic time.
//
// A [Runner] does one [Task] on one cluster, in a process of certbook with a run directory of its own.
// A task may be given to it any number of times, also at once: the cluster is changed once.
//
// Whoever drives a rollout connects them:
//
//	r := f.Rollout(id, playbook, now)
//	r.Review(AllSites, standings)
//	for {
//		d := r.Next(now)
//		// Store r. For each task of d.Start, call Runner.Do at the task's site.
//		if d.Ended() {
//			break
//		}
//		// Wait for a result, for d.Wake, or for a person. Then call
//		// r.Record, r.Approve or r.Cancel.
//	}
//
// After a crash, the tasks of [Rollout.Running] are started again. [Rollout.Continue] gives a rollout
// that has ended another try.
//
// Each cluster goes through up to three steps. [Look] changes nothing, and finds out whether the
// cluster is due and when it expires. [Run] changes it. [Verify] checks its health after the soak, if
// later waves depend on it. Until one cluster has passed all three, the waves after the first change
// only one cluster at a time, which stands in as their canary.
//
// A rollout is not what remembers a change. Each cluster's run directory says which rollouts have changed
// it, and whether it was healthy since: its [Standing]. [Rollout.Review] corrects a rollout by these before
// it begins or continues. A change that was rolled back is made again, and one that is unproven is verified
// before any cluster is changed, whichever rollout has made it.
//
// A [Task] and a [Result] have only names, digests, times and outcomes. Texts from hosts and
// documents are in the [Report], which stays on the controller.
package fleet

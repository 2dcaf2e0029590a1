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
// A [Driver] connects them. Each program gives it a [Program], which stores the rollout and starts its tasks:
//
//	r := f.Rollout(id, playbook, now)
//	r.Follow(Succession{Earlier: stored})
//	err := (&Driver{Rollout: r, Program: p}).Drive()
//
// A cluster goes through these steps. [Look] changes nothing, and finds out whether the cluster is due and when it
// expires. [Run] changes it. [Verify] checks its health at once, and again after the soak. Until one cluster has
// passed all three, the waves after the first change only one cluster at a time, which stands in as their canary.
// [Recheck] finds out whether a cluster is healthy now, before a later one is changed; see health.go.
//
// Records add to that. Each cluster's run directory says which rollouts have changed it, and whether it was healthy
// since: its [Standing]. [Rollout.Review] corrects a rollout by these before it begins or continues. A change that
// was rolled back is made again, and one that is unproven is verified before any cluster is changed, whichever
// rollout has made it.
//
// A [Task] and a [Result] have only names, digests, times and outcomes. Texts from hosts and
// documents are in the [Report], which stays on the controller.
package fleet

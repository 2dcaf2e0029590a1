package diagnosis

import (
	"slices"

	"certbook/actions/internal/model/codes"
	"certbook/actions/internal/model/trust"
	"certbook/engine"
)

// isSymptom reports whether a finding of a host only follows from another problem. If it does not go away with that
// problem, the next diagnosis reports it.
func (c *cluster) isSymptom(h Host, f engine.Finding) bool {
	switch f.Code {
	case codes.RunUnfinished:
		return c.stopped != nil // The history is newer than an earlier diagnosis.
	case codes.ManifestParked:
		return c.stopped != nil
	case codes.OwnKubeconfig: // A renewal of admin.conf comes first, and may replace this copy, too.
		return f.OnlyDue && slices.ContainsFunc(c.hosts, Host.hasWorkForRenewal)
	case codes.EtcdAlone: // It says that the master is done, and that the others are not in the inventory.
		return h.hasFileToMend() || c.leftOut() > 0
	case codes.KubeletStopped, codes.KubeletFailing, codes.CannotLoad:
		// Whatever its log says, the run mends that file and starts the kubelet.
		return h.hasFileToMend() || h.isDownForSwap()
	case codes.ComponentFailing:
		return h.hasFileToMend() || h.has(codes.Clock, codes.ManifestMissing, codes.ManifestParked)
	case codes.APIDown:
		return c.cannotRun() || c.has(codes.ProcessDown)
	case codes.ProcessDown:
		return c.cannotRun() || h.has(obstacles...)
	case codes.MasterSilent:
		isDown := func(m trust.Master) bool { return !c.works(m) }
		awaitsOwnRepair := c.has(codes.MasterNotChecked) && slices.ContainsFunc(c.uncheckedMasters(), isDown)
		return c.cannotRun() || awaitsOwnRepair || c.has(codes.BalancerDown, codes.MasterEmpty)
	case codes.PartiallyExamined:
		return h.has(codes.RuntimeDown)
	case codes.MasterNotChecked:
		isInInventory := c.leftOut() > c.excluded() && len(c.uncheckedMasters()) <= c.leftOut()
		return isInInventory || c.has(codes.EtcdAlone)
	case codes.WorkerSilent:
		hasObstacle := func(other Host) bool {
			return other.isWorker() && (other.has(obstacles...) || other.has(codes.CADamaged))
		}
		return c.has(codes.BalancerDown) || slices.ContainsFunc(c.hosts, hasObstacle)
	}
	return false
}

// cannotRun reports whether a reason is known why a part of the control plane does not work.
func (c *cluster) cannotRun() bool {
	return slices.ContainsFunc(c.hosts, func(h Host) bool {
		cannotStart := h.has(obstacles...) || h.has(codes.CannotLoad, codes.EtcdAlone)
		return h.mayBeMaster() && (cannotStart || h.isDamaged())
	})
}

func (c *cluster) has(wanted ...string) bool {
	return slices.ContainsFunc(c.hosts, func(h Host) bool { return h.has(wanted...) })
}

// hasFileToMend reports whether a file of the host may be the reason why something does not start there.
func (h Host) hasFileToMend() bool {
	return h.isDamaged() || h.Expiry != nil && h.Expiry.PlaneExpired > 0
}

// failures are the codes of a kubelet or a component that does not run, although its files are right.
var failures = []string{codes.KubeletStopped, codes.KubeletFailing, codes.ComponentFailing}

// isDownForSwap reports whether the host has swap, and its kubelet is down already. A run then has nothing to protect.
func (h Host) isDownForSwap() bool { return h.has(codes.Swap) && h.has(codes.KubeletStopped) }

// mendsOthersFirst reports whether other hosts have files to mend. A failure that only a log explains does not hold
// that up. A worker needs the API, though.
func (c *cluster) mendsOthersFirst() bool {
	return slices.ContainsFunc(c.hosts, func(h Host) bool { return h.hasFileToMend() && (h.mayBeMaster() || c.apiIsUp()) })
}

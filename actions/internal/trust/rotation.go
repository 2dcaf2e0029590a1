package trust

import (
	"slices"
	"strings"

	"certbook/actions/internal/pki"
	"certbook/schema/display"
)

// rotating reports whether a master shows a rotation of an authority. Masters may then differ.
func (c cluster) rotating(name string) bool {
	return slices.ContainsFunc(c, func(h Host) bool { return h.authority(name).Stage != "" })
}

// oldKeySigns reports whether the old key of a rotation still signs on a master. That master either trusts
// both keys, or has not been reached by the rotation at all.
func (c cluster) oldKeySigns(name string) bool {
	isOld := func(key string) bool {
		return key != "" && slices.ContainsFunc(c, func(h Host) bool { return h.authority(name).Former == key })
	}
	return slices.ContainsFunc(c, func(h Host) bool {
		a := h.authority(name)
		notReached := a.Stage == "" && isOld(a.Key)
		return notReached || a.Stage == pki.StageTrust
	})
}

// addRotations reports the rotations that have begun, with their next command. The CAs are rotated by
// one playbook, and SA by another.
func (v *Verdict) addRotations(c cluster) {
	for _, group := range [][]string{{pki.ClusterCA, pki.EtcdCA, pki.FrontProxyCA}, {pki.SA}} {
		names := slices.DeleteFunc(group, func(name string) bool { return !c.rotating(name) })
		switch list := strings.Join(names, ", "); {
		case len(names) == 0:
		case slices.ContainsFunc(names, c.oldKeySigns):
			v.add(display.Message("the rotation of %s is at stage 1 of 3: the old key still signs; "+
				"until it is over, do not upgrade or add a master", list), pki.RotateCommand(pki.StageSign, names...))
		default:
			v.add(display.Message("the rotation of %s is at stage 2 of 3: the new key signs, and the old one is still trusted; "+
				"until it is over, do not upgrade or add a master", list), pki.RotateCommand(pki.StageDrop, names...))
		}
	}
}

package trust

import (
	"slices"
	"strings"

	"certbook/actions/internal/pki"
	"certbook/schema/display"
)

// rotating reports whether a master shows a rotation of an authority. Then masters may differ.
func (c cluster) rotating(name string) bool {
	return slices.ContainsFunc(c, func(h Host) bool { return h.authority(name).Stage != "" })
}

// signsAnew reports whether the new key of a rotation signs on all masters.
func (c cluster) signsAnew(name string) bool {
	return !slices.ContainsFunc(c, func(h Host) bool {
		a := h.authority(name)
		return a.Stage == pki.StageTrust || a.Stage == "" && a.Key != "" && slices.ContainsFunc(c, func(o Host) bool { return o.authority(name).Former == a.Key })
	})
}

// addRotations reports the rotations that have begun, with their next command.
func (v *Verdict) addRotations(c cluster) {
	for _, group := range [][]string{{"ca", "etcd-ca", "front-proxy-ca"}, {accounts}} {
		names := slices.DeleteFunc(group, func(name string) bool { return !c.rotating(name) })
		switch list := strings.Join(names, ", "); {
		case len(names) == 0:
		case slices.ContainsFunc(names, func(name string) bool { return !c.signsAnew(name) }):
			v.add(display.Message("the rotation of %s is at stage 1 of 3: the old key still signs; until it is over, do not upgrade or add a master", list), pki.RotateCommand(pki.StageSign, names...))
		default:
			v.add(display.Message("the rotation of %s is at stage 2 of 3: the new key signs, and the old one is still trusted; until it is over, do not upgrade or add a master", list), pki.RotateCommand(pki.StageDrop, names...))
		}
	}
}

package issue

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"

	"certbook/actions/internal/hostio/credentials"
	"certbook/actions/kube"
	"certbook/actions/node"
	"certbook/engine"
)

// RecordFile has the certificates and kubeconfigs of a host, without their private keys, as they were when Certbook
// last changed or saw them. A file that gets lost later is made again from it. The copies that a run saves for a
// rollback cannot serve for that, because they have the names from before that run.
const RecordFile = engine.LockDir + "/certificates.json"

// Record is the content of RecordFile. It maps the path of each file to its text.
type Record map[string][]byte

// ReadRecord returns the record of a host. It is empty if the host has none, or a damaged one.
func ReadRecord(ctx context.Context, p engine.Probe) Record {
	var stored struct{ Files Record }
	files, _ := p.ReadFiles(ctx, RecordFile)
	if len(files) == 0 || json.Unmarshal(files[0].Data, &stored) != nil || stored.Files == nil {
		return Record{}
	}
	return stored.Files
}

// UpdateRecord records the files that a host has now. One that is lost or does not work keeps its earlier entry.
//
// A failure is not reported: the files themselves are in order, and whoever reads the record has other sources too.
func UpdateRecord(ctx context.Context, h engine.Host) {
	var layout kube.Layout
	var record Record
	err := node.Parallel(
		func() (err error) { layout, err = credentials.Layout(ctx, h); return err },
		func() error { record = ReadRecord(ctx, h); return nil },
	)
	found := kube.Examine(layout, kube.Inventory(layout, nil), nil)
	if err == nil {
		writeRecord(ctx, h, record, layout, slices.DeleteFunc(found, func(f kube.Found) bool { return !IsModel(f) }))
	}
}

// RefreshRecord records those files of an examination that work, and that somebody else has changed. Otherwise the
// record would outrank what a later run has seen. A host without a record gets none.
func RefreshRecord(ctx context.Context, h engine.Host, layout kube.Layout, found []kube.Found) {
	if record := ReadRecord(ctx, h); len(record) > 0 {
		writeRecord(ctx, h, record, layout, slices.DeleteFunc(slices.Clone(found), func(f kube.Found) bool { return !f.Sound() }))
	}
}

// writeRecord adds the files of some certificates to the record of a host, unless it has them already.
func writeRecord(ctx context.Context, h engine.Host, record Record, layout kube.Layout, found []kube.Found) {
	isOutdated := false
	for _, f := range found {
		// The copy of the CA stands for kubelet.conf, which has no certificate of its own.
		isKubeletConf := f.IsCopy() && f.Path == layout.Kubelet.Kubeconfig
		isRecorded := f.Renewable || isKubeletConf
		if file, _ := layout.File(f.Path); isRecorded && !bytes.Equal(record[f.Path], file.Data) {
			record[f.Path], isOutdated = file.Data, true
		}
	}
	if !isOutdated {
		return
	}
	text, _ := json.Marshal(map[string]Record{"files": record}) // Strings and bytes can always be encoded.
	_ = h.WriteFile(ctx, RecordFile, text, engine.FileOptions{})
}

// IsModel reports whether a certificate that kube.Examine has seen shows what belongs into its file. A missing key
// does not matter for that, and neither does an unusual subject, to which a site may have given rights.
func IsModel(f kube.Found) bool {
	return f.Leaf() != nil && slices.Contains([]kube.Fault{"", kube.OtherKey, kube.OtherSubject}, f.Fault)
}

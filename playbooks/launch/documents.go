package launch

import (
	"context"
	"slices"

	"certbook/engine"
	"certbook/playbooks/internal/documents"
	"certbook/schema"
	"certbook/schema/display"
	"certbook/schema/lazy"
)

// The package documents does the loading. This file tells it what the options name.

// loadDocuments loads a playbook with the documents that the options name.
func (c *Cluster) loadDocuments(ctx context.Context, playbook string) (*documents.Loaded, error) {
	o := c.opt
	request := documents.Request{
		Playbook:     playbook,
		Overlays:     o.Overlays,
		SiteOverlays: o.SiteOverlays,
		Vars:         o.Vars,
		Set:          o.Set,
		Limit:        o.Limit,
		Inventory:    func() (*schema.Inventory, error) { return c.Inventory(ctx) },
		SSHConfig:    o.SSHConfig,
		AnyVariables: o.AnyVariables,
		Terse:        o.Terse,
		Lint:         o.Lint,
		AcceptSlips:  o.continuesRun,
		AcceptTypos:  o.IsRefusedTimer || o.repeatsRun,
		IsRepair:     o.isRepair || o.IsRefusedTimer,
		Notice:       c.noticeOnce,

		LeftOutOverlays: o.leftOutOverlays,
	}
	if o.Lint && o.LintCache != nil {
		request.Cache = &o.LintCache.cache
	}
	docs, err := documents.Load(request)
	if err != nil {
		return nil, usageError{err}
	}
	return docs, nil
}

// holdsBackKeys reports whether an unattended run must not begin, because it would make keys or write CAs before it
// reaches a step that postpones it. A question that needs a person counts even if the dry run could not get that far.
func (j *Job) holdsBackKeys(plan *engine.Plan, rep *engine.Report) bool {
	needsPerson := map[string]bool{}
	for _, step := range plan.StepsOf("confirm") {
		choice := step.Written.With["unattended"]
		needsPerson[step.Written.ID.Value] = !choice.IsNull() && choice.Plain() == "postpone"
	}
	postpones := func(step *engine.StepReport) bool {
		return step.Postponed != "" || step.Status == engine.StatusPending && needsPerson[step.ID]
	}
	for _, host := range rep.Order {
		if i := slices.IndexFunc(rep.Steps[host], postpones); i >= 0 && changesSharedKey(rep) {
			j.cluster.noticeOnce(display.Message("no CA or key was changed, because the step %s postpones an unattended run", rep.Steps[host][i].ID))
			return true
		}
	}
	return false
}

// changesSharedKey reports whether a dry run would take a rotation further, or write a file of a CA or of sa.key.
func changesSharedKey(rep *engine.Report) bool {
	isShared := func(c engine.Change) bool { return sharedKeyFile().MatchString(c.Path) }
	for _, steps := range rep.Steps {
		for _, step := range steps {
			rotates := step.Role == engine.RoleStoresKeys && step.Status == engine.StatusPlanned
			if rotates || slices.ContainsFunc(step.Changes, isShared) {
				return true
			}
		}
	}
	return false
}

// sharedKeyFile matches the files of the CAs and of the service accounts, as kubeadm, Kubespray and KubeKey name them.
var sharedKeyFile = lazy.Regexp(`/(ca|ca-key|front-proxy-ca|sa)\.(crt|key|pem|pub)$`)

// LintCache lets the clusters of a fleet share the work on the documents that they have in common. It reads each
// playbook and looks for plug-ins only once, so it is meant for one pass over the clusters. The zero value is empty.
type LintCache struct{ cache documents.Cache }

// ReadPlaybook reads a shipped playbook, given its name, or a file.
func ReadPlaybook(name string) (*schema.Playbook, error) { return documents.ReadUnsharedPlaybook(name) }

// ReadOverlay reads the file of an overlay.
func ReadOverlay(name string) (*schema.Overlay, error) { return documents.ReadOverlay(name) }

// Actions returns the actions that playbooks can use here. Plug-ins are not loaded.
func Actions() engine.Registry { return documents.InstalledActions() }

// Selection returns Limit in the form that [schema.Inventory.Select] takes.
func (o Documents) Selection() schema.Hosts { return documents.Selection(o.Limit) }

// Inventories returns the names of all inventories; none for this machine.
func (o Documents) Inventories() []string { return o.inventorySource().Names() }

// ReadInventory reads the inventories as one, without their secrets.
func (o Documents) ReadInventory() (*schema.Inventory, error) { return o.inventorySource().Read() }

func (o Documents) inventorySource() documents.InventorySource {
	return documents.InventorySource{HostChoice: o.HostChoice, Inventory: o.Inventory, Stdin: o.Stdin, Root: o.Root}
}

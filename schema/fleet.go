package schema

// Fleet is a YAML document that lists clusters, and the order in which a playbook is rolled out to them.
type Fleet struct {
	Version    int            `yaml:"version" required:"true" doc:"the version of the language; 1"`
	Name       Text           `yaml:"name" examples:"[stores]" doc:"the fleet's name in the run directory, notifications and metrics; by default the name of this file"`
	Clusters   []FleetCluster `yaml:"clusters" required:"true" examples:"[[{inventory: dev.yaml}, {inventory: prod.yaml}]]" doc:"the clusters"`
	Waves      []Wave         `yaml:"waves" examples:"[[{name: canary, selector: {env: dev}, soak: 1h}, {name: rest, parallel: 5}]]" doc:"groups of clusters that are changed one after the other; by default one wave with all clusters"`
	Retries    int            `yaml:"retries" default:"2" min:"0" max:"10000" doc:"how many times a rollout retries a cluster that is offline, busy or held back"`
	RetryAfter Duration       `yaml:"retry_after" default:"15s" doc:"the delay between retries"`
	Resume     bool           `yaml:"resume" default:"true" doc:"whether a rollout resumes a run that was killed or interrupted; otherwise that cluster counts as failed"`

	Source *Source
}

// FleetCluster is a cluster of a fleet, or all whose inventories match a pattern.
type FleetCluster struct {
	Name      Text            `yaml:"name" examples:"[prod]" doc:"the cluster's name; by default the name of its inventory, or the part of the path that a pattern matches"`
	Inventory Text            `yaml:"inventory" required:"true" examples:"[prod.yaml, stores/*.yaml]" doc:"its inventory, or a pattern with *, ? or [...] for many clusters; the path is relative to this file"`
	Overlays  []Text          `yaml:"overlays" examples:"[[window.yaml]]" doc:"overlays for its runs, after those that its inventory names and before those of -f; the paths are relative to this file"`
	Labels    map[string]Text `yaml:"labels" examples:"[{env: prod}]" doc:"labels for wave selectors; name and site are labels, too"`
	Site      Text            `yaml:"site" examples:"[seoul]" doc:"for certbook-fleet: the controller that reaches the cluster and keeps its logs"`
}

// Wave is a group of clusters that are changed before those of the next one.
type Wave struct {
	Name        Text             `yaml:"name" examples:"[canary]" doc:"the wave's name; by default its number"`
	Selector    map[string]Hosts `yaml:"selector" examples:"[{env: dev}, {name: [a, b]}]" doc:"the labels that its clusters have, each with one or several values; by default all clusters that are in no earlier wave"`
	Parallel    int              `yaml:"parallel" default:"1" min:"1" max:"500" doc:"how many clusters are changed at a time"`
	MaxFailures MaxFailures      `yaml:"max_failures" examples:"[2, 5%]" doc:"how many of its clusters may fail before the rollout halts, as a number or a percentage; by default none"`
	Soak        Duration         `yaml:"soak" examples:"[1h]" doc:"how long after its change a cluster has to be healthy, before the next wave starts"`
	Approval    bool             `yaml:"approval" default:"false" doc:"whether someone has to approve the plans of its clusters first"`

	Pos Pos
}

// IsFleet reports whether a document is meant to be a fleet, even if it has errors.
func IsFleet(src *Source) bool {
	top, ok := Parse(src, new(Diagnostics))
	if !ok {
		return false
	}
	hasKeysOfFleet := top.has("clusters") || top.has("waves")
	hasKeysOfOthers := top.has("plays") || top.has("hosts") || top.has("apiVersion")
	return hasKeysOfFleet && !hasKeysOfOthers
}

// ParseFleet parses a fleet without opening the files that it names. All errors are returned
// together, see [Diagnostics.Err].
func ParseFleet(src *Source) (*Fleet, error) {
	var d Decoder
	f := &Fleet{Source: src}
	top, ok := Parse(src, &d.Diagnostics)
	if !ok || refuseOther(top, KindFleet, &d.Diagnostics) {
		return nil, d.Err()
	}
	findSlips(top, false)
	for _, slip := range src.slips { // No compiler sees a fleet, and its file may be corrected during a rollout.
		if !slip.Minor {
			d.Add(slip.Pos, "%s", slip.Message).Hint = slip.Hint
		}
	}
	d.Decode(top, f)
	checkVersion(&d, top, f.Version)
	if f.Clusters != nil && len(f.Clusters) == 0 {
		d.Add(top.keyPos("clusters"), "clusters is empty; a fleet needs at least one cluster")
	}
	if err := d.Err(); err != nil {
		return nil, err
	}
	waves, _ := top.lookup("waves")
	for i := range f.Waves {
		f.Waves[i].Pos = waves.Items()[i].Pos()
	}
	return f, nil
}

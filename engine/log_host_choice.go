package engine

// HostChoice is what decides, besides the first inventory, which hosts there are and what they are
// for.
type HostChoice struct {
	MoreInventories []string `json:"more_inventories,omitempty"`
	AnsibleConfig   string   `json:"ansible_config,omitempty"` // file, directory or "none"; "" is the nearest one

	// The members of these groups, written like a limit; "" leaves them to the inventory.
	Masters string `json:"masters,omitempty"`
	Workers string `json:"workers,omitempty"`
	Etcd    string `json:"etcd,omitempty"`
}

// Flags returns the flags for this choice with the given first inventory.
func (c HostChoice) Flags(inventory string) []string {
	var words []string
	add := func(flag string, values ...string) {
		for _, value := range values {
			if value != "" {
				words = append(words, flag, value)
			}
		}
	}
	add("-i", inventory)
	add("-i", c.MoreInventories...)
	add("--ansible-config", c.AnsibleConfig)
	add("--masters", c.Masters)
	add("--workers", c.Workers)
	add("--etcd", c.Etcd)
	return words
}

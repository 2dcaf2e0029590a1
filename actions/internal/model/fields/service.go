package fields

import "slices"

// WithoutAllocations returns the result of a dry run without the addresses and ports that it has made up for a
// Service. The API server only allocates those in a real request, and it may refuse the ones of a dry run.
func WithoutAllocations(applied, now, manifest Object) Object {
	for _, names := range [][]string{{"clusterIP", "clusterIPs"}, {"healthCheckNodePort"}} {
		isGiven := func(name string) bool { return Get(now, "spec", name) != nil || Get(manifest, "spec", name) != nil }
		if slices.ContainsFunc(names, isGiven) {
			continue
		}
		for _, name := range names {
			applied = With(applied, Path{"spec", name}, nil)
		}
	}
	var given []any
	for _, port := range slices.Concat(portsOf(now), portsOf(manifest)) {
		given = append(given, port["nodePort"])
	}
	var ports []any
	for _, port := range portsOf(applied) {
		if !slices.Contains(given, port["nodePort"]) {
			port = With(port, Path{"nodePort"}, nil)
		}
		ports = append(ports, port)
	}
	if len(ports) == 0 {
		return applied
	}
	return With(applied, Path{"spec", "ports"}, ports)
}

func portsOf(service Object) []Object {
	items, _ := Get(service, "spec", "ports").([]any)
	var ports []Object
	for _, item := range items {
		if port, isMapping := item.(Object); isMapping {
			ports = append(ports, port)
		}
	}
	return ports
}

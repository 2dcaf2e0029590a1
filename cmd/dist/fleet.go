package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// fleetModule is the directory of certbook-fleet, which is a module of its own.
const fleetModule = "cmd/certbook-fleet"

// fleet builds certbook-fleet for the platforms but Windows, with its SBOM and the licences of its
// modules. It is in no package, because few of those who install certbook need it.
func fleet(dir string, platforms []string, commit string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	for _, platform := range platforms {
		if strings.HasPrefix(platform, "windows/") {
			continue
		}
		program := filepath.Join(dir, "certbook-fleet-"+strings.ReplaceAll(platform, "/", "-"))
		if err := compile(fleetModule, ".", program, platform, commit); err != nil {
			return err
		}
	}
	if err := runGo(nil, "run", cyclonedx, "app", "-json", "-licenses", "-noserial", "-notimestamp", "-output", filepath.Join(dir, "certbook-fleet.cdx.json"), fleetModule); err != nil {
		return err
	}
	text, err := fleetLicenses()
	if err != nil {
		return err
	}
	return write(dir, "certbook-fleet.licenses.txt", text)
}

func fleetLicenses() (string, error) {
	out, err := output("go", "list", "-C", fleetModule, "-deps", "-f", "{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}", ".")
	if err != nil {
		return "", err
	}
	text := "certbook-fleet contains these modules, and Go's library, which has the licence of golang.org/x/sys:\n"
	for _, module := range slices.Compact(slices.Sorted(strings.SplitSeq(out, "\n"))) {
		name, dir, found := strings.Cut(module, " ")
		if !found {
			continue
		}
		files, err := os.ReadDir(dir)
		if err != nil {
			return "", err
		}
		var terms string
		for _, f := range files {
			if kind, _, _ := strings.Cut(strings.ToUpper(f.Name()), "."); !slices.Contains([]string{"LICENSE", "NOTICE", "PATENTS"}, kind) {
				continue
			}
			data, err := os.ReadFile(filepath.Join(dir, f.Name()))
			if err != nil {
				return "", err
			}
			terms += "\n" + strings.TrimSpace(string(data)) + "\n"
		}
		if terms == "" {
			return "", fmt.Errorf("%s has no licence file, so it cannot be distributed; "+
				"use a version of the SDK that does not need it", name)
		}
		text += "\n" + strings.Repeat("=", 80) + "\n" + name + "\n" + terms
	}
	return text, nil
}

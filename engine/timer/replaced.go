package timer

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Replaces returns the directory of the timer whose place Install would take, or "". That is Dir for one that Install
// has written. It is another directory for the timer of Certbook's package, if somebody has enabled that.
func (t Timer) Replaces() (dir string) {
	found, err := t.installed()
	if err != nil { // Install refuses these units.
		return ""
	}
	if found {
		return t.Dir
	}
	enabled, _ := filepath.EvalSymlinks(filepath.Join(t.Dir, "timers.target.wants", t.Name+".timer"))
	if text, _ := os.ReadFile(enabled); strings.Contains(string(text), "\nDescription="+description) {
		return filepath.Dir(enabled)
	}
	return ""
}

// KeepEnv adds the variables that only the installed timer has, and returns their names. sudo drops them, and no
// suggested command can show them, because they may have passwords.
func (t *Timer) KeepEnv() (names []string) {
	text, _ := os.ReadFile(t.envFile()) // A timer without variables has no such file.
	given := slices.Clone(t.Env)
	for line := range strings.Lines(string(text)) {
		name, quoted, _ := strings.Cut(strings.TrimSpace(line), "=")
		hasNewValue := slices.ContainsFunc(given, func(variable string) bool {
			return strings.HasPrefix(strings.ToUpper(variable), strings.ToUpper(name)+"=")
		})
		isOfCertbook := slices.Contains(passed, name) || name == "KUBECONFIG"
		if !isOfCertbook || hasNewValue {
			continue
		}
		escaped := strings.TrimSuffix(strings.TrimPrefix(quoted, `"`), `"`)
		value := strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\$`, `$`, "\\`", "`").Replace(escaped)
		t.Env, names = append(t.Env, name+"="+value), append(names, name)
	}
	return names
}

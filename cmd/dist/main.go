// Command dist builds the files of a release, for 'make dist': static programs, packages for
// Debian and for distributions with rpm, a list of the modules inside (SBOM), and checksums.
// The same commit and maintainer give the same bytes. $CERTBOOK_RELEASE_KEY is a file with an ed25519
// private key of OpenSSH, without a passphrase, that signs the checksums. The maintainer of the
// packages is $DEBFULLNAME <$DEBEMAIL>, or else the user of git.
package main

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hiddeco/sshsig"

	"certbook/engine/audit"
	"certbook/engine/release"
	"certbook/engine/timer"
)

// The tools of other projects, as they are started by 'go run'. They are no dependencies of
// this module.
const (
	nfpm      = "github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.48.0"
	cyclonedx = "github.com/CycloneDX/cyclonedx-gomod/cmd/cyclonedx-gomod@v1.10.0"
)

var allPlatforms = []string{"linux/amd64", "linux/arm64", "darwin/arm64", "windows/amd64"}

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: go run ./cmd/dist DIRECTORY [SYSTEM/PROCESSOR...]")
		os.Exit(2)
	}
	platforms := os.Args[2:]
	if len(platforms) == 0 {
		platforms = allPlatforms
	}
	err := build(os.Args[1], platforms)
	if key := os.Getenv("CERTBOOK_RELEASE_KEY"); err == nil && key != "" {
		err = sign(filepath.Join(os.Args[1], sums), key)
	} else if err == nil {
		fmt.Fprintln(os.Stderr, "dist: this release is not signed; to sign it, set CERTBOOK_RELEASE_KEY to the file with the key")
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

// maintainer returns the name and address of whoever builds the packages.
func maintainer() (string, error) {
	get := func(variable, key string) string {
		configured, _ := output("git", "config", key) // it fails if the key is not set
		return cmp.Or(os.Getenv(variable), configured)
	}
	name, address := get("DEBFULLNAME", "user.name"), get("DEBEMAIL", "user.email")
	if strings.Contains(address, "<") { // Debian's tools allow both in DEBEMAIL
		return address, nil
	}
	if name == "" || address == "" {
		return "", errors.New("packages need a maintainer; set DEBFULLNAME and DEBEMAIL, or user.name and user.email of git")
	}
	return name + " <" + address + ">", nil
}

func build(dir string, platforms []string) error {
	for _, platform := range platforms {
		if !slices.Contains(allPlatforms, platform) {
			return fmt.Errorf("no release is built for %q; choose among %s", platform, strings.Join(allPlatforms, ", "))
		}
	}
	builder, err := maintainer()
	if err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return fmt.Errorf("%w; remove it, or choose another directory", err)
	}
	work, err := os.MkdirTemp("", "certbook-dist-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	commit, committed, err := lastCommit()
	if err != nil {
		return err
	}
	version := packageVersion(release.Number, commit, committed)
	if err := os.Setenv("SOURCE_DATE_EPOCH", strconv.FormatInt(committed.Unix(), 10)); err != nil { // for all tools below
		return err
	}
	here := filepath.Join(work, "certbook")
	if err := compile(".", "./cmd/certbook", here, "", commit); err != nil {
		return err
	}
	if err := extras(here, work); err != nil {
		return err
	}
	for _, platform := range platforms {
		system, processor, _ := strings.Cut(platform, "/")
		program := filepath.Join(dir, "certbook-"+system+"-"+processor)
		if system == "windows" {
			program += ".exe"
		}
		if err := compile(".", "./cmd/certbook", program, platform, commit); err != nil {
			return err
		}
		if system != "linux" {
			continue
		}
		for _, kind := range []string{"deb", "rpm"} {
			if err := pack(kind, dir, work, program, processor, version, builder); err != nil {
				return err
			}
		}
	}
	if err := runGo(nil, "run", cyclonedx, "app", "-json", "-licenses", "-noserial", "-notimestamp", "-main", "cmd/certbook", "-output", filepath.Join(dir, "certbook.cdx.json")); err != nil {
		return err
	}
	if err := fleet(dir, platforms, commit); err != nil {
		return err
	}
	return checksums(dir)
}

// lastCommit returns the commit of the checkout, as the Makefile describes it, and its time.
func lastCommit() (commit string, committed time.Time, err error) {
	if commit, err = output("git", "describe", "--always", "--dirty", "--abbrev=40", "--exclude=*"); err != nil {
		return "", committed, fmt.Errorf("%w; a release is built in a git clone, and 'make build' needs none", err)
	}
	date, err := output("git", "log", "-1", "--format=%cI")
	if err != nil {
		return "", committed, err
	}
	committed, err = time.Parse(time.RFC3339, date)
	return commit, committed, err
}

// compile builds a package of a module for a platform such as linux/arm64, or for this one.
func compile(module, pkg, file, platform, commit string) error {
	flags := "-ldflags=-s -w -X certbook/engine/release.described=" + commit
	return runGo(buildEnv(platform), "build", "-C", module, "-buildvcs=true", "-trimpath", flags, "-o", file, pkg)
}

func buildEnv(platform string) []string {
	env := []string{"CGO_ENABLED=0"}
	if system, processor, ok := strings.Cut(platform, "/"); ok {
		env = append(env, "GOOS="+system, "GOARCH="+processor)
	}
	return env
}

// packageVersion returns the version of the packages. Between releases it has the time of the commit, so that
// package managers see a later commit as an upgrade.
func packageVersion(number, commit string, committed time.Time) string {
	if !strings.HasSuffix(number, "-dev") {
		return number
	}
	return fmt.Sprintf("%s.%s+%.7s", number, committed.UTC().Format("20060102150405"), commit)
}

// extras writes what packages contain beside the program: manual pages, completions for
// shells, and a timer, which is not enabled.
func extras(program, work string) error {
	man := filepath.Join(work, "man")
	if err := os.Mkdir(man, 0o755); err != nil {
		return err
	}
	if err := runGo([]string{"CERTBOOK_MAN=" + man}, "test", "-count=1", "-run", "^TestManualPages$", "./cmd/internal/cli"); err != nil {
		return err
	}
	for name, args := range map[string][]string{
		"completion.bash": {"completion", "bash"}, "completion.zsh": {"completion", "zsh"}, "completion.fish": {"completion", "fish"},
		"licenses.txt": {"version", "--licenses"},
	} {
		text, err := output(program, args...)
		if err != nil {
			return err
		}
		if err := write(work, name, text+"\n"); err != nil {
			return err
		}
	}
	license, err := os.ReadFile("LICENSE")
	if err != nil {
		return err
	}
	if err := write(work, "copyright", string(license)); err != nil {
		return err
	}
	unit := timer.Timer{Name: "certbook", Command: []string{"/usr/bin/certbook", "run", "--unattended", "renew"}, Calendar: timer.Calendar, Delay: timer.Delay}
	for name, text := range unit.Units() {
		_, text, _ = strings.Cut(text, "\n") // that install-timer has written it
		if err := write(work, name, text); err != nil {
			return err
		}
	}
	return nil
}

// pack creates a package with nfpm. It has no scripts: installing it starts nothing. Its files
// have the time of the commit, because their own would make each build different.
func pack(kind, dir, work, program, processor, version, maintainer string) error {
	seconds, err := strconv.ParseInt(os.Getenv("SOURCE_DATE_EPOCH"), 10, 64)
	if err != nil {
		return err
	}
	committed := time.Unix(seconds, 0).UTC()
	config, err := os.ReadFile("cmd/dist/nfpm.yaml")
	if err != nil {
		return err
	}
	text := strings.NewReplacer(`"@MAINTAINER@"`, strconv.Quote(maintainer), "@PROGRAM@", program, "@WORK@", work, "@PROCESSOR@", processor, "@VERSION@", version, "@TIME@", committed.Format(time.RFC3339)).Replace(string(config))
	if err := write(work, "nfpm.yaml", text); err != nil {
		return err
	}
	files := []string{program}
	for _, pattern := range []string{"*", "man/*"} {
		found, err := filepath.Glob(filepath.Join(work, pattern))
		if err != nil {
			return err
		}
		files = append(files, found...)
	}
	for _, file := range files {
		if err := os.Chtimes(file, committed, committed); err != nil {
			return err
		}
	}
	return runGo(nil, "run", nfpm, "package", "--config", filepath.Join(work, "nfpm.yaml"), "--packager", kind,
		"--target", filepath.Join(dir, "certbook-"+processor+"."+kind))
}

// sums is the file with the checksums.
const sums = "SHA256SUMS"

// sign writes the signature of a file beside it, as 'ssh-keygen -Y sign -n file' does.
func sign(file, keyFile string) error {
	key, err := audit.ReadKey(keyFile, func() (string, error) { return "", errors.New("the key has a passphrase; use one without") })
	if err != nil {
		return err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	sig, err := sshsig.Sign(bytes.NewReader(text), key, sshsig.HashSHA512, "file")
	if err != nil {
		return err
	}
	return os.WriteFile(file+".sig", sshsig.Armor(sig), 0o644)
}

// checksums writes SHA256SUMS, as 'sha256sum -c' reads it.
func checksums(dir string) error {
	files, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var list []string
	for _, f := range files {
		data, err := os.ReadFile(filepath.Join(dir, f.Name()))
		if err != nil {
			return err
		}
		list = append(list, fmt.Sprintf("%x  %s\n", sha256.Sum256(data), f.Name()))
	}
	slices.Sort(list)
	return write(dir, sums, strings.Join(list, ""))
}

func write(dir, name, text string) error {
	return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)
}

func runGo(env []string, args ...string) error {
	cmd := exec.Command("go", args...)
	cmd.Env, cmd.Stderr = append(os.Environ(), env...), os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("%s: %w", cmd, err)
	}
	return nil
}

func output(name string, args ...string) (string, error) {
	cmd := exec.Command(name, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w", cmd, err)
	}
	return strings.TrimSpace(string(out)), nil
}

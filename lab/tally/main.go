// Command tally summarizes the output of go test -json: failures with their output,
// skipped tests with the reason, the slowest tests, and a final line. With -no-skips, a skipped test is an error.
// With -brief, only the beginning of each failure is shown, and packages and skipped tests are not listed.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

type event struct {
	Action, Package, Test, Output string
	ImportPath                    string // of a build
	Elapsed                       float64
}

type tally struct {
	output                 map[string][]string // by package and test
	seconds                map[string]float64  // likewise
	unfinished             map[string]bool     // tests that have begun and not ended, as after a timeout
	passed, failed         int
	skipped, bad, packages []string
}

type options struct{ noSkips, brief bool }

func main() {
	var opt options
	flag.BoolVar(&opt.noSkips, "no-skips", false, "fail if a test was skipped")
	flag.BoolVar(&opt.brief, "brief", false, "print only the beginning of each failure, the slowest tests and the counts")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: tally [-no-skips] [-brief] FILE...")
		os.Exit(2)
	}
	if err := summarize(os.Stdout, flag.Args(), opt); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func summarize(w io.Writer, logs []string, opt options) error {
	t := tally{output: map[string][]string{}, seconds: map[string]float64{}, unfinished: map[string]bool{}}
	for _, name := range logs {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		if err := errors.Join(t.read(f), f.Close()); err != nil {
			return err
		}
	}
	t.bad = append(t.bad, slices.Sorted(maps.Keys(t.unfinished))...)
	t.failed += len(t.unfinished)
	if opt.brief {
		for _, key := range t.bad {
			fmt.Fprintf(w, "FAIL %s\n%s", key, t.beginningOfError(key))
		}
	} else {
		t.printDetails(w)
	}
	printSlowest(w, t.seconds)
	fmt.Fprintf(w, "%d passed, %d failed, %d skipped\n", t.passed, t.failed, len(t.skipped))
	if opt.noSkips && len(t.skipped) > 0 {
		return errors.New("the tests of make test must not be skipped; a test that needs root or another program belongs in a file with //go:build full")
	}
	return nil
}

func (t *tally) read(r io.Reader) error {
	in := bufio.NewReader(r)
	for {
		line, err := in.ReadString('\n')
		var e event
		if json.Unmarshal([]byte(line), &e) == nil {
			t.add(e)
		} else if strings.TrimSpace(line) != "" {
			fmt.Print(line) // output of the tool that is not JSON
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}

func (t *tally) add(e event) {
	key := e.Package + " " + e.Test
	switch e.Action {
	case "run":
		t.unfinished[key] = true
	case "output":
		t.output[key] = append(t.output[key], e.Output)
	case "build-output":
		t.output[e.ImportPath] = append(t.output[e.ImportPath], e.Output)
	case "build-fail":
		t.bad = append(t.bad, e.ImportPath)
	case "pass", "fail", "skip":
		if e.Test == "" && e.Action == "skip" {
			return // The package has no tests.
		}
		if e.Test == "" {
			t.packages = append(t.packages, fmt.Sprintf("%-5s %7.1fs  %s", e.Action, e.Elapsed, e.Package))
			if e.Action == "fail" {
				t.bad = append(t.bad, key)
			}
			return
		}
		delete(t.unfinished, key)
		t.seconds[key] = e.Elapsed
		switch e.Action {
		case "pass":
			t.passed++
		case "fail":
			t.failed++
			t.bad = append(t.bad, key)
		case "skip":
			t.skipped = append(t.skipped, key)
		}
	}
}

// errorLines is the number of lines that -brief shows of a failed test.
const errorLines = 15

// beginningOfError returns the first lines of the first assertion that has failed in a test.
func (t *tally) beginningOfError(key string) string {
	lines := t.output[key]
	first := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, "Error Trace:") })
	if first < 0 {
		return ""
	}
	return strings.Join(lines[first:min(first+errorLines, len(lines))], "")
}

func (t *tally) printDetails(w io.Writer) {
	for _, key := range t.bad {
		fmt.Fprintf(w, "FAIL %s\n%s\n", key, strings.Join(t.output[key], ""))
	}
	slices.Sort(t.packages)
	for _, p := range t.packages {
		fmt.Fprintln(w, p)
	}
	for _, key := range t.skipped {
		why := ""
		for _, line := range t.output[key] {
			if strings.Contains(line, ".go:") {
				why = strings.TrimSpace(line)
			}
		}
		fmt.Fprintf(w, "skip %s: %s\n", key, why)
	}
}

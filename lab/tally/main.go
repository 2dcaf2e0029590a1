// Command tally summarizes the output of go test -json: failures with their output,
// skipped tests with the reason, and a final line. With -no-skips, a skipped test is an error.
package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

type event struct {
	Action, Package, Test, Output string
	Elapsed                       float64
}

type tally struct {
	output                 map[string][]string // by package and test
	passed, failed         int
	skipped, bad, packages []string
}

func main() {
	noSkips := flag.Bool("no-skips", false, "fail if a test was skipped")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: tally [-no-skips] FILE...")
		os.Exit(2)
	}
	if err := summarize(os.Stdout, flag.Args(), *noSkips); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func summarize(w io.Writer, logs []string, noSkips bool) error {
	t := tally{output: map[string][]string{}}
	for _, name := range logs {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		if err := errors.Join(t.read(f), f.Close()); err != nil {
			return err
		}
	}
	t.print(w)
	if noSkips && len(t.skipped) > 0 {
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
	case "output", "build-output":
		t.output[key] = append(t.output[key], e.Output)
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

func (t *tally) print(w io.Writer) {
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
	fmt.Fprintf(w, "%d passed, %d failed, %d skipped\n", t.passed, t.failed, len(t.skipped))
}

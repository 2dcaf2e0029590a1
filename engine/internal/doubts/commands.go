package doubts

import (
	"path"
	"slices"
	"strings"

	"certbook/schema/lazy"
)

var (
	// beforeProgram matches a word that may come before the program of a command: a flag, a variable, a time limit,
	// a program that runs another one on the same machine, or a keyword of the shell.
	beforeProgram = lazy.Regexp(`^(?:-|\w+=|\d+[smh]?$|(?:\S*/)?(?:sudo|doas|runuser|env|nice|ionice|nohup|timeout|xargs|busybox)$|` +
		`(?:exec|time|if|then|elif|else|while|until|do|!|\{)$)`)

	substitution = lazy.Regexp(`\$\(([^()]*)\)`)
	endOfCommand = lazy.Regexp("[;&|(\n`]")

	// laterValue matches an expression whose value only the run knows.
	laterValue = lazy.Regexp(`\$\{[^}]*\}`)
	wildcard   = lazy.Regexp(`^/.*(?:[*?]|\[.+\])`)

	needsNoCluster = lazy.Regexp(`^(?:completion|dependency|kustomize|lint|package|plugin|pull|repo|search|show|template)\b|--client\b(?:$|[^-])`)

	readsKubeconfig = lazy.Regexp(`\$\{?KUBECONFIG(?:[\s"}]|$)`)
	setsKubeconfig  = lazy.Regexp(`\b(?:KUBECONFIG|HOME)=`)
)

// Command is a command of a step.
type Command struct {
	Argv, Env []string
	Stdin     string
}

// ProgramWithWildcard returns the name of the program if that works on files, and gets an absolute path with a
// wildcard. Otherwise it returns "". Other programs, such as find or ssh, may well expand one themselves.
func (c Command) ProgramWithWildcard() string {
	program, arguments := programOf(c.Argv)
	if !slices.Contains([]string{"rm", "cp", "mv", "chmod", "chown"}, program) {
		return ""
	}
	for _, argument := range arguments {
		if wildcard().MatchString(laterValue().ReplaceAllString(argument, "value")) {
			return program
		}
	}
	return ""
}

// UsesDefaultKubeconfig reports whether the command, or one in its script, runs kubectl or helm without choosing
// a kubeconfig.
func (c Command) UsesDefaultKubeconfig() bool {
	if !slices.ContainsFunc(c.parts(), lacksKubeconfig) {
		return false
	}
	return !slices.ContainsFunc(slices.Concat(c.Argv, c.Env, []string{c.Stdin}), setsKubeconfig().MatchString)
}

func lacksKubeconfig(words []string) bool {
	program, arguments := programOf(words)
	if program != "kubectl" && program != "helm" {
		return false
	}
	line := strings.Join(arguments, " ")
	hasFlag := strings.Contains(line, "--kubeconfig") && !readsKubeconfig().MatchString(line)
	return !hasFlag && !needsNoCluster().MatchString(line)
}

// parts returns the words of the command. For a shell, it returns those of each command in its script.
func (c Command) parts() (commands [][]string) {
	program, arguments := programOf(c.Argv)
	if !slices.Contains([]string{"sh", "bash", "dash", "zsh"}, program) {
		return [][]string{c.Argv}
	}
	script := strings.Join(arguments, "\n") + "\n" + c.Stdin
	script = strings.ReplaceAll(script, "\\\n", " ")
	for _, inner := range substitution().FindAllStringSubmatch(script, -1) {
		script += "\n" + inner[1]
	}
	script = substitution().ReplaceAllString(script, "value") // The command around it may have its flag after that.
	for _, command := range endOfCommand().Split(script, -1) {
		commands = append(commands, strings.Fields(command))
	}
	return commands
}

// programOf returns the name of the program that a command runs in the end, and its arguments.
func programOf(words []string) (program string, arguments []string) {
	for i, word := range words {
		isUser := i > 0 && (words[i-1] == "-u" || words[i-1] == "--user")
		if !isUser && !beforeProgram().MatchString(word) {
			return path.Base(word), words[i+1:]
		}
	}
	return "", nil
}

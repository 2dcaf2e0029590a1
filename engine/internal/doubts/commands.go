package doubts

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"certbook/schema"
	"certbook/schema/display"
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

	// withWildcard matches a path with a wildcard, but no flag, and no IPv6 address in the name of a directory.
	withWildcard = lazy.Regexp(`^(?:[^-].*)?(?:[*?]|\[[^:]+\])`)

	literalWord = lazy.Regexp(`^\$\{ *(?:"(?:\\.|[^"\\])*"|'[^']*') *\}$`)

	needsNoCluster = lazy.Regexp(`^(?:completion|dependency|kustomize|lint|package|plugin|pull|repo|search|show|template)\b|--client\b(?:$|[^-])`)

	readsKubeconfig = lazy.Regexp(`\$\{?KUBECONFIG(?:[\s"}]|$)`)
	setsKubeconfig  = lazy.Regexp(`\b(?:KUBECONFIG|HOME)=`)
)

// Command is a command of a step.
type Command struct {
	Argv, Env []string
	Stdin     string
}

// WithoutLiterals returns the command without the words that are written as in ${"*"}. That says that they are meant.
func (c Command) WithoutLiterals(written []string) Command {
	if len(written) != len(c.Argv) { // The whole command is one expression.
		return c
	}
	c.Argv = slices.Clone(c.Argv)
	for i, word := range written {
		if literalWord().MatchString(word) {
			c.Argv[i] = "value"
		}
	}
	return c
}

// asLiteral says how to mark a word of a command as meant. The outer quotes are for YAML.
func asLiteral(word string) string {
	return "if you mean it, write '" + strings.ReplaceAll(fmt.Sprintf("${%q}", word), "'", "''") + "'"
}

// Commands checks the commands of a step on one host, by their arguments.
func (c Checker) Commands(step schema.Step, commands map[string]Command) {
	c.use = use{isStrict: isStrict(step)}
	for name, command := range commands {
		if program, pattern := command.wildcard(); program != "" && c.mayQuote(step.With[name]) {
			c.reportAs(true, step.With[name].Pos(), display.Message("no shell expands the wildcard here, so %s takes it as a part of the name; "+
				"write [sh, -c, \"%[1]s ...\"]", program), asLiteral(pattern))
		}
	}
}

// takesPaths are the programs that work on files, and expand no wildcard. Others, such as find, rsync or ssh, may.
var takesPaths = strings.Fields("rm rmdir unlink shred cp mv ln install touch truncate chmod chown chgrp cat ls")

// wildcard returns the name of a program that gets a path with a wildcard which nothing expands, and that path.
// Otherwise both are "".
func (c Command) wildcard() (program, pattern string) {
	program, arguments := programOf(c.Argv)
	if !slices.Contains(takesPaths, program) {
		return "", ""
	}
	for i, argument := range arguments {
		isPatternOfLs := program == "ls" && i > 0 && slices.Contains([]string{"-I", "--ignore", "--hide"}, arguments[i-1])
		if !isPatternOfLs && withWildcard().MatchString(laterValue().ReplaceAllString(argument, "value")) {
			return program, argument
		}
	}
	return "", ""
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

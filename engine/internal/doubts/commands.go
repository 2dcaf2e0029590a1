package doubts

import (
	"path"
	"slices"
	"strings"

	"certbook/engine/language"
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

	// withWildcard matches a path with a wildcard, but no flag, and no IPv6 address in the name of a directory.
	// It captures the wildcard.
	withWildcard = lazy.Regexp(`^(?:[^-].*)?([*?]|\[[^:]+\])`)

	// addsToArchive matches the arguments of tar if they name files. When it lists or extracts, they are patterns.
	addsToArchive = lazy.Regexp(`(?:^| )--(?:create|append|update)\b|(?:^-?| -)[zjJavpPh]*[cru][A-Za-z]*(?: |$)`)

	// beforePattern matches a program with an option whose value need not be a path.
	beforePattern = lazy.Regexp(`^(?:ls (?:-I|--ignore|--hide)|tar (?:-[IVs]|--[\w-]+))$`)

	needsNoCluster = lazy.Regexp(`^(?:completion|dependency|kustomize|lint|package|plugin|pull|repo|search|show|template)\b|--client\b(?:$|[^-])`)

	readsKubeconfig = lazy.Regexp(`\$\{?KUBECONFIG(?:[\s"}]|$)`)
	setsKubeconfig  = lazy.Regexp(`\b(?:KUBECONFIG|HOME)=`)
)

// Command is a command of a step.
type Command struct {
	Argv, Env []string
	Stdin     string
}

// Commands checks the commands of a step on one host, by their arguments.
func (c Checker) Commands(step schema.Step, commands map[string]Command) {
	c.step, c.use = step, use{isStrict: isStrict(step)}
	for name, command := range commands {
		program, arguments := programOf(command.Argv)
		for _, word := range pathsAmong(program, arguments) {
			match := withWildcard().FindStringSubmatch(withoutExpressions(word))
			if match == nil || !c.mayQuote(step.With[name]) {
				continue
			}
			if hint := c.howToMark(step.With[name], word, match[1][:1]); hint != "" {
				c.reportAs(true, step.With[name].Pos(), display.Message("no shell expands the wildcard here, so %s takes it as a part of the name; "+
					"write [sh, -c, \"%[1]s ...\"]", program), hint)
			}
		}
	}
}

// withoutExpressions returns a word with "value" in the place of each expression whose value only the run knows.
func withoutExpressions(word string) (plain string) {
	pieces, _ := language.Split(word)
	for _, piece := range pieces {
		text, isCode := piece.Content()
		if isCode {
			text = "value"
		}
		plain += text
	}
	return plain
}

// takesPaths are the programs that work on files, and expand no wildcard. Others, such as find, rsync or ssh, may.
var takesPaths = strings.Fields("rm rmdir unlink shred cp mv ln install touch truncate chmod chown chgrp cat ls gzip gunzip bzip2 xz")

// pathsAmong returns the arguments of a program in which it expands no wildcard.
func pathsAmong(program string, arguments []string) (paths []string) {
	isArchiving := program == "tar" && addsToArchive().MatchString(strings.Join(arguments, " "))
	if !isArchiving && !slices.Contains(takesPaths, program) {
		return nil
	}
	for i, argument := range arguments {
		if i == 0 || !beforePattern().MatchString(program+" "+arguments[i-1]) {
			paths = append(paths, argument)
		}
	}
	return paths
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
	if !slices.Contains([]string{"sh", "bash", "dash", "ash", "ksh", "zsh"}, program) {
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

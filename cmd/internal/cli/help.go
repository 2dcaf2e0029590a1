package cli

import (
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is the width of all help texts in columns.
const helpWidth = 80

// everydayFlags are listed first in the help of commands with many flags, in this order.
var everydayFlags = []string{"inventory", "limit", "overlay", "set", "yes", "all", "warn", "diff", "out", "force"}

// addTemplateFuncs adds to the functions that cobra has for all templates.
var addTemplateFuncs = sync.OnceFunc(func() { cobra.AddTemplateFunc("flagUsages", flagUsages) })

// usageTemplate changes cobra's template for the help of commands: flags are listed by
// flagUsages, and the exit codes follow.
func usageTemplate(template string) string {
	addTemplateFuncs()
	template = strings.ReplaceAll(template, ".LocalFlags.FlagUsages", "flagUsages .LocalFlags")
	return template + "{{if .HasParent}}" + exitHint + "{{else}}" + exitHelp + "{{end}}"
}

// flagUsages describes flags. If there are more than ten, the everyday ones come first.
func flagUsages(all *pflag.FlagSet) string {
	everyday, more := pflag.NewFlagSet("", pflag.ContinueOnError), pflag.NewFlagSet("", pflag.ContinueOnError)
	everyday.SortFlags = false
	for _, name := range everydayFlags {
		if f := all.Lookup(name); f != nil {
			everyday.AddFlag(f)
		}
	}
	count := 0
	all.VisitAll(func(f *pflag.Flag) {
		count++
		if everyday.Lookup(f.Name) == nil {
			more.AddFlag(f)
		}
	})
	if count <= 10 || !everyday.HasFlags() {
		return all.FlagUsagesWrapped(helpWidth)
	}
	return everyday.FlagUsagesWrapped(helpWidth) + "\nMore flags:\n" + more.FlagUsagesWrapped(helpWidth)
}

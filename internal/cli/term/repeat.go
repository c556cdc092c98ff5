package term

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// BreakGlassEffect introduces a next command that has --break-glass.
const BreakGlassEffect = "If the change cannot wait, skip the approval, which alerts your team and is reviewed afterward."

// RepeatCommand returns the typed command for a hint, with edit applied to each operand. It leaves out secrets, the
// flags in drop, and the connection flags, which are added again when the hint is printed.
func RepeatCommand(cmd *cobra.Command, typed []string, edit func(string) string, drop ...string) *words.Action {
	drop = append(drop, "server", "dev", "ca", "token")
	var args []string
	for i, flags := 0, true; i < len(typed); i++ {
		arg, first := typed[i], i
		name, _, hasValue := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		flag := cmd.Flags().Lookup(name)
		flags = flags && arg != "--"
		if !flags || flag == nil || !strings.HasPrefix(arg, "--") {
			if edit != nil {
				arg = edit(arg)
			}
			args = append(args, arg)
			continue
		}
		if !hasValue && flag.NoOptDefVal == "" && i+1 < len(typed) {
			i++
		}
		if !slices.Contains(drop, name) {
			args = append(args, typed[first:i+1]...)
		}
	}
	return CommandLine(slicesx.Map(args, order.HideSecrets)...)
}

// RepeatWithBreakGlass returns the running command with --break-glass, or nil if it has no such flag.
func (c *Command) RepeatWithBreakGlass() *words.Action {
	if c.running == nil || c.running.Flags().Lookup("break-glass") == nil {
		return nil
	}
	typed := RepeatCommand(c.running, c.Args, nil, "break-glass").ListWords()
	end := slices.Index(typed, "--")
	if end < 0 {
		end = len(typed)
	}
	return CommandLine(slices.Insert(typed, end, "--break-glass")...)
}

// FormatFlag returns the arguments that give a flag the value that it has.
func FormatFlag(f *pflag.Flag) (args []string) {
	name := "--" + f.Name
	text := f.Value.String()
	switch f.Value.Type() {
	case "bool":
		if text == "true" {
			return []string{name}
		}
		return []string{name + "=false"}
	case "stringSlice": // It prints its values in brackets, in the form in which it reads them.
		return []string{name, text[1 : len(text)-1]}
	case "stringArray":
		for _, value := range listValues(f.Value) {
			args = append(args, name, value)
		}
		return args
	}
	return []string{name, text}
}

// listValues returns the values of a flag, which are several if it can be repeated.
func listValues(value pflag.Value) []string {
	switch v := value.(type) {
	case *textValue:
		return listValues(v.Value)
	case pflag.SliceValue:
		return v.GetSlice()
	case *listValue:
		return *v
	}
	return []string{value.String()}
}

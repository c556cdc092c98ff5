package term

import (
	"regexp"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

var (
	bracketed = regexp.MustCompile(`\[[^\]]*\]`)
	needs     = regexp.MustCompile(`--([a-z-]+) (?:TEXT|ROLE)`) // in the form of a command
)

// required returns the flags without which a command asks or fails.
func required(cmd *cobra.Command) (names []string) {
	for _, m := range needs.FindAllStringSubmatch(bracketed.ReplaceAllString(cmd.Use, ""), -1) {
		names = append(names, m[1])
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Annotations[requiredKey] != nil && !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
	})
	return names
}

const (
	requiredKey = "andon.required"
	insteadKey  = "andon.instead"
)

// RequireReason adds the flag --reason to a command that needs a reason.
func RequireReason(flags *pflag.FlagSet, into *string, usage string) {
	flags.StringVar(into, "reason", "", usage+" (required)")
	MarkRequired(flags, "reason")
}

// MarkRequired declares that a command asks for a flag, or fails, if the flag is missing.
func MarkRequired(flags *pflag.FlagSet, name string) {
	_ = flags.SetAnnotation(name, requiredKey, []string{}) // it fails only if there is no such flag
}

// Instead declares that a flag in the form of a command is not needed if one of the others is given.
func Instead(cmd *cobra.Command, flag string, others ...string) {
	f := cmd.Flags().Lookup(flag)
	if f.Annotations == nil {
		f.Annotations = map[string][]string{}
	}
	f.Annotations[insteadKey] = slices.Clip(others)
}

// alternatives returns the flags that can be given instead of one.
func alternatives(cmd *cobra.Command, flag string) []string {
	if f := cmd.Flags().Lookup(flag); f != nil {
		return f.Annotations[insteadKey]
	}
	return nil
}

package term

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"andon/internal/lib/words"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// MayBeEmpty is the annotation of a text flag for which an empty value is meaningful.
const MayBeEmpty = "andon_may_be_empty"

// EmptyMeans marks flags of a command that may have an empty value.
func EmptyMeans(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		_ = cmd.Flags().SetAnnotation(name, MayBeEmpty, []string{"true"})
	}
}

// restricting is the annotation of a text flag that must not be empty.
const restricting = "andon_restricting"

// MustNotBeEmpty marks flags without whose values a command would do something else than the user
// meant: a correction would affect more, a key would never end, a backup would be of another folder.
func MustNotBeEmpty(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		_ = cmd.Flags().SetAnnotation(name, restricting, []string{"true"})
	}
}

// single is the annotation of a text flag that must not be given twice.
const single = "andon_single"

// MustNotRepeat marks flags of a check that would pass for a value at which it has not looked. Of other
// flags that take one value the last counts, with a warning.
func MustNotRepeat(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		_ = cmd.Flags().SetAnnotation(name, single, []string{"true"})
	}
}

// nameEmpty makes the text flags in a set of a command report an empty value, which
// usually comes from an unset shell variable. For flags with several values and those of
// MustNotBeEmpty it is an error, since the command would do something else than the user
// meant. Other empty flags are ignored with a warning: a stop must not fail for a missing incident.
func nameEmpty(cmd *cobra.Command, flags *pflag.FlagSet) {
	visitUnsorted(flags, func(f *pflag.Flag) {
		if _, isWrapped := f.Value.(*textValue); isWrapped || f.Annotations[MayBeEmpty] != nil {
			return
		}
		switch f.Value.Type() {
		case "string":
		case "stringSlice", "stringArray":
			if f.DefValue == "[]" {
				f.DefValue = "" // so that help does not show it
			}
		default:
			return
		}
		f.Value = &textValue{f.Value, f, cmd}
	})
}

// textValue is the value of a text flag, and reports an empty text, and one that replaces another.
type textValue struct {
	pflag.Value
	flag *pflag.Flag
	cmd  *cobra.Command
}

// hasUnquotedLineBreak reports whether a list has a line break outside quotation marks. Lists are read as one line of
// CSV, so the rest would be lost.
func hasUnquotedLineBreak(list string) bool {
	for i, part := range strings.Split(list, `"`) {
		if i%2 == 0 && strings.Contains(part, "\n") {
			return true
		}
	}
	return false
}

func (v *textValue) Set(text string) error {
	if v.Type() == "stringSlice" && hasUnquotedLineBreak(text) {
		return Usagef("Separate values with commas. If the line break is part of a name, put double quotes around the name, inside the shell's quotes.",
			"The value of --%s has a line break.", v.flag.Name)
	}
	if v.Type() == "stringSlice" && strings.Contains(text, ",") && !strings.Contains(text, `"`) {
		if _, err := Values("--"+v.flag.Name+" "+text, text); err != nil {
			return err
		}
	}
	if kind := flagKinds[v.flag.Name]; kind != nil && v.flag.Annotations[cobra.BashCompFilenameExt] == nil {
		text = readID(kind.Prefix, text)
	}
	if v.Type() == "string" && v.flag.Changed && v.String() != text {
		if v.flag.Annotations[single] != nil {
			return Usagef("Run the command once for each value.", "The flag --%s takes one value, but you gave it twice.", v.flag.Name)
		}
		fmt.Fprintf(v.cmd.ErrOrStderr(), "warning: The flag --%s takes one value, but you gave it twice. Andon uses the last value.\n", v.flag.Name)
	}
	if strings.TrimSpace(text) != "" || text != "" && v.Type() == "stringArray" { // a pattern may be a space
		return v.Value.Set(text)
	}
	const says = "The flag --%s is empty. Check for a shell variable that is not set."
	if v.Type() == "string" && v.flag.Annotations[restricting] == nil {
		fmt.Fprintf(v.cmd.ErrOrStderr(), "warning: "+says+"\n", v.flag.Name)
		return v.Value.Set(v.flag.DefValue)
	}
	return Usagef("Give --"+v.flag.Name+" a value, or leave the flag out.", says, v.flag.Name)
}

// Values is words.ReadList for a part of an argument. arg is the whole argument, for the error.
func Values(arg, text string) ([]string, error) {
	all, err := words.ReadList(text)
	switch {
	case errors.Is(err, words.ErrQuote):
		return nil, Usagef(`End the value with a double quote. Inside it, write \" for a quote and \\ for a backslash.`, "Cannot read the quoted value in %q.", arg)
	case err != nil:
		return nil, Usagef("Remove the extra comma, or check for a shell variable that is not set.", "The list %q contains an empty value.", arg)
	}
	return all, nil
}

// ShareValue is a flag for a share: 0.1 or 10%.
type ShareValue struct {
	To   *float64
	Flag string
	None bool // 0 is allowed
}

func (v *ShareValue) Type() string { return "share" }

func (v *ShareValue) String() string {
	if v.To == nil || *v.To == 0 {
		return ""
	}
	return strconv.FormatFloat(*v.To, 'g', -1, 64)
}

func (v *ShareValue) Set(text string) (err error) {
	if *v.To, err = ReadShare("--"+v.Flag, text); err != nil && v.None {
		if n, is := strconv.ParseFloat(strings.TrimSuffix(text, "%"), 64); is == nil && n == 0 {
			return nil
		}
	}
	return err
}

const ShareBounds = "above 0, up to 1 or 100%"

// ReadShare parses 0.1 or 10%.
func ReadShare(name, text string) (float64, error) {
	number, percent := strings.CutSuffix(strings.TrimSpace(text), "%")
	number = strings.TrimSpace(number)
	if percent {
		number += "e-2" // exact, unlike a division
	}
	share, err := strconv.ParseFloat(number, 64)
	switch {
	case err != nil:
		return 0, Usagef(name+" 0.1, or "+name+" 10%", "Cannot read %s %q as a fraction or a percentage. It must be %s.", name, text, ShareBounds)
	case !(share > 0 && share <= 1):
		hint := name + " 0.1, or " + name + " 10%"
		if !percent && share > 1 && share <= 100 {
			hint = name + " " + number + "%"
		}
		return 0, Usagef(hint, "The value in %s %s is out of range. It must be %s.", name, text, ShareBounds)
	}
	return share, nil
}

// flagError converts an error of the flag parser to one in plain words.
func flagError(err error) error {
	if u, ok := errors.AsType[*UsageError](err); ok {
		return u
	}
	bad, ok := errors.AsType[*pflag.InvalidValueError](err)
	if !ok {
		return nil
	}
	name, value := bad.GetFlag().Name, bad.GetValue()
	var what string
	example := "3"
	switch bad.GetFlag().Value.Type() {
	case "bool":
		return Usagef("--"+name+" alone, or --"+name+"=false", "The value of --%s must be true or false, not %q.", name, value)
	case "duration":
		return Usagef("--"+name+" 5s", "The value of --%s must be a duration with a unit (s, m or h), not %q.", name, value)
	case "float64":
		what, example = "a number", "0.5"
	case "int", "int64":
		what = "a whole number"
	case "uint", "uint64":
		what = "a whole number of 0 or more"
	default:
		return nil
	}
	if value != "" && strings.Trim(value, "0123456789") == "" {
		what += " with fewer digits"
	}
	return Usagef("--"+name+" "+example, "The value of --%s must be %s, not %q.", name, what, value)
}

// visitUnsorted calls visit for each flag. Every start of the program visits the flags of all commands, and
// sorting them would take longer than the visits.
func visitUnsorted(flags *pflag.FlagSet, visit func(*pflag.Flag)) {
	sorted := flags.SortFlags
	flags.SortFlags = false
	flags.VisitAll(visit)
	flags.SortFlags = sorted
}

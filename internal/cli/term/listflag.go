package term

import (
	"encoding/csv"
	"strings"

	"github.com/spf13/pflag"
)

// AddListFlag adds a repeatable flag that takes comma-separated values. It does the same as StringSliceVar without a
// default, but does not allocate 4 KB to print that default. Use it for flags that many commands have, because every
// start of the program declares the flags of all commands.
func AddListFlag(flags *pflag.FlagSet, into *[]string, name, usage string) {
	flags.Var((*listValue)(into), name, usage)
}

// listValue is the value of a flag from AddListFlag.
type listValue []string

func (l *listValue) Type() string { return "stringSlice" }

func (l *listValue) Set(text string) error {
	if text == "" {
		return nil
	}
	values, err := csv.NewReader(strings.NewReader(text)).Read()
	if err != nil {
		return err
	}
	*l = append(*l, values...)
	return nil
}

func (l *listValue) String() string {
	if len(*l) == 0 {
		return "[]"
	}
	var text strings.Builder
	_ = csv.NewWriter(&text).WriteAll([][]string{*l}) // Writing to memory cannot fail.
	return "[" + strings.TrimSuffix(text.String(), "\n") + "]"
}

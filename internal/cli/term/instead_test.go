package term

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestAnAlternativeFlagSuffices(t *testing.T) {
	filter := &cobra.Command{Use: "filter --pattern TEXT"}
	filter.Flags().String("pattern", "", "")
	Instead(filter, "pattern", "detector")
	c := &Command{root: &cobra.Command{Use: "andon"}}
	c.root.AddCommand(filter)
	for text, want := range map[string]string{"filter --all": "--pattern TEXT", "filter --pattern x": "", "filter --detector guard": ""} {
		if got := strings.Join(c.lacks(text), " "); got != want {
			t.Errorf("%s lacks %q, want %q", text, got, want)
		}
	}
}

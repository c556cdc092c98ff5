package term

import (
	"strings"
	"testing"
)

func TestDetails_AreLeftOutOnlyOnATerminal(t *testing.T) {
	t.Parallel()
	for isTerminal, want := range map[bool]string{
		true:  "The result.\n",
		false: "The result.\nA detail.\nhint: A rare option.\n",
	} {
		var out strings.Builder
		c := &Command{Stdout: &out, Terminal: isTerminal}
		c.Printf("The result.\n")
		c.PrintDetail("A detail.\n")
		c.PrintDetailHint("A rare option.")
		if out.String() != want {
			t.Errorf("on a terminal: %t, got %q, want %q", isTerminal, out.String(), want)
		}
	}
}

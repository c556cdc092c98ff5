package term

import (
	"strings"
	"testing"

	"andon/internal/domain/monitoring/incident"
)

func TestColor_OnlyOnATerminalThatWantsIt(t *testing.T) {
	t.Parallel()
	const text = "i-1 SEV-1 not verified\n  | error: SEV-1\nnext: andon status\nID   RESULT\nc-1  verified\n"
	const colored = "i-1 \x1b[31mSEV-1\x1b[0m not verified\n  | error: SEV-1\nnext: \x1b[1mandon status\x1b[0m\nID   RESULT\nc-1  \x1b[32mverified\x1b[0m\n"
	for _, tc := range []struct {
		terminal, noColor bool
		want              string
	}{{true, false, colored}, {true, true, text}, {false, false, text}} {
		var out strings.Builder
		c := &Command{Stdout: &out, Terminal: tc.terminal, Lookup: func(string) (string, bool) { return "1", tc.noColor }}
		c.enableColor()
		c.Printf("i-1 %s %s\n", incident.Severity("SEV-1"), Status("not verified"))
		c.PrintQuoted("error: SEV-1")
		c.PrintNext(ShowStatus.With())
		Table(c.Stdout, [][]string{{"ID", "RESULT"}, {"c-1", "verified"}}, StatusColumn("RESULT"))
		if out.String() != tc.want {
			t.Errorf("%+v: got %q", tc, out.String())
		}
	}
}

func TestTable_AlignsNumbersRight(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	Table(&out, [][]string{{"ORG", "REFUSED", "SHARE"}, {"initech", "9", "18.4%"}, {"42", "1,200", "-"}})
	const want = "ORG      REFUSED  SHARE\ninitech        9  18.4%\n42         1,200      -\n"
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", out.String(), want)
	}
}

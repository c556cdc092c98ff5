package restrict

import (
	"bytes"
	"testing"
	"time"

	"andon/internal/cli/term"
)

func TestProgressIsShownOnlyWhereItTakesLong(t *testing.T) {
	for _, tc := range []struct {
		terminal bool
		began    time.Duration
		want     string
	}{
		{false, time.Second, ""},
		{false, 3 * time.Second, "loading x: 40 %\n"},
		{true, time.Second, ""},
		{true, 3 * time.Second, "\r\x1b[Kloading x: 40 %\r\x1b[K"},
	} {
		var errs bytes.Buffer
		tick := &ticker{c: &command{&term.Command{Env: term.Env{Stderr: &errs, Terminal: tc.terminal}}}, began: time.Now().Add(-tc.began), what: "loading x"}
		tick.tick("40 %")
		tick.tick("41 %")
		tick.end()
		tick.tick("42 %")
		if errs.String() != tc.want {
			t.Errorf("%+v: %q", tc, errs.String())
		}
	}
}

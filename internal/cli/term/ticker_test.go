package term

import (
	"bytes"
	"testing"
	"time"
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
		tick := &Ticker{command: &Command{Env: Env{Stderr: &errs, Terminal: tc.terminal}}, began: time.Now().Add(-tc.began), what: "loading x"}
		tick.Tick("40 %")
		tick.Tick("41 %")
		tick.End()
		tick.Tick("42 %")
		if errs.String() != tc.want {
			t.Errorf("%+v: %q", tc, errs.String())
		}
	}
}

package record

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"andon/internal/cli/term"
)

func TestShowCheckProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for interactive, want := range map[bool]string{false: "Checked 5 of 10 audit log entries (50%)\n", true: "\rChecked 5 of 10 audit log entries (50%)"} {
			var out bytes.Buffer
			c := &command{&term.Command{}}
			c.Stderr, c.Interactive = &out, interactive
			step, end := c.showCheckProgress()
			step(1, 10) // under two seconds: nobody needs to know
			if out.Len() > 0 {
				t.Errorf("said %q at once", out.String())
			}
			time.Sleep(2100 * time.Millisecond)
			step(5, 10)
			step(6, 10) // not every one of them
			end()
			if got := out.String(); !strings.HasPrefix(got, want) || strings.Contains(got, "6 of 10") || strings.HasSuffix(got, "\r") != interactive {
				t.Errorf("interactive %v: %q", interactive, got)
			}
		}
	})
}

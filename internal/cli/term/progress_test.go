package term

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestShowCheckProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for interactive, want := range map[bool]string{false: "Checked 5 of 10 audit log entries (50%)\n", true: "\rChecked 5 of 10 audit log entries (50%)"} {
			var out bytes.Buffer
			c := &Command{}
			c.Stderr, c.Interactive = &out, interactive
			step, end := c.ShowCheckProgress()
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

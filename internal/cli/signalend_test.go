package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestSignals_ShowTheirEnd(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for end, ended := range map[string]bool{"2026-11-20T11:00:00Z": true, "2099-01-01T00:00:00Z": false} {
			signal := `{"id":"s-1","last_at":"2026-11-20T10:00:00Z","ended_at":"` + end + `"}`
			f := newFake(t).on("GET /signals/s-1", 200, signal).on("GET /signals", 200, `{"signals":[`+signal+`],"total":1}`)
			list, details := f.run(t, "signals", "list").out, f.run(t, "signals", "show", "s-1").out
			if strings.Contains(list, "ended") != ended || strings.Contains(details, "Ended") != ended || !strings.Contains(details, end) {
				t.Errorf("%s:\n%s\n%s", end, list, details)
			}
		}
	})
}

package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestOnlyOpenRequestsShowADeadline(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for state, shown := range map[string]bool{"open": true, "carried": false, "withdrawn": false} {
			f := newFake(t).on("GET /approvals", 200, `{"approvals":[{"id":"a-1","state":"`+state+`","says":"lift c-1","until":"2026-11-20T12:10:00Z","takes":{"approvals":1}}]}`)
			r := f.run(t, "approvals", "--all")
			if r.want(t, 0, strings.Replace(state, "carried", "approved", 1)); strings.Contains(r.out, "in 10m") != shown {
				t.Errorf("%s: %s", state, r.out)
			}
		}
	})
}

package alerts

import (
	"testing"
	"time"

	"andon/api"
	"andon/internal/control/entry"
)

func TestFallbackWatch_AlertsOnceUntilTheDoubtHasStayedAway(t *testing.T) {
	t.Parallel()
	withDoubt := func(code api.DoubtCode) map[string]*api.Assessment {
		return map[string]*api.Assessment{"c-1": {Doubts: []api.Doubt{{Code: code}}}}
	}
	failing := withDoubt(api.DoubtFallbackFailing)
	healthy := map[string]*api.Assessment{"c-1": {}}
	var watch fallbackWatch
	open := map[string]bool{}
	now := time.Unix(1e9, 0)
	for _, step := range []struct {
		name     string
		after    time.Duration
		assessed map[string]*api.Assessment
		want     string
	}{
		{"masked", 0, withDoubt(api.DoubtMasked), ""},
		{"first failure", time.Second, failing, entry.TypeFallbackFailing},
		{"short recovery", time.Hour, healthy, ""},
		{"relapse", time.Second, failing, ""},
		{"recovery", time.Hour, healthy, ""},
		{"lasting recovery", fallbackCalmTime, healthy, entry.TypeFallbackSettled},
		{"second failure", time.Second, failing, entry.TypeFallbackFailing},
		{"lift", time.Second, nil, entry.TypeFallbackSettled},
	} {
		now = now.Add(step.after)
		got := ""
		for _, draft := range watch.draftEntries(step.assessed, open, now) {
			got += draft.Kind
			clear(open)
			if draft.Kind == entry.TypeFallbackFailing {
				open["c-1"] = true
			}
		}
		if got != step.want {
			t.Errorf("%s: got the entries %q, want %q", step.name, got, step.want)
		}
	}
}

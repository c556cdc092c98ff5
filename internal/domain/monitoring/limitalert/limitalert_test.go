package limitalert

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/correction"
)

func TestHistory_ChoosesWhatToAnnounce(t *testing.T) {
	near := func(name string) Caller { return Caller{Name: name, Used: 85} }
	refused := func(name string) Caller { return Caller{Name: name, Used: 99, IsRefused: true} }
	const day = 24 * time.Hour
	type step struct {
		after   time.Duration
		callers []Caller
		want    string
	}
	for name, c := range map[string]struct {
		window correction.Window
		steps  []step
	}{
		"a warning, and then the refusal at once": {correction.Month, []step{
			{0, []Caller{{Name: "acme", Used: 79}}, ""},
			{0, []Caller{near("acme")}, "acme"},
			{time.Minute, []Caller{near("acme")}, ""},
			{time.Minute, []Caller{refused("acme")}, "acme!"},
			{2 * time.Hour, []Caller{refused("acme")}, ""},
		}},
		"further callers wait for the digest": {correction.Month, []step{
			{0, []Caller{refused("acme")}, "acme!"},
			{time.Minute, []Caller{refused("acme"), near("globex"), refused("initech")}, ""},
			{time.Hour, []Caller{refused("acme"), near("globex"), refused("initech")}, "initech! globex"},
		}},
		"each month begins anew": {correction.Month, []step{
			{0, []Caller{near("acme")}, "acme"},
			{20 * day, []Caller{near("acme")}, ""},
			{2 * day, []Caller{near("acme")}, "acme"},
		}},
		"a sliding window names a caller once in its length": {correction.Window(day), []step{
			{0, []Caller{near("acme")}, "acme"},
			{23 * time.Hour, []Caller{near("acme")}, ""},
			{2 * time.Hour, []Caller{near("acme")}, "acme"},
		}},
		"an hour has no warning": {correction.Window(time.Hour), []step{{0, []Caller{near("acme"), refused("globex")}, "globex!"}}},
		"a minute has no alert":  {correction.Window(time.Minute), []step{{0, []Caller{refused("acme")}, ""}}},
	} {
		params := &correction.Params{Metric: "requests", Limit: new(int64(100)), Window: c.window}
		now := time.Date(2027, time.January, 10, 12, 0, 0, 0, time.UTC)
		var history History
		for i, step := range c.steps {
			now = now.Add(step.after)
			chosen := history.Choose(params, step.callers, now)
			var names []string
			for _, caller := range chosen {
				names = append(names, fmt.Sprint(caller.Name, map[bool]string{true: "!"}[caller.IsRefused]))
			}
			if got := strings.Join(names, " "); got != step.want {
				t.Errorf("%s: step %d announces %q, want %q", name, i, got, step.want)
			}
			if len(chosen) > 0 {
				history = history.With(&Message{Callers: chosen}, c.window, now)
			}
		}
	}
}

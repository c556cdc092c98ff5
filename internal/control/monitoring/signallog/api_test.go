package signallog

import (
	"slices"
	"testing"
	"time"

	"andon/plan"
	"andon/signaltype"
	"andon/trigger"
)

func TestLateness(t *testing.T) {
	const m = time.Minute
	for _, c := range []struct {
		least, most time.Duration
		want        string
	}{
		{0, 3 * time.Hour, ""},
		{4 * m, 4 * m, ""},
		{60 * m, 61 * m, "signals are always 60 min late, so check the sender's time zone"},
		{330 * m, 330 * m, "signals are always 5 h 30 min late, so check the sender's time zone"},
		{-60 * m, -59 * m, "signals are always 60 min ahead, so check the sender's time zone"},
		{60 * m, 300 * m, "signals are always at least 60 min late, so check the sender's clock"},
		{-7 * m, -7 * m, "signals are always at least 7 min ahead, so check the sender's clock"},
	} {
		x := Tally{Signals: alwaysFrom, MinLate: c.least.Milliseconds(), MaxLate: c.most.Milliseconds()}
		if got := x.lateness(); got != c.want {
			t.Errorf("%s to %s: %q, want %q", c.least, c.most, got, c.want)
		}
	}
}

func TestTypesOfAPlan(t *testing.T) {
	p := &plan.Plan{Signals: []plan.SignalType{{Name: "billing.spike", Source: "finance"}, {Name: signaltype.AlertFiring, Fields: []string{"team"}}},
		Triggers: []plan.Trigger{{Name: "spikes", Signal: "billing.spike"}}}
	own := typesOf(p, []Tally{{Type: "billing.spkie", Count: 2}, {Type: trigger.SignalFired, Count: 1}})[len(signaltype.All()):]
	if len(own) != 2 || own[0].Known != "plan" || own[0].Sender != "finance" || !slices.Equal(own[0].Triggers, []string{"spikes"}) ||
		own[1].Known != "unknown" || own[1].Nearest != "billing.spike" || own[1].Count != 2 {
		t.Errorf("%+v", own)
	}
}

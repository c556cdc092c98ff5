package advice

import (
	"testing"
	"time"

	"andon/correction"
)

func TestEvidence_AccusesOnlySuspects(t *testing.T) {
	t.Parallel()
	for _, row := range []struct {
		Evidence
		callers, sender bool
	}{
		{Evidence{Type: "report.customer"}, false, false},
		{Evidence{Type: "report.public", Topic: "harmful-output"}, false, false},
		{Evidence{Type: "report.public", Topic: "misuse"}, true, true},
		{Evidence{Type: "monitor.flagged", Source: "monitor:guard"}, true, true},
		{Evidence{Type: "monitor.flagged", Source: "monitor:secrets"}, false, false},
		{Evidence{Type: "traffic.campaign"}, true, true},
		{Evidence{Type: "traffic.regressed"}, false, false},
		{Evidence{Type: "traffic.unusual"}, true, false},
		{Evidence{Type: "thumbs.down"}, true, false},
		{Evidence{Type: "thumbs.down", Topic: "other"}, false, false},
	} {
		if row.AccusesCallers() != row.callers || row.AccusesSender() != row.sender {
			t.Errorf("%+v: got %t and %t", row, row.AccusesCallers(), row.AccusesSender())
		}
	}
}

func TestRestrictsOnlySuspects(t *testing.T) {
	t.Parallel()
	block := func(scope correction.Scope) *correction.Correction {
		return &correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: scope}
	}
	stop := func(scope correction.Scope) *correction.Correction {
		return &correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: scope}
	}
	one := []string{"one"}
	for name, row := range map[string]struct {
		c               *correction.Correction
		sharesKey, want bool
	}{
		"blocked users":               {block(correction.Scope{Users: one}), true, true},
		"a blocked key":               {block(correction.Scope{Keys: one}), false, true},
		"a key that others share":     {block(correction.Scope{Keys: one}), true, false},
		"a stopped agent":             {stop(correction.Scope{Sessions: one}), true, true},
		"a stopped model":             {stop(correction.Scope{Models: one}), false, false},
		"a model stopped for one org": {stop(correction.Scope{Models: one, Orgs: one}), false, false},
	} {
		if got := RestrictsOnlySuspects(row.c, row.sharesKey); got != row.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestFindSharedChange(t *testing.T) {
	t.Parallel()
	recent := []time.Duration{time.Hour, time.Hour, time.Hour}
	old := []time.Duration{maxChangeAge, maxChangeAge, maxChangeAge}
	for name, row := range map[string]struct {
		changes []Change
		want    string
	}{
		"most got it":        {[]Change{{"ch-1", recent}}, "ch-1"},
		"only half got it":   {[]Change{{"ch-1", recent[:2]}}, ""},
		"it is old":          {[]Change{{"ch-1", old}}, ""},
		"the later of two":   {[]Change{{"ch-1", recent}, {"ch-2", recent}}, "ch-2"},
		"more got the first": {[]Change{{"ch-1", append(recent, time.Hour)}, {"ch-2", recent}}, "ch-1"},
	} {
		if got := FindSharedChange(row.changes, 4); got.ID != row.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

package fleet

import (
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/order"
)

func TestReviewDoubts_LastAnHourAndAlertOnce(t *testing.T) {
	t.Parallel()
	began := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	s := state.New()
	filter := &correction.Filter{In: []string{correction.InSession}}
	s.Insert(&state.Record{ID: "c-1", Kind: correction.Capability, Params: correction.Params{Filter: filter}})
	key := state.ReviewDoubtKey{Correction: "c-1", Code: api.DoubtUnreviewed}
	s.Alert.ReviewDoubts = map[state.ReviewDoubtKey]entry.ReviewDoubtBody{}
	c := New(&core.Core{}, nil, registry.New(nil))
	for _, step := range []struct {
		minute           int
		hasLapse, forget bool
		want             string
	}{
		{0, true, false, "alert"},
		{10, true, false, ""},
		{20, true, false, "continues"},
		{79, false, true, ""}, // The ledger keeps the doubt.
		{80, false, false, "settled"},
		{81, false, false, ""},
	} {
		now := began.Add(time.Duration(step.minute) * time.Minute)
		if step.hasLapse {
			c.lapses.add("c-1", "gw-1", order.ReviewLapse{Cause: order.LapsePassed, Count: 1}, now)
		}
		if step.forget {
			c.lapses = lapseTable{}
		}
		got := ""
		for _, draft := range c.draftReviewDoubts(s, now) {
			body := draft.Body.(entry.ReviewDoubtBody)
			s.Alert.ReviewDoubts[key] = body
			switch {
			case draft.Kind == entry.TypeFilterSettled:
				got += "settled"
				delete(s.Alert.ReviewDoubts, key)
			case body.Continues:
				got += "continues"
			default:
				got += "alert"
			}
		}
		isInDoubt := c.findReviewDoubt(s, key, now).Until.After(now)
		if got != step.want || isInDoubt != (step.minute < 80) {
			t.Errorf("after %d minutes: the entries are %q, want %q; in doubt: %t", step.minute, got, step.want, isInDoubt)
		}
	}
}

func TestReviewDoubts_AFilterOfToolCallsIsDoubtedWhenAnAgentAvoidsTheProxy(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)
	s := state.New()
	filter := &correction.Filter{In: []string{correction.InToolCalls}}
	record := &state.Record{ID: "c-1", Kind: correction.Capability, Params: correction.Params{Filter: filter}}
	s.Insert(record)
	c := New(&core.Core{}, nil, registry.New(nil))
	c.Started = now
	c.Cfg.Now = func() time.Time { return now }
	lapses := []order.ReviewLapse{{Cause: order.LapsePrechecked, Count: 1}}
	c.noteLapses(s, &order.Beat{Protocol: order.Protocol, Gateway: "gw-1", Hits: map[string]order.Hits{"c-1": {Lapses: lapses}}}, now)
	var found Findings
	c.addReviewDoubts(s, &found, record)
	if len(found.doubts) != 1 || found.doubts[0].Code != api.DoubtUnreviewed {
		t.Errorf("the doubts are %+v, want only unreviewed", found.doubts)
	}
}

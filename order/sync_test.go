package order

import (
	"testing"
	"time"

	"andon/correction"
)

func newListedStop(list string) correction.Correction {
	c := stop("c-1")
	c.Scope = correction.Scope{Lists: []string{list}}
	return c
}

func TestState_ForHidesPseudonymsFromOlderGateways(t *testing.T) {
	t.Parallel()
	banned := listed("banned", 1)
	banned.Pseudonyms = true
	s := &State{Corrections: held("c-1"), Lists: []ListRef{banned}}
	if s.For(correction.KnownNeeds()) != s {
		t.Error("a gateway with all features gets another state")
	}
	expectEqual(t, "an unused list", s.For(nil), &State{Corrections: s.Corrections, Lists: []ListRef{listed("banned", 1)}})

	s.Corrections = []*correction.Correction{new(newListedStop("banned"))}
	substitute := s.For(nil).Corrections[0]
	if len(substitute.Scope.Lists) > 0 {
		t.Errorf("the substitute relies on a list that the gateway misreads: %+v", substitute.Scope)
	}
	expectEqual(t, "the original list", s.Lists, []ListRef{banned})
}

func TestState_ForStopsUnpricedModelsOnOlderGateways(t *testing.T) {
	t.Parallel()
	limit := &correction.Correction{
		ID:               "c-1",
		Kind:             correction.Rate,
		Params:           correction.Params{Metric: "spend", Limit: new(int64(10)), Window: correction.Duration(time.Hour)},
		Scope:            correction.Scope{All: true},
		Reason:           "drill",
		Needs:            []string{correction.NeedsSpend},
		SubstituteTokens: 1000,
		SubstituteStops:  []string{"sim-large"},
	}
	s := &State{Corrections: []*correction.Correction{limit, new(stop("c-2"))}}
	expectEqual(t, "corrections", ids(s.For(nil)), []string{"c-1", "c-1-unpriced", "c-2"})
}

func TestOrder_MarkPseudonyms(t *testing.T) {
	t.Parallel()
	had := func(list string) bool { return list == "masked" }
	for name, c := range map[string]struct {
		order Order
		want  bool
	}{
		"a list of names":                  {Order{PutLists: []ListRef{{Name: "plain"}}}, false},
		"a list that gets pseudonyms":      {Order{PutLists: []ListRef{{Name: "plain", Pseudonyms: true}}}, true},
		"a list that loses them":           {Order{PutLists: []ListRef{{Name: "masked"}}}, true},
		"a correction for a list of names": {Order{Put: []correction.Correction{newListedStop("plain")}}, false},
		"one for a list with pseudonyms":   {Order{Put: []correction.Correction{newListedStop("masked"), stop("c-2")}}, true},
	} {
		c.order.MarkPseudonyms(had)
		expectEqual(t, name, c.order.Pseudonyms, c.want)
	}
}

func TestOrder_Needs(t *testing.T) {
	t.Parallel()
	expectEqual(t, "an empty order", (&Order{}).Needs(), nil)
	expectEqual(t, "the end of a spend limit", (&Order{DropsSpend: true}).Needs(), []string{correction.NeedsSpend})
	expectEqual(t, "listed pseudonyms", (&Order{Pseudonyms: true}).Needs(), []string{correction.NeedsListedPseudonyms})
}

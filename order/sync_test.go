package order

import (
	"testing"

	"andon/correction"
)

func newListedStop(list string) correction.Correction {
	c := stop("c-1")
	c.Scope = correction.Scope{Lists: []string{list}}
	return c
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

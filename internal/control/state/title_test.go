package state

import (
	"testing"

	"andon/correction"
)

func TestTitle_KeepsItsCountAfterALift(t *testing.T) {
	s := New()
	r := &Record{ID: "c-1", Kind: correction.Access, Scope: correction.Scope{Lists: []string{"related"}}}
	s.Insert(r)
	s.Lists["related"] = &ListRecord{Dimension: "users", Entries: 2}
	s.index(r)
	s.Lists["related"].Entries, r.Gone = 3, "lifted"
	s.index(r)
	delete(s.Lists, "related")
	s.index(r)
	if got := s.Title(&r.Correction); got != "3 users blocked" {
		t.Errorf("the title is %q", got)
	}
}

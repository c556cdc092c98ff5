package state

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/control/entry"
)

// An alert about a request says in a sentence what waits, and names no customers.
func TestAsksTo(t *testing.T) {
	c := Record{Correction: correction.Correction{ID: "c-14", Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{Orgs: []string{"acme"}}}}
	s := &State{Corrections: map[string]*Record{"c-14": &c}, Operators: map[string]*Operator{"op-7": {ID: "op-7", Name: "bea"}}}
	for want, b := range map[string]entry.AskedBody{
		"change a list":                               {Do: "list", Subject: "list banned"},
		"change the roles of bea":                     {Do: "roles", Subject: "op-7"},
		"spare some callers in c-14 (block of 1 org)": {Do: "except", Subject: "c-14"},
		"lift c-14 (block of 1 org)":                  {Do: "lift", Subject: "c-14"},
		"lift c-14 (block of 1 org), c-15":            {Do: "lift", Subject: "c-14", Subjects: []string{"c-14", "c-15"}},
		"remove a link of c-14 (block of 1 org)":      {Do: "unlink", Subject: "c-14 org=acme"},
		"decide d-1":                                  {Do: "decide", Subject: "d-1"},
		"restore the corrections of an earlier time":  {Do: "restore", Subject: "state"},
		"waive a finding about the plan":              {Do: "waive", Subject: "fallback m1"},
	} {
		if got := s.AsksTo(&b); got != want || strings.Contains(got, "acme") {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

package state

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/control/entry"
)

// An alert about a request says in a sentence what waits, and names no customers.
func TestAsksTo(t *testing.T) {
	c := Record{ID: "c-14", Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: correction.Scope{Orgs: []string{"acme"}}}
	s := New()
	s.Insert(&c)
	s.Operators["op-7"] = &Operator{ID: "op-7", Name: "bea"}
	for want, b := range map[string]entry.AskedBody{
		"change a list of callers":                                       {Do: "list", Subject: "list banned"},
		"change the roles of bea":                                        {Do: "roles", Subject: "op-7"},
		"exempt some callers from c-14 (1 organization blocked)":         {Do: "except", Subject: "c-14"},
		"lift c-14 (1 organization blocked)":                             {Do: "lift", Subject: "c-14"},
		"lift c-14 (1 organization blocked), c-15":                       {Do: "lift", Subject: "c-14", Subjects: []string{"c-14", "c-15"}},
		"exclude some linked callers from c-14 (1 organization blocked)": {Do: "unlink", Subject: "c-14 org=acme"},
		"make decision d-1":                                              {Do: "decide", Subject: "d-1"},
		"revert all corrections to an earlier state":                     {Do: "restore", Subject: "state"},
		"waive a readiness finding about the plan":                       {Do: "waive", Subject: "fallback m1"},

		"let restoration rs-1 lift c-15 in stages": {Do: "restoration", Subject: "rs-1", Subjects: []string{"rs-1", "c-15"}},
		"skip the gates of the current stage of restoration rs-1, which lifts c-15": {
			Do: "restoration", Subject: "rs-1", Subjects: []string{"rs-1", "c-15"}, Skips: entry.CheckGates,
		},
		"let restoration rs-1 lift c-14 (1 organization blocked) although an eval has not passed or a criterion is not met": {
			Do: "restoration", Subject: "rs-1", Subjects: []string{"rs-1", "c-14"}, Skips: entry.CheckUnmet,
		},
	} {
		if got := s.AsksTo(&b); got != want || strings.Contains(got, "acme") {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

package reconcile

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/order"
)

// TestStandInsAfterARestore gives a restored ledger the state of a gateway of the first release.
func TestStandInsAfterARestore(t *testing.T) {
	type cor = correction.Correction
	issued := time.Now()
	pseudonym := correction.Scope{Users: []string{"~0123456789abcdef"}}
	block := func(scope correction.Scope) cor {
		return cor{ID: "c-1", Kind: "access", Params: correction.Params{Mode: "block"}, Scope: scope, Reason: "test"}
	}
	with := func(c cor, change func(*cor)) cor { change(&c); return c }
	listed := block(correction.Scope{Lists: []string{"bad"}})
	for _, c := range []struct {
		name    string
		backup  cor
		later   func(*cor, *order.ListRef) // what happened after the backup
		created time.Duration              // of the ledger's correction, from when the gateway's state was issued
		action  string                     // the last change before the backup
		want    string                     // id of what is recovered
		says    string
	}{
		{name: "a pseudonym", backup: block(pseudonym)},
		{name: "an excepted user", backup: with(block(correction.Scope{Orgs: []string{"acme"}}), func(c *cor) { c.Except = &correction.Scope{Users: []string{"alice"}} })},
		{name: "a model", backup: cor{ID: "c-1", Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: correction.Scope{Models: []string{"big"}}, Reason: "test", Needs: []string{correction.NeedsOwnNames}}},
		{name: "extended", backup: with(block(pseudonym), func(c *cor) { c.ExpiresAt = issued.Add(time.Hour) }),
			later: func(c *cor, _ *order.ListRef) { c.ExpiresAt = issued.Add(2 * time.Hour) }, want: "c-1-r9", says: "leaves c-1"},
		{name: "links may have been added", backup: with(block(pseudonym), func(c *cor) { c.Params.Linked = []string{"org"} }), want: "c-1-r9", says: "leaves c-1"},
		{name: "a user may have been put back", backup: block(pseudonym), action: "excepted", want: "c-1-r9", says: "leaves c-1"},
		{name: "a list got a pseudonym", backup: listed,
			later: func(_ *cor, l *order.ListRef) { l.Digest[0], l.Pseudonyms = 2, true }, want: "c-1-r9", says: "leaves c-1"},
		{name: "made after the backup", backup: block(pseudonym), later: func(c *cor, _ *order.ListRef) { c.ID = "c-2" }, want: "c-2", says: "again"},
		{name: "the id was used again", backup: block(pseudonym), created: time.Second, want: "c-1-r9", says: "again"},
	} {
		t.Run(c.name, func(t *testing.T) {
			list := order.ListRef{Name: "bad", Dimension: "users", Digest: order.Hash{1}}
			r := &state.Record{Correction: core.WithNeeds(c.backup), History: []api.Change{{At: issued.Add(c.created)}, {At: issued.Add(c.created), Action: c.action}}}
			s := state.New()
			s.Lists["bad"] = &state.ListRecord{ListRef: list}
			s.Insert(r)
			lost := r.Correction.Ordered()
			if c.later != nil {
				c.later(&lost, &list)
			}
			held := (&order.State{Revision: 9, IssuedAt: issued, Corrections: []*cor{&lost}, Lists: []order.ListRef{list}}).For(nil)
			if held.Corrections[0] == &lost {
				t.Fatal("it needs no stand-in")
			}
			b := forgotten(s, held, "gw-old", issued)
			if c.want == "" {
				if len(b.Corrections)+len(b.Ended)+len(b.Undone) > 0 {
					t.Fatalf("recovered: %+v", b)
				}
				return
			}
			if len(b.Corrections) != 1 || b.Corrections[0].ID != c.want {
				t.Fatalf("recovered %+v, want %s", b.Corrections, c.want)
			}
			for _, l := range b.Lists {
				s.Lists[l.Name].ListRef = l
			}
			if got := s.Lists["bad"].ListRef; got != list {
				t.Errorf("the list is %+v, want %+v", got, list)
			}
			if c.want == r.ID {
				*r = state.Record{Correction: b.Corrections[0]}
			} else {
				s.Insert(&state.Record{Correction: b.Corrections[0], History: []api.Change{{At: issued}}})
			}
			backups, says := otherForm(s, &api.Recovered{Kind: state.RecoveredCorrection, ID: c.want, Revision: 9, At: issued})
			if backups != "" || !strings.Contains(says, c.says) {
				t.Errorf("beside %q, says %q; want %q", backups, says, c.says)
			}
		})
	}
}

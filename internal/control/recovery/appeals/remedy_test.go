package appeals

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/recovery/appeal"
)

func stateWith(r *state.Record) *state.State {
	s := state.New()
	s.Insert(r)
	s.Unended = nil // The record has no history, and is found only by its ID.
	return s
}

func TestTheRemedyFitsHowTheCorrectionSelectsCallers(t *testing.T) {
	type scope = correction.Scope
	const user = "~3f9a0c1d5e7b2468" // the pseudonym of u-1
	// The proxy confirms its user, k-1 is that user's own key, and with k-2 the user is a claim.
	proxied := api.AppealedCall{Model: "sim-large", Org: "acme", User: user}
	own, claimed := proxied, proxied
	own.Key, claimed.Key = "k-1", "k-2"
	two, byName := []string{"U-1", "u-2"}, &scope{Orgs: []string{"acme"}, Users: []string{"u-1"}}
	k := known{listing: func(e listEntry) listing { return listing{off: e.list == "cleared"} }, pseudonym: func(name string) string { return map[string]string{"u-1": user}[name] }}
	for _, c := range []struct {
		want   string // "": nothing is left to do
		scope  scope
		except *scope
		call   api.AppealedCall
		level  string
	}{
		{want: "corrections except c-1 org=acme", scope: scope{Orgs: []string{"acme", "globex"}}, call: own},
		{want: "corrections except c-1 key=k-1", scope: scope{Countries: []string{"IT"}}, call: own},
		{want: "corrections except c-1 key=k-1", scope: scope{Users: two}, call: own},
		{want: "corrections except c-1 org=acme user=U-1", scope: scope{Users: two}, call: proxied},
		{want: "callers unmask '" + user + "'", scope: scope{Users: []string{user, "u-2"}}, call: proxied},
		{want: "lift c-1", scope: scope{Users: []string{"U-1", user}}, call: claimed},
		{want: "corrections except c-1 'user=" + user + "' --from-scope", scope: scope{Users: two, Sessions: []string{"s-1"}}, call: claimed},
		{want: "corrections except c-1 'user=" + user + "' --from-scope", scope: scope{Users: two}, call: claimed},
		{want: "corrections except c-1 'user=" + user + "' --from-scope", scope: scope{Users: two}, except: byName, call: claimed},
		{want: "corrections except c-1 key=k-1", scope: scope{All: true}, except: &scope{Orgs: []string{"acme"}, Models: []string{"sim-small"}}, call: own},
		{want: "lift c-1", scope: scope{Orgs: []string{"acme"}}, call: own},
		{want: "lift c-1", scope: scope{Keys: []string{"k-1"}}, call: own},
		{want: "lift c-1", scope: scope{Users: []string{"u-1"}}, call: own},
		{want: "lift c-1", scope: scope{Models: []string{"sim-large"}}, call: own, level: "L4"},
		{want: "lift c-1", scope: scope{All: true}, call: api.AppealedCall{Model: "sim-large"}},
		{want: "callers lists remove users '" + user + "' --stay-off", scope: scope{Lists: []string{"users", "cleared"}}, call: claimed},
		{want: "callers lists remove keys k-2 --stay-off", scope: scope{Lists: []string{"keys"}}, call: claimed},
		{want: "corrections except c-1 key=k-1", scope: scope{Lists: []string{"cleared", "ips"}}, call: own},
		{want: "lift c-1", scope: scope{Lists: []string{"one"}}, call: claimed},
		{scope: scope{Lists: []string{"cleared"}}, call: claimed},
		{scope: scope{All: true}, except: &scope{Orgs: []string{"globex", "acme"}}, call: own},
		{scope: scope{All: true}, except: byName, call: proxied},
	} {
		r := &state.Record{ID: "c-1", Kind: correction.Access, Params: correction.Params{Mode: "block"}, Scope: c.scope, Except: c.except}
		if c.level != "" {
			r.Kind, r.Params = correction.Stop, correction.Params{Level: c.level}
		}
		s := stateWith(r)
		s.Keys["k-1"], s.Keys["k-2"] = &state.KeyRecord{User: "u-1"}, &state.KeyRecord{}
		for name, dimension := range map[string]string{"users": "users", "cleared": "users", "keys": "keys", "ips": "ips"} {
			s.Lists[name] = &state.ListRecord{Dimension: dimension, Entries: 9}
		}
		s.Lists["one"] = &state.ListRecord{Dimension: "users", Entries: 1}
		a := &appeal.Appeal{Found: &appeal.LookedUp{Call: &c.call, Corrections: []string{"c-1"}}, Decision: &appeal.Decided{Outcome: appeal.Overturned}}
		var got []string
		for _, x := range remedies(s, a, time.Now(), k) {
			command, _, _ := strings.Cut(strings.TrimPrefix(x.Command, "andon "), " --reason")
			got = append(got, command)
			if x.Except != nil && slices.ContainsFunc(x.Except.Users, correction.IsPseudonym) {
				t.Errorf("%s: an exception for a pseudonym, which is refused", &c.scope)
			}
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: %q, want %q", &c.scope, got, c.want)
		}
		if a.Decision.Outcome = appeal.Upheld; remedies(s, a, time.Now(), k) != nil {
			t.Errorf("%s: a remedy for an upheld restriction", &c.scope)
		}
	}
}

func TestAnAppealCountsForTheDetectorAndTheTriggerOfItsCorrection(t *testing.T) {
	r := &state.Record{CreatedBy: "trigger:abuse", ID: "c-1", Params: correction.Params{Filter: &correction.Filter{Detector: "toxicity"}}}
	if got := fmt.Sprint(origins(stateWith(r), []string{"c-1", "c-1"})); got != "[{detector toxicity} {trigger abuse}]" {
		t.Error(got)
	}
}

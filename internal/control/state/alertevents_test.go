package state

import (
	"testing"

	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/custody"
	"andon/internal/lib/words/wordstest"
	"andon/ledger"
)

// TestWhatAlertsAreAbout uses entries that other packages write.
func TestWhatAlertsAreAbout(t *testing.T) {
	t.Parallel()
	s := New()
	s.Operators["op-1"] = &Operator{ID: "op-1", Name: "ann"}
	stop := func(id, level, mode string) correction.Correction {
		return correction.Correction{ID: id, Kind: correction.Stop, Params: correction.Params{Level: level}, Mode: correction.Mode(mode), Scope: correction.Scope{All: true}}
	}
	for name, tc := range map[string]struct {
		kind, actor string
		body        any
		want        string
	}{
		"emergency":      {entry.TypeAdopted, System, entry.AdoptedBody{ID: "e", By: "bea", Corrections: []correction.Correction{stop("c-1", "L2", ""), stop("c-2", "L4", ""), stop("c-3", "L3", "")}}, "pull ...emergency order by bea...hard stop: All models stopped (L4) (c-2) and 1 more. c-2"},
		"a mild one":     {entry.TypeAdopted, System, entry.AdoptedBody{ID: "e", By: "bea", Corrections: []correction.Correction{stop("c-1", "L2", "")}}, ""},
		"restored":       {entry.TypeRestored, "op-1", entry.RestoredBody{Reinstate: []correction.Correction{stop("c-1", "L3", "")}}, "pull ...ann reverted...: All models stopped (c-1). c-1"},
		"raised":         {custody.TypeRaised, "op-1", entry.ChangedBody{ID: "c-1", Level: "L6"}, "pull ...c-1 was raised...L6 by ann. c-1"},
		"lapsed":         {entry.TypeLifted, System, entry.ChangedBody{ID: "c-1", Reason: "not ratified in time: 0 of 1, by rule r"}, "overdue ...c-1 was lifted automatically...not ratified in time: 0 of 1, by rule r. c-1"},
		"lifted":         {entry.TypeLifted, "op-1", entry.ChangedBody{ID: "c-1", Reason: "not ratified in time, says ann"}, ""},
		"overdue":        {entry.TypeOverdue, System, entry.OverdueBody{ID: "c-1"}, "overdue ...c-1...not confirmed...stays active. c-1"},
		"glass":          {entry.TypeGlass, "op-1", entry.BreakGlassBody{Do: "lift", Subject: "c-1", Says: "lift c-1 (block of org acme) and c-2 (block of org globex)"}, "glass ...ann used break-glass...lift c-1, c-2. "},
		"split view":     {entry.TypeWitnessAlarmed, System, entry.AlarmedBody{Gateway: "gw-1", Detail: "another root", Shown: ""}, "split_view ...gw-1...contradicts...: another root. "},
		"token":          {entry.TypeAPIRevoked, "op-1", entry.APIRevokedBody{ID: "t-1", Reason: "lost"}, "revoked API token t-1 was revoked by ann. "},
		"credential":     {entry.TypeCredRevoked, "op-1", entry.CredRevokedBody{ID: "cr-1", Gateway: "gw-1", Reason: "stolen"}, "revoked Credential cr-1 of gateway gw-1 was revoked by ann. "},
		"signing key":    {entry.TypeKeyRevoked, "op-1", entry.DistrustedBody{Key: "ok-1", Reason: "stolen"}, "revoked Signing key ok-1 was revoked by ann. "},
		"gateways":       {entry.TypeGatewayAlarmed, System, entry.GatewayBody{About: entry.TroubleRefused, Gateways: []string{"a", "b", "c", "d", "e"}, Detail: "no"}, "gateway ...a, b, c and 2 more rejected a policy update. "},
		"damaged":        {entry.TypeCreated, "op-1", map[string]string{"x": "y"}, ""},
		"nothing of all": {entry.TypeJoined, System, entry.PointBody{Name: "gw-1"}, ""},
	} {
		a := alertOf(s, ledger.Entry{Type: tc.kind, Actor: tc.actor, Body: encodeBody(t, tc.body)})
		if got := a.Event + " " + a.Text + " " + a.Correction; !wordstest.Match(got, tc.want) && !(tc.want == "" && a.Event == "") {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// alertOf returns the alert for an entry; without an event if the entry causes none.
func alertOf(s *State, e ledger.Entry) Alert {
	for _, a := range s.Alerts(e) {
		if !a.Over {
			return a
		}
	}
	return Alert{}
}

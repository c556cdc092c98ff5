package control

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/platform/operators"
	"andon/internal/control/records/retention"
	"andon/internal/domain/monitoring/alertevent"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// enrol replaces the token that an operator was created with by a new one.
func (w *world) enrol(token string) string {
	w.t.Helper()
	var op api.NamedOperator
	w.ok(201, "POST", "/enrol", "", &op, "Authorization", "Bearer "+token)
	return op.Token
}

// The administrator who creates an operator has seen the first token. Approvals do not
// count until it was replaced, and after that nothing that the administrator may have kept
// gives access.
func TestEnrolment(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tokens := w.rules(house, nil)
		w.create(stopLarge)
		id := w.asked(tokens["com"], "/corrections/c-1/lift", `{"reason":"over"}`).ID
		var op api.NamedOperator
		made := api.NamedOperator{}
		w.joinsFirst("puppet", "approver", &op)
		first := op.Token
		if op.Enrolled {
			t.Error("it counts as enrolled")
		}
		w.create(strings.Replace(stopLarge, "sim-large", "sim-small", 1))
		second := w.asked(tokens["com"], "/corrections/c-2/lift", `{"reason":"over"}`).ID
		p := w.fails("not_enrolled", first, "POST", "/approvals/"+second+"/approve", `{"reason":"fine"}`)
		if !strings.Contains(p.Hint, "andon operators enroll") {
			t.Error(p.Hint)
		}
		w.fails("not_enrolled", first, "POST", "/approvals/"+id+"/decline", `{"reason":"no"}`)
		if a := w.act(second); slices.Contains(a.CanAnswer, "puppet") || !slices.Equal(a.ToEnrol, []string{"puppet"}) {
			t.Errorf("%v %v", a.CanAnswer, a.ToEnrol)
		}
		w.fails("not_enrolled", first, "POST", "/corrections/c-1/ratify", `{"reason":"fine"}`)
		w.good(first, "GET", "/points", "", nil) // it may read
		// A password that the administrator set with the first token ends with the enrolment,
		// too.
		w.passwd(first, passphrase)
		var s api.Session
		w.good("", "POST", "/session", login("puppet", passphrase), &s)
		var tok api.Token
		w.good(first, "POST", "/tokens", `{"name":"spare","roles":["approver"],"scopes":["approval.give"],"expires_in":"1d"}`, &tok)
		w.fails("not_enrolled", s.Token, "POST", "/approvals/"+second+"/approve", `{"reason":"fine"}`)
		w.fails("not_enrolled", tok.Token, "POST", "/approvals/"+second+"/approve", `{"reason":"fine"}`)
		w.fails("forbidden", tok.Token, "POST", "/enrol", "")
		w.good(first, "POST", "/enrol", "", &made)
		if !made.Enrolled || made.Token == first || !strings.HasPrefix(made.Token, operators.TokenPrefix) {
			t.Errorf("%+v", made)
		}
		for _, dead := range []string{first, s.Token, tok.Token} {
			w.fails("unauthenticated", dead, "GET", "/points", "")
		}
		w.fails("login_failed", "", "POST", "/session", login("puppet", passphrase))
		w.fails("enrolled", made.Token, "POST", "/enrol", "")
		w.restart()
		w.fails("unauthenticated", first, "GET", "/points", "")
		w.good(made.Token, "POST", "/approvals/"+second+"/approve", `{"reason":"fine"}`, nil)
		w.good(w.token, "POST", "/operators", `{"name":"other","role":"viewer"}`, nil)
	})
}

// joinsFirst creates an operator without approvals, who has not enrolled yet.
func (w *world) joinsFirst(name, role string, out *api.NamedOperator) {
	w.t.Helper()
	w.ok(201, "POST", "/operators", `{"name":"`+name+`","role":"`+role+`"}`, out)
}

// Approvals show and report if the operator who asked for the act has created the approver
// recently.
func TestPuppetsAreShown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.stop()
		w.clock = &clock{now: time.Now()}
		w.start()
		tokens := w.rules([]authority.Rule{
			{Name: "stop", Acts: []authority.Act{authority.Tighten}, Roles: []authority.Role{authority.Administrator}, Approvals: 1, Approvers: []authority.Role{authority.Approver}, Within: anHour},
			{Name: "back", Acts: []authority.Act{authority.Loosen}, Roles: []authority.Role{authority.Administrator}, Approvals: 2, Approvers: []authority.Role{authority.Approver}, Within: anHour},
			{Name: "people", Acts: []authority.Act{authority.Staff}, Roles: []authority.Role{authority.Administrator}},
		}, nil)
		w.clock.advance(8 * 24 * time.Hour) // by now ap1 to ap3 were not created recently
		puppet := w.member("puppet", "approver")
		w.clock.advance(3 * time.Minute)
		w.create(stopLarge)
		w.good(puppet, "POST", "/corrections/c-1/ratify", `{"reason":"sure"}`, nil)
		if v := w.get("c-1"); len(v.Ratification.Notes) != 1 || v.Ratification.Notes[0] != "puppet: made by ann 3 minutes before" {
			t.Errorf("%+v", v.Ratification)
		}
		id := w.asked(w.token, "/corrections/c-1/lift", `{"reason":"over"}`).ID
		w.good(tokens["ap1"], "POST", "/approvals/"+id+"/approve", `{"reason":"fine"}`, nil)
		w.good(puppet, "POST", "/approvals/"+id+"/approve", `{"reason":"fine"}`, nil)
		v := w.act(id)
		if v.State != retention.ActCarried || v.Answers[0].Note != "" || v.Answers[1].Note != "made by ann 3 minutes before" {
			t.Errorf("%+v", v.Answers)
		}
		said := w.alarmsAbout("c-1", "a-1")
		if len(said) != 2 || !strings.HasPrefix(said[0], "Correction c-1 was confirmed by puppet (account created by ann 3 minutes earlier).") || !strings.HasPrefix(said[1], "Approval request a-1 by ann was approved by puppet (account created by ann 3 minutes earlier).") {
			t.Errorf("%q", said)
		}
	})
}

// An operator who has not enrolled may be the administrator who created the account: acts
// that loosen restrictions, also with break glass, are refused, because the administrator
// could approve them.
func TestWhoHasNotEnrolledAsksForNothingThatLoosens(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		w.rules([]authority.Rule{
			{Name: "back", Acts: []authority.Act{authority.Loosen}, Roles: []authority.Role{authority.Commander}, Approvals: 1, Approvers: []authority.Role{authority.Administrator}, Within: anHour},
		}, nil)
		w.create(stopLarge)
		var op api.NamedOperator
		w.joinsFirst("puppet", "commander", &op)
		w.fails("not_enrolled", op.Token, "POST", "/corrections/c-1/lift", `{"reason":"over"}`)
		w.prove(op.Token)
		w.fails("not_enrolled", op.Token, "POST", "/corrections/c-1/lift?break_glass=true", `{"reason":"over"}`)
		w.good(op.Token, "POST", "/corrections", strings.Replace(stopLarge, "sim-large", "sim-small", 1), nil) // tightening never has to wait
	})
}

// Approvals also show if the approver has created the account that asked recently: both may
// be the same person.
func TestWhoMadeTheOneThatAsksIsShown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newWorld(t, nil)
		tokens := w.rules([]authority.Rule{
			{Name: "stop", Acts: []authority.Act{authority.Tighten}, Roles: []authority.Role{authority.Commander}, Approvals: 1, Approvers: []authority.Role{authority.Administrator}, Within: anHour},
			{Name: "back", Acts: []authority.Act{authority.Loosen}, Roles: []authority.Role{authority.Commander}, Approvals: 1, Approvers: []authority.Role{authority.Administrator}, Within: anHour},
		}, nil)
		w.good(tokens["com"], "POST", "/corrections", stopLarge, nil)
		w.good(w.token, "POST", "/corrections/c-1/ratify", `{"reason":"sure"}`, nil)
		if v := w.get("c-1"); len(v.Ratification.Notes) != 1 || !strings.HasPrefix(v.Ratification.Notes[0], "ann: let com in: made by ann ") {
			t.Errorf("%+v", v.Ratification)
		}
		id := w.asked(tokens["com"], "/corrections/c-1/lift", `{"reason":"over"}`).ID
		w.good(w.token, "POST", "/approvals/"+id+"/approve", `{"reason":"fine"}`, nil)
		if v := w.act(id); v.State != retention.ActCarried || !strings.HasPrefix(v.Answers[0].Note, "let com in: made by ann ") {
			t.Errorf("%+v", v.Answers)
		}
		said := w.alarmsAbout("c-1", "a-1")
		if len(said) != 2 || !strings.HasPrefix(said[0], "Correction c-1 was confirmed by ann (let com in: account created by ann ") || !strings.HasPrefix(said[1], "Approval request a-1 by com was approved by ann (let com in: account created by ann ") {
			t.Errorf("%q", said)
		}
	})
}

// alarmsAbout returns the texts of the alarms that begin with one of the ids. Background work
// raises others at times of its own, for example after a test has moved the clock.
func (w *world) alarmsAbout(ids ...string) (said []string) {
	must(w.t, w.log.Read(w.t.Context(), 0, w.state.Size, func(e ledger.Entry) error {
		a := alertOf(w.state, e)
		if a.Event == alertevent.Alarm && slices.ContainsFunc(strings.Fields(a.Text), func(word string) bool { return slices.Contains(ids, word) }) {
			said = append(said, a.Text)
		}
		return nil
	}))
	return said
}

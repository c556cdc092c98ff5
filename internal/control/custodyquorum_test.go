package control

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/authority"
	"andon/correction"
	"andon/internal/control/execution/sealing"
	"andon/internal/control/state"
	"andon/internal/domain/execution/custody"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// forGood returns a rule for steps that cannot be undone.
func forGood(approvals int, within time.Duration, then string, kinds ...string) authority.Rule {
	return authority.Rule{Name: "for-good", Acts: []authority.Act{authority.Irreversible}, Kinds: kinds, Roles: []authority.Role{authority.Commander}, Approvals: approvals,
		Approvers: []authority.Role{authority.Approver, authority.Commander}, Within: correction.Duration(within), Then: then}
}

// board gives the plan enough people to approve.
func board(p *plan.Plan) {
	p.Teams = append(p.Teams, plan.Team{Name: "more", Members: []string{"ap1", "ap2", "ap3"}, Roles: []authority.Role{authority.Approver}})
}

// sealable opens case-1 and accounts for its one copy, so that only approvals are missing.
func (w *world) sealable(tokens map[string]string) {
	w.t.Helper()
	for _, who := range []string{"com", "co2", "ap1", "ap2", "ap3"} {
		w.prove(tokens[who])
	}
	for _, s := range [][2]string{
		{"", `{"level":"L6","models":["sim-large"],"reason":"theft","legal_basis":"court order 7","cooling_off":"1h"}`},
		{"/case-1/copies", `{"kind":"weights","location":"bucket-1","holder":"acme","digest":"` + digestA + `"}`},
		{"/case-1/inventory", `{"statement":"all","none":["checkpoint","replica","backup","partner"]}`},
		{"/case-1/transfers", fmt.Sprintf(`{"copy":"m-1","to":%q,"holder":"vault","location":"safe 3","seal":"seal 17"}`, w.operatorID("co2"))},
	} {
		if p, _ := w.as(tokens["com"], "POST", "/custody"+s[0], s[1]); p != nil {
			w.t.Fatal(s[0], p)
		}
	}
	if p, _ := w.as(tokens["co2"], "POST", "/custody/case-1/transfers/t-1/accept", `{"digest":"`+digestA+`"}`); p != nil {
		w.t.Fatal(p)
	}
}

// A rule that requires three approvals is enforced for sealing and for destroying, also
// after a restart.
func TestAPlansQuorumCountsInCustody(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tokens := w.rules([]authority.Rule{forGood(3, 7*24*time.Hour, authority.Lapse)}, board)
		w.sealable(tokens)
		do := func(who, path, body, lacks string) custody.CaseView {
			t.Helper()
			p, v := w.as(tokens[who], "POST", "/custody/case-1/"+path, body)
			if text := fmt.Sprint(p); (p == nil) != (lacks == "") || p != nil && !strings.Contains(text, lacks) {
				t.Fatalf("%s %s: %+v, want %q", who, path, p, lacks)
			}
			return v
		}
		for _, action := range []string{"seal", "destroy"} {
			body := fmt.Sprintf(`{"action":%q,"reason":"r"}`, action)
			if action == "destroy" {
				do("com", "propose", body, "")
				do("com", "legal-hold", `{"clear":true,"checked_by":"counsel","reference":"memo 2"}`, "")
			}
			carry := func(lacks string) {
				t.Helper()
				if action == "seal" {
					do("com", "seal", `{"reason":"r"}`, lacks)
				} else {
					do("com", "copies/m-1/destroy", `{"method":"shredded"}`, lacks)
				}
			}
			do("ap1", "approve", body, "")
			v := do("ap2", "approve", body, "")
			if v.Motion.Quorum != 3 || !v.Agreed.IsZero() || !v.Motion.Until.Equal(v.Motion.At.Add(7*24*time.Hour)) {
				t.Errorf("%s: %+v, agreed %v", action, v.Motion, v.Agreed)
			}
			carry("2 of 3 approvals")
			w.restart()
			carry("2 of 3 approvals")
			do("ap3", "approve", body, "")
			w.clock.advance(2 * time.Hour) // the cooling-off period
			carry("")
		}
	})
}

// The rule for destroying also applies to a case that was opened for sealing.
func TestDestroyingTakesTheRuleOfL6(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tokens := w.rules([]authority.Rule{forGood(2, time.Hour, authority.Lapse), forGood(3, time.Hour, authority.Lapse, "L6")}, func(p *plan.Plan) { board(p); p.Authority[1].Name = "destroying" })
		w.c.View(func(s *state.State) {
			k := &custody.Case{CaseSpec: custody.CaseSpec{Level: "L5"}}
			now := w.clock.Now()
			if seal, destroy := sealing.TakesMotion(s, k.LevelOf(custody.ActionSeal), now), sealing.TakesMotion(s, k.LevelOf(custody.ActionDestroy), now); seal.Approvals != 2 || destroy.Approvals != 3 {
				t.Errorf("%+v %+v", seal, destroy)
			}
			_ = tokens
		})
	})
}

// Approvals after the rule's time limit do not count if the rule says that the proposal
// lapses. Otherwise the proposal stays open, with an alarm.
func TestTheTimeToAgreeInCustody(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, then := range []string{authority.Lapse, authority.Stay} {
			w := clocked(t)
			tokens := w.rules([]authority.Rule{forGood(2, time.Hour, then)}, nil)
			w.sealable(tokens)
			body := `{"action":"seal","reason":"r"}`
			if p, _ := w.as(tokens["ap1"], "POST", "/custody/case-1/approve", body); p != nil {
				t.Fatal(p)
			}
			w.clock.advance(90 * time.Minute)
			for _, who := range []string{"com", "ap2"} { // sessions and proofs may have expired
				w.prove(tokens[who])
			}
			p, _ := w.as(tokens["ap2"], "POST", "/custody/case-1/approve", body)
			if then == authority.Stay {
				if p != nil {
					t.Error(p)
				}
				continue
			}
			if p == nil || !strings.Contains(fmt.Sprint(p), "custody propose case-1 seal") {
				t.Errorf("%+v", p)
			}
			if p, v := w.as(tokens["com"], "POST", "/custody/case-1/propose", body); p != nil || len(v.Motion.Approvals) != 0 {
				t.Errorf("%+v %+v", p, v.Motion)
			}
			if p, _ := w.as(tokens["ap2"], "POST", "/custody/case-1/approve", body); p != nil {
				t.Error(p)
			}
		}
	})
}

package control

import (
	"strings"
	"testing"
	"time"

	"andon/authority"
	"andon/internal/lib/testx/bubble"
)

// liftRules let a commander lift a correction with one approval. then says what happens after an hour without one.
func liftRules(then string) []authority.Rule {
	return []authority.Rule{{
		Name:      "loosen",
		Acts:      []authority.Act{authority.Loosen},
		Roles:     []authority.Role{authority.Commander},
		Approvals: 1,
		Approvers: []authority.Role{authority.Approver},
		Within:    anHour,
		Then:      then,
	}}
}

func TestApproval_OfADeletedRequesterLiftsNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tokens := w.rules(liftRules(authority.Lapse), nil)
		w.create(stopLarge)
		request := w.asked(tokens["com"], "/corrections/c-1/lift", `{"reason":"fixed"}`)
		w.ok(200, "DELETE", "/operators/"+request.AskedBy+"?reason=left", "", nil)

		// A background job may have closed the request already.
		_, problem, _ := w.by(tokens["ap1"], "POST", "/approvals/"+request.ID+"/approve", `{"reason":"looked"}`)
		if problem != nil && problem.Code != "approval_closed" {
			t.Fatalf("the approval failed for another reason: %+v", problem)
		}
		if got := w.act(request.ID); got.State != "failed" || !strings.Contains(got.Why, "no longer an operator") {
			t.Errorf("the request has not failed: %s", jsonText(got))
		}
		if got := w.get("c-1").State; got != "active" {
			t.Errorf("the stop is %s, want active", got)
		}
	})
}

func TestApproval_OfADeletedRequesterEndsByItself(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tokens := w.rules(liftRules(authority.Lapse), nil)
		w.create(stopLarge)
		request := w.asked(tokens["com"], "/corrections/c-1/lift", `{"reason":"fixed"}`)
		w.ok(200, "DELETE", "/operators/"+request.AskedBy+"?reason=left", "", nil)

		w.clerk(t, func() bool { return w.act(request.ID).State == "failed" })
	})
}

func TestApproval_StaysOpenAfterItsDeadline(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := clocked(t)
		tokens := w.rules(liftRules(authority.Stay), nil)
		w.create(stopLarge)
		request := w.asked(tokens["com"], "/corrections/c-1/lift", `{"reason":"fixed"}`)

		w.clock.advance(time.Hour + time.Second)
		w.clerk(t, func() bool {
			got := w.act(request.ID)
			return got.Overdue || got.State != "open"
		})
		if got := w.act(request.ID); got.State != "open" {
			t.Fatalf("the request has ended: %s", jsonText(got))
		}
		w.clerk(t, func() bool { return strings.Contains(w.logs.String(), "ALARM: Approval request "+request.ID) })

		w.prove(tokens["ap1"])
		w.approve(tokens["ap1"], request.ID)
		if got := w.get("c-1").State; got != "lifted" {
			t.Errorf("after a late approval, the stop is %s, want lifted", got)
		}
	})
}

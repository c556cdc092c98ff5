package state

import (
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/custody"
)

// TestWhoseApprovalCounts checks each kind of request. All requests were made at noon by ann
// and need an approver; gil has approved already.
func TestWhoseApprovalCounts(t *testing.T) {
	at := func(hour int) time.Time { return time.Date(2026, 1, 1, hour, 0, 0, 0, time.UTC) }
	s := New()
	add := func(id string, made int, roles ...authority.Role) *Operator {
		op := &Operator{ID: id, Created: at(made), Roles: authority.SetOf(roles...)}
		op.Tenures = op.Tenures.Begin(op.Roles, op.Created)
		s.Operators[id] = op
		return op
	}
	add("ann", 1, authority.Approver)
	add("bob", 1, authority.Approver)
	add("cat", 13, authority.Approver)
	add("dan", 1, authority.Viewer)
	eve := add("eve", 1, authority.Viewer)
	eve.Roles = authority.SetOf(authority.Approver)
	eve.Tenures = eve.Tenures.Begin(eve.Roles, at(13))
	add("fay", 1, authority.Approver).Removed = at(13)
	add("gil", 1, authority.Approver)

	noon, approvers := at(12), []authority.Role{authority.Approver}
	act := &PendingAct{By: "ann", At: noon}
	approval := act.Consent(authority.Answer{Approvals: 2, Approvers: approvers})
	approval.Give(s.Operators["gil"].Person())
	r := &Record{CreatedBy: "ann", History: []api.Change{{At: noon}}, Ratification: &Ratified{Ratification: entry.Ratification{Approvals: 2, Approvers: approvers}, By: []string{"gil"}}}
	later := &Record{CreatedBy: "bob", History: []api.Change{{At: at(2)}}, Ratification: &Ratified{Ratification: r.Ratification.Ratification, By: r.Ratification.By, asker: "ann", asked: noon}}
	review := ReviewBy(s, &api.Review{By: "ann", At: noon})
	motion := &custody.Motion{By: "ann", At: noon, Quorum: 2}

	for _, x := range []struct {
		who                                    string
		approval, ratification, raised, review authority.Refusal
		custody                                bool // roles are checked when the command is given
	}{
		{"ann", authority.Asked, authority.Asked, authority.Asked, authority.Asked, false},
		{"bob", "", "", authority.Asked, "", true},
		{"cat", authority.CameLater, authority.CameLater, authority.CameLater, authority.CameLater, true},
		{"dan", authority.NoRole, authority.NoRole, authority.NoRole, "", true},
		{"eve", authority.RoleIsLate, authority.RoleIsLate, authority.RoleIsLate, "", true},
		{"fay", authority.NotActive, authority.NotActive, authority.NotActive, authority.NotActive, false},
		{"gil", authority.Twice, authority.Twice, authority.Twice, "", true},
		{"eva", authority.NotActive, authority.NotActive, authority.NotActive, authority.NotActive, false},
	} {
		p := s.Operators[x.who].Person()
		for kind, c := range map[string]struct {
			ask  *authority.Consent
			want authority.Refusal
		}{"approval": {approval, x.approval}, "ratification": {r.Consent(), x.ratification}, "ratification of a change": {later.Consent(), x.raised}, "review": {review, x.review}} {
			if got := c.ask.WhyNot(p); got != c.want {
				t.Errorf("%s by %s: %q, want %q", kind, x.who, got, c.want)
			}
		}
		motion.Approvals = []custody.Approval{{By: x.who}, {By: x.who}} // the second approval never counts
		if got := len(motion.Counted(s)); got != map[bool]int{true: 1}[x.custody] {
			t.Errorf("custody step, approved by %s: %d approvals count", x.who, got)
		}
	}

	if approval.Met() || approval.Give(s.Operators["ann"].Person()) || !approval.Give(s.Operators["bob"].Person()) || !approval.Met() {
		t.Error("two approvals are needed, and those of gil and bob are two")
	}
}

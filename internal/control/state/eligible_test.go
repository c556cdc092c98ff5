package state

import (
	"testing"

	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/domain/execution/notice"
)

func TestEligible_ChecksTheCallersToken(t *testing.T) {
	t.Parallel()
	s := New()
	account := addApprover(s, "bea")
	withToken := func(kind, creator string, role authority.Role, scope string) *Operator {
		caller := *account
		caller.Roles = authority.SetOf(role)
		caller.Via = &Caller{Cred: Credential{Kind: kind, By: creator, Scopes: []string{scope}}}
		return &caller
	}
	request := FutureSignoff(authority.Loosen, []authority.Role{authority.Approver}, "ann")
	for _, tc := range []struct {
		name   string
		caller *Operator
		want   authority.Refusal
	}{
		{"session", withToken(entry.KindSession, "", authority.Approver, ""), ""},
		{"own API token", withToken(entry.KindAPI, "bea", authority.Approver, "approval.give"), ""},
		{"API token without the role", withToken(entry.KindAPI, "bea", authority.Viewer, "approval.give"), authority.NoRole},
		{"API token without the scope", withToken(entry.KindAPI, "bea", authority.Approver, "plan.read"), NotPermitted},
		{"API token from someone else", withToken(entry.KindAPI, "ann", authority.Approver, "approval.give"), ForeignToken},
	} {
		_, whyNot := s.Eligible(request)
		if got := whyNot(tc.caller); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestFutureSignoff_RestrictionsAreConfirmedAndTheRestIsApproved(t *testing.T) {
	t.Parallel()
	for act, want := range map[authority.Act]string{
		authority.Tighten:  "correction.ratify",
		authority.Instruct: "correction.ratify",
		authority.Loosen:   "approval.give",
	} {
		if got := FutureSignoff(act, nil).Action; got != want {
			t.Errorf("%s: got %s, want %s", act, got, want)
		}
	}
}

func TestReleaseOf_NeedsEnrollmentOnlyForTwoPeople(t *testing.T) {
	t.Parallel()
	s := New()
	caller := addApprover(s, "bea")
	caller.Roles = authority.All
	caller.First = true
	for needed, want := range map[int]authority.Refusal{1: "", 2: NotEnrolled} {
		var n notice.Notice
		n.Needs = needed
		_, whyNot := s.Eligible(ReleaseOf(&n))
		if got := whyNot(caller); got != want {
			t.Errorf("%d needed: got %q, want %q", needed, got, want)
		}
	}
}

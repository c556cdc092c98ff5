package thread

import (
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/notice"
)

func TestSentences_ForEachKindOfCorrection(t *testing.T) {
	t.Parallel()
	type params = correction.Params
	type scope = correction.Scope
	acme, large := []string{"acme"}, []string{"large"}
	fiveUsers := scope{Orgs: acme, Users: []string{"u-1", "u-2", "u-3", "u-4", "u-5"}}
	block, stop := params{Mode: "block"}, params{Level: "L3"}
	const over = "This restriction no longer applies."
	for _, c := range []struct {
		correction    correction.Correction
		active, ended string
	}{
		{correction.Correction{Kind: correction.Access, Params: block, Scope: fiveUsers},
			"We have blocked 5 of your users. Your other users can still use the service.", "Those 5 users have access again."},
		{correction.Correction{Kind: correction.Access, Params: block, Scope: scope{Orgs: acme, Users: []string{"u-1"}}},
			"We have blocked one of your users. Your other users can still use the service.", "That user has access again."},
		{correction.Correction{Kind: correction.Access, Params: block, Scope: scope{Users: fiveUsers.Users}}, // They can belong to several customers.
			"We have blocked some of your users. Your other users can still use the service.", "Those users have access again."},
		{correction.Correction{Kind: correction.Access, Params: block, Scope: scope{Orgs: acme}},
			"We have blocked your organization.", "You have access again."},
		{correction.Correction{Kind: correction.Access, Params: block, Scope: scope{Models: large, When: "size(tools) > 3"}},
			"We have blocked some of your requests to large.", over},
		{correction.Correction{Kind: correction.Access, Params: params{Mode: "allow_only"}, Scope: scope{Models: large, Orgs: []string{"globex"}}},
			"We have limited access to large to selected callers.", over},
		{correction.Correction{Kind: correction.Stop, Params: stop, Scope: scope{Models: large}},
			"We have stopped large.", "You have access again."},
		{correction.Correction{Kind: correction.Stop, Params: params{Level: "L2"}, Scope: scope{Models: large}},
			"We have stopped new requests to large. Requests that were already running can finish.", "You have access again."},
		{correction.Correction{Kind: correction.Stop, Params: stop, Scope: scope{Orgs: acme, Sessions: []string{"s-1"}}},
			"We have stopped one of your agent sessions. Your other traffic continues.", "That agent session has access again."},
		{correction.Correction{Kind: correction.Stop, Params: params{Level: "L2"}, Scope: scope{Orgs: acme, Sessions: []string{"s-1"}}},
			"We have stopped new requests for one of your agent sessions. Requests that were already running can finish.", "That agent session has access again."},
		{correction.Correction{Kind: correction.Rate, Scope: scope{Models: large},
			Params: params{Metric: "requests", Limit: new(int64(10)), Window: correction.Window(time.Minute), Per: "user"}},
			"We have set a limit of 10 requests per minute per user on large.", over},
		{correction.Correction{Kind: correction.Rate, Scope: scope{Orgs: acme},
			Params: params{Metric: "spend", Amount: "40", Window: correction.Window(24 * time.Hour), Per: "org"}},
			"We have set a limit of $40 per day for your organization.", over},
		{correction.Correction{Kind: correction.Capability, Params: params{Disable: []string{"tool:bash", "image_input"}}, Scope: scope{Models: large}},
			"We have turned off the tool bash and image input on large.", over},
		{correction.Correction{Kind: correction.Capability, Params: params{Clamp: map[string]float64{"output_tokens": 200}}, Scope: scope{Models: large}},
			"We have set the limit on output tokens to 200 on large.", over},
		{correction.Correction{Kind: correction.Capability, Params: params{Pin: "large-0"}, Scope: scope{Models: large}},
			"We have switched large to version large-0.", over},
		{correction.Correction{Kind: correction.Capability, Scope: fiveUsers,
			Params: params{Filter: &correction.Filter{Direction: "input", Patterns: []string{"needle"}, Action: "block"}}},
			"We have started filtering prompts for 5 of your users. A request that matches the filter is refused.", over},
		{correction.Correction{Kind: correction.Use, Params: params{UseCase: "medical/drug_dosing"}, Scope: scope{Models: large}},
			`We have prohibited the use case "medical: drug dosing" on large.`, over},
	} {
		x := item{of: []*Restriction{{Correction: c.correction}}}
		if got := describeActiveItem(notice.Customers, x, x.of); got != c.active {
			t.Errorf("got  %s\nwant %s", got, c.active)
		}
		if got := describeEndedItem(notice.Customers, x, nil); !strings.HasPrefix(got, "We had ") || !strings.HasSuffix(got, ". "+c.ended) {
			t.Errorf("got %q, want it to end with %q", got, c.ended)
		}
		if got := describeActiveItem(notice.Public, x, x.of); strings.Contains(strings.ToLower(got), "your") || strings.Contains(got, "5") {
			t.Errorf("the public reads %q", got)
		}
	}
}

func blockUsersOfAcme(s *story) *Restriction {
	r := s.stop("large", "acme")
	r.Kind, r.Params = correction.Access, correction.Params{Mode: "block"}
	r.Scope.Models, r.Scope.Users = nil, []string{"u-1", "u-2", "u-3"}
	return r
}

func TestSentences_PromiseNoAccessThatAStopWithholds(t *testing.T) {
	t.Parallel()
	s := newStory(t)
	block := blockUsersOfAcme(s)
	s.stop("large")
	s.counts(s.texts()["acme-desk"], map[string]int{"We have blocked 3 of your users.": 1, "can still use": 0})
	s.lift(block)
	s.counts(s.texts()["acme-desk"], map[string]int{"We had blocked 3 of your users. This restriction no longer applies.": 1, "access again": 0})
}

func TestSentences_CountTheUsersOfAList(t *testing.T) {
	t.Parallel()
	s := newStory(t)
	block := blockUsersOfAcme(s)
	block.Scope.Users, block.Scope.Lists = nil, []string{"related"}
	block.Listed, block.ListedUsers = []string{"users"}, 4
	s.counts(s.texts()["acme-desk"], map[string]int{"We have blocked 4 of your users.": 1, "related": 0})
}

func TestSentences_CountTheUsersOfAStage(t *testing.T) {
	t.Parallel()
	s := newStory(t)
	block := blockUsersOfAcme(s)
	s.texts()
	block.Returned = []correction.Clause{{Scope: correction.Scope{All: true}, Names: []string{"u-1", "u-2", "of-another-block"}}}
	block.Changed = s.now()
	s.counts(s.texts()["acme-desk"], map[string]int{"It no longer applies to 2 of those users.": 1, "u-1": 0})
}

func TestSentences_DoNotSingleOutADependentSystem(t *testing.T) {
	t.Parallel()
	s := newStory(t)
	whole := s.stop("large")
	part := s.stop("large", "globex")
	part.With = whole.ID
	for _, of := range [][]*Restriction{{part}, {whole, part}} {
		if got := describeActiveItem(notice.Dependants, item{of: of}, of); got != "We have stopped large." {
			t.Errorf("%v: %s", IDs(of), got)
		}
	}
}

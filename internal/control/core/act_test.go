package core_test

import (
	"encoding/json/jsontext"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation"
	"andon/plan"
)

var actTime = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

// newStateWithRules returns a state with a plan, the commanders ann and bea, and the viewer vic.
func newStateWithRules(rules ...authority.Rule) *state.State {
	s := state.New()
	s.Plan.Current = &plan.Plan{Authority: rules}
	for name, role := range map[string]authority.Role{"ann": authority.Commander, "bea": authority.Commander, "vic": authority.Viewer} {
		s.Operators[name] = &state.Operator{ID: name, Name: name, Roles: authority.SetOf(role)}
	}
	return s
}

func newLoosenRule(name string, approvals int, roles ...authority.Role) authority.Rule {
	return authority.Rule{Name: name, Acts: []authority.Act{authority.Loosen}, Approvals: approvals, Roles: roles}
}

func applyDraft(t *testing.T, s *state.State, actor string, at time.Time, draft core.Draft) {
	t.Helper()
	e := draft.Entry()
	e.Seq = s.Size
	e.At = at
	e.Actor = actor
	if _, err := s.Fold(e); err != nil {
		t.Fatal(err)
	}
}

func newBlockByAnn(id string) *state.Record {
	return &state.Record{
		ID: id, Kind: correction.Access,
		CreatedBy: "ann",
		History:   []api.Change{{At: actTime.Add(-time.Minute)}},
	}
}

func problemCode(err error) string {
	if err == nil {
		return ""
	}
	return api.AsProblem(err).Code
}

func TestTakesNow_FollowsAnIncidentThatHasBecomeMoreSevere(t *testing.T) {
	t.Parallel()
	severe := newLoosenRule("severe", 3, authority.Commander)
	severe.Severities = []int{1}
	s := newStateWithRules(newLoosenRule("any", 1, authority.Commander), severe)
	opened := &incident.Opened{Incident: "i-1", Title: "leak", Severity: incident.Sev1}
	applyDraft(t, s, "ann", actTime, core.Draft{Kind: opened.Type(), Body: opened})
	block := newBlockByAnn("c-1")
	block.Incident = "i-1"
	s.Insert(block)

	asked := []authority.Question{{Act: authority.Loosen, Severity: 3}}
	actuator := []authority.Question{{Act: authority.Loosen, Severity: 3, Kind: authority.KindActuator}}
	for _, tc := range []struct {
		name  string
		state string
		body  entry.AskedBody
		want  int
	}{
		{"lift", state.ActOpen, entry.AskedBody{Do: "lift", Subject: "c-1", Questions: asked}, 3},
		{"new limit", state.ActOpen, entry.AskedBody{Do: "replace_limit", Subject: "c-1", Questions: asked}, 3},
		{"exception", state.ActOpen, entry.AskedBody{Do: "except", Subject: "c-1", Questions: asked}, 3},
		{"restoration", state.ActOpen, entry.AskedBody{Do: core.DoesRestoration, Subjects: []string{"c-1"}, Questions: asked}, 3},
		{"eval", state.ActOpen, entry.AskedBody{Do: evaluation.Act, What: core.Body(evaluation.Asked{Except: []string{"c-1"}}), Questions: asked}, 3},
		{"actuator", state.ActOpen, entry.AskedBody{Subjects: []string{"door", "i-1"}, Questions: actuator}, 3},
		{"actuator without an incident", state.ActOpen, entry.AskedBody{Subjects: []string{"door"}, Questions: actuator}, 1},
		{"another command", state.ActOpen, entry.AskedBody{Do: "list", Subjects: []string{"c-1", "i-1"}, Questions: asked}, 1},
		{"request of an earlier release", state.ActOpen, entry.AskedBody{Do: "lift", Subject: "c-1"}, 1},
		{"closed request", state.ActDeclined, entry.AskedBody{Do: "lift", Subject: "c-1", Questions: asked}, 1},
	} {
		tc.body.Takes = core.Ask(s, asked...)
		if got := core.TakesNow(s, &state.PendingAct{AskedBody: tc.body, State: tc.state}).Approvals; got != tc.want {
			t.Errorf("%s: needs %d approvals, want %d", tc.name, got, tc.want)
		}
	}
}

func TestAskMore_WithoutAPlanKeepsTheEarlierApprovals(t *testing.T) {
	t.Parallel()
	if got := core.AskMore(state.New(), authority.Answer{Approvals: 2}, authority.Question{Act: authority.Loosen}); got.Approvals != 2 {
		t.Errorf("got %+v", got)
	}
}

func TestRequire_ExplainsARefusal(t *testing.T) {
	t.Parallel()
	onlyAuditors := newLoosenRule("audit", 0, authority.Auditor)
	onlyAuditors.Kinds = []string{"rate"}
	s := newStateWithRules(newLoosenRule("any", 0, authority.Commander), onlyAuditors)
	caller := *s.Operators["vic"]
	caller.Roles = authority.All // The token has roles that the account has lost.
	for _, tc := range []struct {
		question   authority.Question
		want       string
		breakGlass bool
	}{
		{authority.Question{Act: authority.Tighten, Kind: authority.KindActuator}, "To disable an actuator, ", true},
		{authority.Question{Act: authority.Loosen, Kind: authority.KindActuator}, "To enable an actuator, ", true},
		{authority.Question{Act: authority.Tighten, Kind: "stop", Level: "L3"}, "To apply or tighten a correction (stop L3), ", true},
		{authority.Question{Act: authority.Staff}, "To give an operator a role, you need the role administrator", false},
		{authority.Question{Act: authority.Rekey}, "Your roles: viewer.", false},
		{authority.Question{Act: authority.Loosen, Kind: "rate"}, "No operator is allowed to lift", true},
	} {
		_, err := core.Require(s, &caller, tc.question)
		p := api.AsProblem(err)
		if !strings.Contains(p.Detail, tc.want) || strings.Contains(p.Hint, "--break-glass") != tc.breakGlass {
			t.Errorf("%+v: got %q with the hint %q, want %q", tc.question, p.Detail, p.Hint, tc.want)
		}
	}
}

func TestWithinLimits_CountsOnlyWhatOthersHaveToConfirm(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		change func(*state.Record)
		counts bool
	}{
		{"recent block", func(*state.Record) {}, true},
		{"as old as the period", func(r *state.Record) { r.History[0].At = actTime.Add(-time.Hour) }, false},
		{"expired a moment ago", func(r *state.Record) { r.ExpiresAt = actTime }, false},
		{"by another operator", func(r *state.Record) { r.CreatedBy = "bea" }, false},
		{"another kind", func(r *state.Record) { r.Kind = correction.Rate }, false},
		{"shadow mode", func(r *state.Record) { r.Mode = correction.Shadow }, false},
		{"part of another stop", func(r *state.Record) { r.With = "c-9" }, false},
		{"confirmed", func(r *state.Record) { r.History = append(r.History, api.Change{Action: "ratified", By: "bea"}) }, false},
	} {
		s := newStateWithRules()
		s.Plan.Current.Limits = []authority.Limit{{Name: "blocks", Kinds: []string{"access"}, Count: 1, Per: correction.Duration(time.Hour)}}
		earlier := newBlockByAnn("c-1")
		tc.change(earlier)
		s.Insert(earlier)
		next := newBlockByAnn("c-2").Correction
		if err := core.WithinLimits(s, s.Operators["ann"], &next, actTime); (problemCode(err) == "limit_reached") != tc.counts {
			t.Errorf("%s: got %v", tc.name, err)
		}
		for _, exempt := range []correction.Correction{{Kind: correction.Rate}, {Kind: correction.Access, Mode: correction.Shadow}} {
			if err := core.WithinLimits(s, s.Operators["ann"], &exempt, actTime); err != nil {
				t.Errorf("%s: a correction that the limit does not cover gets %v", tc.name, err)
			}
		}
	}
}

const liftKind = "lift"

// draftLift drafts a lift of c-1. It returns the kinds of the drafts, or the code of the error.
func draftLift(s *state.State, operator string, change func(*core.Wanted)) (outcome string, err error) {
	c := &core.Core{Actions: map[string]core.Action{
		"lift": func(*state.State, *state.Operator, jsontext.Value, time.Time) ([]core.Draft, error) {
			return []core.Draft{{Kind: liftKind}}, nil
		},
	}}
	wanted := core.Wanted{Question: authority.Question{Act: authority.Loosen}, Do: "lift", Subject: "c-1"}
	if change != nil {
		change(&wanted)
	}
	drafts, _, err := c.DraftAct(s, s.Operators[operator], wanted, actTime)
	if err != nil {
		return problemCode(err), err
	}
	var kinds []string
	for _, draft := range drafts {
		kinds = append(kinds, draft.Kind)
	}
	return strings.Join(kinds, " "), nil
}

func useBreakGlass(w *core.Wanted) { w.Glass = true }

func TestDraftAct_DecidesWhoHasToWait(t *testing.T) {
	t.Parallel()
	tightens := func(w *core.Wanted) { w.Tightens = true }
	for _, tc := range []struct {
		name, operator string
		approvals      int
		unenrolled     bool
		change         func(*core.Wanted)
		want           string
	}{
		{"no approvals", "ann", 0, true, nil, liftKind},
		{"one approval", "ann", 1, false, nil, entry.TypeAsked},
		{"one approval before enrolling", "ann", 1, true, nil, "not_enrolled"},
		{"nothing is loosened", "ann", 1, true, tightens, liftKind},
		{"no role", "vic", 1, true, nil, "not_authorised"},
		{"no role, but undoing alone", "vic", 1, false, func(w *core.Wanted) { w.Alone = true }, liftKind},
		{"break-glass", "ann", 1, false, useBreakGlass, liftKind + " " + entry.TypeGlass},
		{"break-glass that is not needed", "ann", 0, false, useBreakGlass, liftKind},
		{"break-glass before enrolling", "ann", 0, true, useBreakGlass, "not_enrolled"},
		{"break-glass by a viewer", "vic", 1, false, useBreakGlass, "not_authorised"},
		{"break-glass for personal data", "ann", 1, false, func(w *core.Wanted) {
			w.Glass = true
			w.Question.Act = authority.Unmask
		}, "not_authorised"},
	} {
		s := newStateWithRules(newLoosenRule("any", tc.approvals, authority.Commander))
		s.Operators[tc.operator].First = tc.unenrolled
		if got, err := draftLift(s, tc.operator, tc.change); got != tc.want {
			t.Errorf("%s: got %q (%v), want %q", tc.name, got, err, tc.want)
		}
	}
}

func askForApproval(t *testing.T, s *state.State, operator, do, subject string) {
	t.Helper()
	id := "a-" + strconv.Itoa(s.CountApprovals()+1)
	applyDraft(t, s, operator, actTime, core.Draft{Kind: entry.TypeAsked, Body: entry.AskedBody{ID: id, Do: do, Subject: subject, What: core.Body(nil)}})
}

func TestDraftAct_OnlyOneRequestForAChangeIsOpen(t *testing.T) {
	t.Parallel()
	independent := func(is bool) func(*core.Wanted) {
		return func(w *core.Wanted) { w.Independent = func(jsontext.Value) bool { return is } }
	}
	for _, tc := range []struct {
		name, do, subject string // of the open request
		change            func(*core.Wanted)
		want              string
	}{
		{"the same", "lift", "c-1", nil, "approval_open"},
		{"another command", "except", "c-1", nil, entry.TypeAsked},
		{"another subject", "lift", "c-2", nil, entry.TypeAsked},
		{"one of several subjects", "lift", "c-2", func(w *core.Wanted) { w.Subjects = []string{"c-1", "c-2"} }, "approval_open"},
		{"independent", "lift", "c-1", independent(true), entry.TypeAsked},
		{"dependent", "lift", "c-1", independent(false), "approval_open"},
	} {
		s := newStateWithRules()
		askForApproval(t, s, "ann", tc.do, tc.subject)
		got, err := draftLift(s, "ann", tc.change)
		if got != tc.want || err != nil && !strings.Contains(err.Error(), "you must withdraw it") {
			t.Errorf("%s: got %q (%v), want %q", tc.name, got, err, tc.want)
		}
	}
}

func TestDraftAct_LimitsOpenRequests(t *testing.T) {
	t.Parallel()
	const maxOpenActs = 1000 // of all operators together
	for requester, limit := range map[string]int{"ann": core.MaxOwnActs, "bea": maxOpenActs} {
		s := newStateWithRules()
		for range limit - 1 {
			askForApproval(t, s, requester, "except", "c-2")
		}
		for _, want := range []string{entry.TypeAsked, "approval_open"} {
			if got, _ := draftLift(s, "ann", nil); got != want {
				t.Errorf("with %d requests by %s: got %q, want %q", s.CountApprovals(), requester, got, want)
			}
			askForApproval(t, s, requester, "except", "c-2")
		}
	}
}

func TestBreakGlass_CountsTheOperatorsUsesWithinADay(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, operator string
		age            time.Duration
		counts         bool
	}{
		{"recent", "ann", 24*time.Hour - time.Second, true},
		{"a day old", "ann", 24 * time.Hour, false},
		{"by another operator", "bea", 0, false},
	} {
		s := newStateWithRules()
		for range core.MaxGlass {
			applyDraft(t, s, tc.operator, actTime.Add(-tc.age), core.Draft{Kind: entry.TypeGlass, Body: entry.BreakGlassBody{Do: "lift", Subject: "c-2"}})
		}
		if got, _ := draftLift(s, "ann", useBreakGlass); (got == "limit_reached") != tc.counts {
			t.Errorf("%s: got %q", tc.name, got)
		}
	}
}

func TestNothingLeft(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		drafts []core.Draft
		err    error
		want   string
	}{
		{"still something to do", []core.Draft{{}}, nil, ""},
		{"done already", nil, nil, "the requested change has already been made"},
		{"subject has ended", nil, api.NewProblem("not_in_force", "It was lifted."), "It was lifted."},
		{"temporary obstacle", nil, api.NewProblem("unavailable", "Try again."), ""},
	} {
		if got := core.NothingLeft(tc.drafts, tc.err); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestBreakGlass_ReplacesAMissingRoleAndIgnoresHardStops(t *testing.T) {
	t.Parallel()
	s := newStateWithRules(newLoosenRule("any", 0, authority.Administrator))
	for i := range core.MaxGlass {
		stop := correction.Correction{ID: "c-" + strconv.Itoa(i+1), Kind: correction.Stop, Params: correction.Params{Level: "L3"}}
		applyDraft(t, s, "ann", actTime, core.Draft{Kind: entry.TypeCreated, Body: entry.CreatedBody{Correction: stop}})
	}
	if got, err := draftLift(s, "ann", useBreakGlass); got != liftKind+" "+entry.TypeGlass {
		t.Errorf("got %q (%v)", got, err)
	}
}

func TestStillDoes_EndsWithTheRequester(t *testing.T) {
	t.Parallel()
	s := newStateWithRules()
	s.Operators["bea"].Removed = actTime
	c := &core.Core{Current: map[string]core.Current{
		"lift": func(*state.State, *state.PendingAct, time.Time) (jsontext.Value, string) { return nil, "it was lifted" },
	}}
	for requester, want := range map[string]string{"ann": "it was lifted", "bea": "the requester is no longer an operator"} {
		request := &state.PendingAct{Do: "lift", By: requester}
		if _, got := c.StillDoes(s, request, actTime); got != want {
			t.Errorf("%s: got %q, want %q", requester, got, want)
		}
	}
}

package restorations

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/watch"
	"andon/internal/lib/golden"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// formatView returns the parts of a restoration that depend on its progress.
func formatView(v *api.Restoration) string {
	var b strings.Builder
	add := func(label string, values ...string) {
		for _, value := range slices.DeleteFunc(values, func(s string) bool { return s == "" }) {
			fmt.Fprintf(&b, "%s: %s\n", label, value)
		}
	}
	add(v.State, v.Says)
	add("why", v.Why)
	add("incident", v.Incident)
	for i, step := range v.Steps {
		text := step.State
		if !step.Since.IsZero() {
			text += " since " + step.Since.Format("15:04")
		}
		if step.Advanced {
			text += ", advanced"
		}
		add(fmt.Sprint("stage ", i+1), text)
	}
	for _, gate := range v.Gates {
		add("gate", gate.Text)
	}
	for _, gate := range v.Breach {
		add("breach", gate.Text)
	}
	if v.Counts != nil {
		add("counted since", v.Counts.Since.Format("15:04"))
	}
	add(fmt.Sprint("next, stage ", v.Next.Step), v.Next.Says)
	add("command", v.Next.Command)
	add("roles", strings.Join(v.Next.Roles, ", "))
	add("needs", v.Needs...)
	add("warning", v.Warnings...)
	if v.Approval != nil {
		add("approval", v.Approval.ID+" is "+v.Approval.State)
	}
	return b.String()
}

func (f *fixture) recordView(label string, reader *state.Operator) {
	f.t.Helper()
	cl := f.call("rs-1")
	cl.Op = reader
	v, err := f.getRestoration(cl)
	f.must(err)
	golden.Record(f.t, label, formatView(&v))
}

func TestView_OfEachState(t *testing.T) {
	for _, story := range []string{
		"",
		"pass:operator pass",
		"passed",
		"paused:operator",
		"paused:inconclusive",
		"closed:no_data",
		"pass:operator breached",
		"pass:operator breached breached",
		"pass:operator tightened:operator agreed opened pass",
		"pass pass pass:operator",
		"pass:operator done:overtaken",
		"pass aborted:operator",
	} {
		f := newFixture(t)
		f.restore(threeSteps)
		f.play(story)
		f.recordView("after: "+story, f.admin)
	}
}

func TestView_WhileAnApprovalIsOpen(t *testing.T) {
	const otherSteps = `, "steps": [{"share": 0.2}, {"share": 1}]`
	for _, tc := range []struct{ story, command, members, since string }{
		{"", "advance", "", ""},
		{"", "advance", "", "pass"},
		{"paused:operator", "advance", "", ""},
		{"breached", "resume", "", ""},
		{"", "resume", otherSteps, ""},
		{"paused:operator", "resume", otherSteps, ""},
		{"breached", "resume", otherSteps, ""},
	} {
		f := newFixture(t)
		f.restore(threeSteps)
		f.play(tc.story)
		f.applyPlan(`"org": "acme"`)
		f.must(f.command(f.call("rs-1"), tc.command, withReason+tc.members))
		f.play(tc.since)
		v := f.view(f.State, f.admin, f.record())
		label := fmt.Sprintf("%s%s between %q and %q", tc.command, tc.members, tc.story, tc.since)
		golden.Record(t, label, fmt.Sprintf("stage %d: %s\n%s", v.Next.Step, v.Next.Says, v.Next.Command))
	}
}

func TestView_OfCorrectionsThatChangeWithoutIt(t *testing.T) {
	f := newFixture(t)
	forAll := f.apply(`"kind": "stop", "params": {"level": "L0"}, "scope": {"all": true}`)
	f.restore(`"corrections": ["c-1", "` + forAll + `"], ` + threeSteps)
	recordSummary := func(label string) {
		v := f.view(f.State, f.admin, f.record())
		golden.Record(t, label, v.Says+"\n"+v.Next.Says)
	}
	recordSummary("two corrections")
	f.lift(forAll)
	recordSummary("one has been lifted")
	f.apply(stopOfLarge)
	recordSummary("another stop")
	f.play("tightened:operator")
	recordSummary("another stop, and no open stage")
	f.play("aborted")
	f.restore(threeSteps)
	recordSummary("a later restoration")
	f.lift("c-1")
	recordSummary("both have been lifted")
}

func TestView_HidesARestrictedIncident(t *testing.T) {
	f := newFixture(t)
	f.openIncident(incident.OpenSpec{Corrections: []string{"c-1"}, Marking: &incident.Marking{Need: &incident.Need{Operators: []string{f.admin.ID}}}})
	outsider := f.addOperator("outsider", authority.Responder)
	cl := f.call("")
	cl.Op = outsider
	previewed, err := f.start(cl, `"preview": true, `+threeSteps)
	f.must(err)
	golden.Record(t, "a preview", formatView(&previewed))
	f.applyPlan(`"org": "acme"`)
	f.restore(threeSteps)
	f.recordView("waiting, for an insider", f.admin)
	f.play("agreed opened breached")
	f.write(entry.TypeRetracted, map[string]string{"id": "a-1"})
	f.recordView("after a breach", outsider)
	f.play("aborted:operator")
	f.recordView("after an abort", outsider)
	if got := describe(f.State, outsider, f.record(), f.now).Incident; got != "" {
		t.Errorf("the outsider is told of incident %s", got)
	}
}

func TestNext_WhileAStageIsOpen(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	f.play("pass pass")
	for _, tc := range []struct {
		name   string
		soaked time.Duration
		unmet  []recovery.Unmet
		want   string
	}{
		{"during the soak time", 9 * time.Minute, nil, "the corrections are lifted in 60 s at the earliest, if the current stage passes"},
		{"after the soak time", 10 * time.Minute, nil, "the corrections are lifted as soon as the current stage passes"},
		{"with an unmet eval", 0, []recovery.Unmet{{ID: "ev-1"}}, "the restoration is blocked until"},
	} {
		got := next(f.State, f.record(), &watch.Finding{Soaked: tc.soaked}, &watch.Input{Now: f.now, Unmet: tc.unmet})
		if !strings.HasPrefix(got.Says, tc.want) || got.Step != 0 {
			t.Errorf("%s: got %+v", tc.name, got)
		}
	}
}

func TestList_FiltersAndPages(t *testing.T) {
	f := newFixture(t)
	second := f.apply(stopOfSmall)
	restricted := f.openIncident(incident.OpenSpec{Corrections: []string{second}, Marking: &incident.Marking{Need: &incident.Need{Operators: []string{f.admin.ID}}}})
	other := f.openIncident(incident.OpenSpec{})
	f.restore(threeSteps)
	f.play("aborted")
	f.restore(`"corrections": ["` + second + `"]`)
	f.restore(`"incident": "` + other + `"`)
	outsider := f.addOperator("outsider", authority.Viewer)
	for _, tc := range []struct {
		reader            *state.Operator
		query, want, next string
	}{
		{f.admin, "", "rs-3 rs-2 rs-1", ""},
		{f.admin, "open=true", "rs-3 rs-2", ""},
		{f.admin, "limit=2", "rs-3 rs-2", "rs-2"},
		{f.admin, "after=rs-2", "rs-1", ""},
		{f.admin, "incident=" + restricted, "rs-2", ""},
		{outsider, "incident=" + restricted, "", ""},
	} {
		query, err := url.ParseQuery(tc.query)
		f.must(err)
		list, err := f.list(tc.reader, core.Query{Values: query})
		f.must(err)
		ids := slicesx.Map(list.Restorations, func(v api.Restoration) string { return v.ID })
		if strings.Join(ids, " ") != tc.want || list.Next != tc.next {
			t.Errorf("%q for %s: got %q, and next %q", tc.query, tc.reader.Name, ids, list.Next)
		}
	}
	cl := f.call("")
	cl.R.URL.RawQuery = "after=nothing"
	if _, err := f.listRestorations(cl); describeError(err) != "invalid_query after" {
		t.Errorf("an invalid page: %v", err)
	}
}

func TestWarnings_NameWhatWillNotWork(t *testing.T) {
	const watched = `"watch": ["harm"], ` + threeSteps
	const cappedFirst = `"steps": [{"samples": 100, "cap": {"metric": "requests", "limit": 1, "window": "1h"}}, {"share": 1}]`
	guardrail := order.Beat{Gateway: "gw-1", Endpoints: []order.Endpoint{{Type: order.EndpointGuardrail}}}
	for _, tc := range []struct {
		name, stages, story string
		gateway             order.Beat
		want                string
	}{
		{"all is well", watched, "", order.Beat{Gateway: "gw-1", Detectors: []string{"harm"}}, ""},
		{"a missing detector", watched, "", order.Beat{Gateway: "gw-1"}, "Detector harm is not configured on gw-1"},
		{"a guardrail and a gate on errors", `"steps": [{"share": 1, "pass": "errors == 0"}]`, "", guardrail, "guardrail of gw-1"},
		{"a guardrail and another gate", `"steps": [{"share": 1, "pass": "finds == 0"}]`, "", guardrail, ""},
		{"never everybody", `"steps": [{"share": 0.5}]`, "", order.Beat{Gateway: "gw-1"}, "No stage covers all callers"},
		{"only one organization", `"steps": [{"who": {"orgs": ["acme"]}}]`, "", order.Beat{Gateway: "gw-1"}, "No stage covers all callers"},
		{"a cap that is too low", cappedFirst, "", order.Beat{Gateway: "gw-1"}, "Stage 1 needs 100 requests"},
		{"the same after that stage", cappedFirst, "pass", order.Beat{Gateway: "gw-1"}, ""},
	} {
		f := newFixture(t)
		f.restore(tc.stages)
		f.play(tc.story)
		f.beat(tc.gateway)
		got := f.warnings(f.State, f.record())
		if len(got) > 1 || (len(got) == 0) != (tc.want == "") || !strings.Contains(strings.Join(got, ""), tc.want) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestWarnings_NameOtherCorrectionsThatRefuse(t *testing.T) {
	const blockOfUser = `"kind": "access", "params": {"mode": "block"}, "scope": {"users": ["u-1"]}`
	const restoreOwn = `"corrections": ["c-2"], ` + threeSteps
	for _, tc := range []struct {
		name, other, members string
		refuses, warned      bool
	}{
		{"a stop", stopOfLarge, threeSteps, true, true},
		{"a stop that refuses nothing", strings.Replace(stopOfLarge, "L3", "L0", 1), threeSteps, false, false},
		{"a stop of another model", stopOfSmall, threeSteps, false, false},
		{"a scheduled stop", stopOfLarge + `, "starts_at": "2031-01-01T00:00:00Z"`, threeSteps, false, false},
		{"a stop that everybody is past", stopOfLarge + `, "returned": [{"stage": "s", "scope": {"all": true}, "cap": {"metric": "concurrent", "limit": 1}}]`, threeSteps, false, false},
		{"a pin", `"kind": "capability", "params": {"pin": "v1"}, "scope": {"all": true}`, threeSteps, false, false},
		{"a block of an organization", `"kind": "access", "params": {"mode": "block"}, "scope": {"orgs": ["acme"]}`, threeSteps, true, true},
		{"a block of a user", blockOfUser, threeSteps, true, false},
		{"an allowlist of users", strings.Replace(blockOfUser, "block", "allow_only", 1), threeSteps, true, true},
		{"a block of a user, and a stage for keys", blockOfUser, `"steps": [{"who": {"keys": ["k-1"]}}, {"share": 1}]`, true, true},
		{"a block of a user, and a restoration of keys", blockOfUser, restoreOwn, true, true},
	} {
		f := newFixture(t)
		f.apply(`"kind": "capability", "params": {"pin": "v0"}, "scope": {"keys": ["k-1"]}`)
		f.restore(tc.members)
		if tc.members == restoreOwn {
			f.lift("c-1")
		}
		id := f.apply(tc.other)
		v := f.view(f.State, f.admin, f.record())
		if slices.Contains(v.StillRefusing, id) != tc.refuses || strings.Contains(strings.Join(v.Warnings, " "), "does not lift") != tc.warned {
			t.Errorf("%s: %q still refuse, and the warnings are %q", tc.name, v.StillRefusing, v.Warnings)
		}
	}
}

func TestOtherRefusals_OmitsStopsOfOtherSessions(t *testing.T) {
	f := newFixture(t)
	stop := func(members string) string {
		return f.apply(`"kind": "stop", "params": {"level": "L3"}, ` + members)
	}
	restored := stop(`"scope": {"models": ["small"], "sessions": ["run-1"]}`)
	f.restore(`"corrections": ["` + restored + `"], "steps": [{"share": 1}]`)
	stop(`"scope": {"sessions": ["run-2"]}`)
	want := []string{
		stop(`"scope": {"sessions": ["run-1", "run-2"]}`),
		stop(`"scope": {"sessions": ["parent"]}, "reached_sessions": [{"id": "run-1"}]`),
		stop(`"scope": {"sessions": ["swarm"]}, "reached_more": true`),
		stop(`"scope": {"orgs": ["acme"]}`),
	}
	if got := f.otherRefusals(f.State, f.record()); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

package draft

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/measure"
	"andon/plan"
)

var noon = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

func minute(n int) time.Time { return noon.Add(time.Duration(n) * time.Minute) }

func load(t *testing.T, example string, patch api.PlanPatch) *plan.Plan {
	t.Helper()
	files, _ := plan.Example(example, noon)
	if patch.YAML != "" {
		files[patch.File] = []byte(patch.YAML)
	}
	folder := fstest.MapFS{}
	for name, data := range files {
		folder[name] = &fstest.MapFile{Data: data}
	}
	p, err := plan.Load(folder)
	if err == nil {
		err = p.ValidateNew()
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, patch.YAML)
	}
	return p
}

// late is an incident whose report was read after two hours, and whose lift waited for an approval.
func late(t *testing.T, cor string) *Facts {
	c, err := correction.Parse([]byte(cor))
	if err != nil {
		t.Fatal(err)
	}
	c.ID = "c-1"
	f := &Facts{Row: api.AfterActionRow{ID: "i-1", State: afteraction.Draft}, Severity: incident.Sev2, Limits: measure.DefaultThresholds, Now: minute(600), Ended: minute(300),
		Signals:     []Signal{{Type: "mailbox.report", Source: "desk", At: noon, Entry: 1}},
		Corrections: []Correction{{Correction: c, By: "ann", Entries: []uint64{3}}},
		Measured: measure.Incident{FirstSignal: noon, Detected: minute(120), Exposure: &measure.Exposure{Correction: "c-1", From: noon, Requests: 3108},
			Restrictions: []*measure.Restriction{{ID: "c-1", Ordered: minute(134), From: minute(134), Until: minute(290), Effect: &measure.Effect{Took: 9 * time.Millisecond, AtMost: true}}}},
		Waits: []Wait{{From: noon, Until: minute(120), For: "the on-call"}, {From: minute(200), Until: minute(290), For: "bea", Approval: "a-1"}},
		Notices: []notice.Notice{{ID: "n-1", Kind: notice.First, Audience: notice.Customers, Count: 3, ReleasedAt: minute(140),
			Totals: &notice.Totals{Sent: 2, Answered: 1}}},
		Refusals: []Refusal{{At: minute(130), By: "ann", Command: "correction.create", Code: "unknown_model"},
			{At: minute(131), By: "other"}, {At: minute(301), By: "ann"}},
	}
	for i, e := range []struct {
		at             int
		kind, by, text string
	}{{0, "signal.received", "", "signal s-1"}, {60, "signal.repeated", "", "again"}, {120, "incident.opened", "ann", "opened i-1"}, {134, "correction.created", "ann", "stopped sim-large (c-1)"},
		{200, "approval.asked", "ann", "a-1 needs approval"}, {290, "approval.given", "bea", "a-1 approved"}, {590, "incident.note", "ann", "much later"}} {
		f.Timeline = append(f.Timeline, Entry{Seq: uint64(i + 1), At: minute(e.at), Type: e.kind, Text: e.text, By: e.by})
	}
	return f
}

const blockAcme = `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"],"users":["eve"]},"reason":"secret reason"}`

func same(t *testing.T, what string, got any, want string) {
	t.Helper()
	if text := fmt.Sprint(got); text != want {
		t.Errorf("%s:\n got %s\nwant %s", what, text, want)
	}
}

func each[T any](all []T, f func(T) string) (out []string) {
	for _, x := range all {
		out = append(out, f(x))
	}
	return out
}

func TestTheDraftSaysWhatTheLedgerKnowsAndNoMore(t *testing.T) {
	v := Make(late(t, blockAcme))
	text := func(s api.Sentence) string { return s.Text }
	same(t, "durations", each(v.Durations, func(d api.Lasted) string {
		if d.Seconds == nil {
			return d.Name + " " + d.Status
		}
		return fmt.Sprint(d.Name, " ", d.Status, " ", *d.Seconds)
	}), "[detect known 7200 decide known 840 effect estimated 0.009 verify unknown probe unknown tell known 360 restore known 9360 whole known 18000]")
	same(t, "exposure", *v.Exposure.Requests, "3108")
	same(t, "delays", each(v.Delays, func(d api.Delay) string { return fmt.Sprint(d.Seconds/60, " ", d.WaitedFor, d.Entries) }),
		"[120 the on-call[1 3] 90 bea[5 6] 66 the next step, which ann took; the audit log shows no cause[4 5]]")
	same(t, "timeline", each(v.Timeline[:3], text), "[Signal s-1. This was followed by 1 more entry about signals. ann opened i-1. ann stopped sim-large (c-1).]")
	same(t, "refused", each(v.Refused, text), "[The command “correction create” from ann was refused: unknown model.]")
	if len(v.Unanswered) != 1 || !strings.Contains(v.Unanswered[0].Text, "2 of 3 contacts did not acknowledge") {
		t.Error(v.Unanswered)
	}
	same(t, "causes", LetThrough(nil, v.Drafted), "[unread no_trigger no_playbook slow_approval]")
	same(t, "missing", v.Missing, "[origins surprised went_well actions disclosure]")
	unfilled := slices.DeleteFunc(slices.Clone(v.Items), func(x api.AfterActionItem) bool { return x.Filled == "ledger" })
	same(t, "not from the ledger", each(unfilled, func(x api.AfterActionItem) string { return x.Name }), "[threat time_to_verify time_to_probe origins surprised went_well actions plan disclosure]")
	same(t, "from the ledger", v.FromLedger, fmt.Sprint(len(v.Items)-len(unfilled)))
}

// TestPatchesPassThePlansCheck adds the patch for each kind of correction to the files of each example.
func TestPatchesPassThePlansCheck(t *testing.T) {
	for _, example := range plan.Examples {
		base := load(t, example, api.PlanPatch{})
		model := `"models":["` + base.Models[0].Name + `"]`
		for _, cor := range []string{
			blockAcme,
			`{"kind":"stop","params":{"level":"L3"},"scope":{` + model + `},"fallback":"none","public_reason":"Back: \"soon\"","share":0.5,"expires_at":"2026-11-20T15:14:00Z","reason":"r"}`,
			`{"kind":"stop","params":{"level":"L3"},"scope":{` + model + `},"fallback":"unplanned","reason":"r"}`,
			`{"kind":"stop","params":{"level":"L3"},"scope":{` + model + `},"reason":"r"}`,
			`{"kind":"stop","params":{"level":"L2","drain":"30s"},"scope":{"all":true},"reason":"r"}`,
			`{"kind":"rate","params":{"metric":"requests","limit":5,"window":"1m","per":"key"},"scope":{"keys":["k-7"],"ips":["192.0.2.1"],"attributes":["a=b"]},"reason":"r"}`,
			`{"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","regexps":["secret pattern"],"action":"cut"}},"scope":{"models":["unplanned"]},"reason":"r"}`,
			`{"kind":"capability","params":{"disable":["web_search"]},"scope":{"lists":["suspects"],` + model + `},"reason":"r"}`,
		} {
			f := late(t, cor)
			f.Plan = base.WithoutAddresses()
			patch := Make(f).Plan
			p := load(t, example, patch)
			if r := plan.Check(p, plan.Observed{}, noon); r.Blocking != plan.Check(base, plan.Observed{}, noon).Blocking || len(patch.Problems) > 0 || patch.Applied {
				t.Errorf("%s, %s: %v %+v\n%s", example, cor, patch.Problems, r.Findings[0], patch.YAML)
			}
			if p.Threat("after-i-1") == nil || p.Trigger("after-i-1") == nil || p.Playbook("after-i-1") == nil {
				t.Errorf("it lacks an entry:\n%s", patch.YAML)
			}
			for _, secret := range []string{"acme", "eve\"", "k-7", "192.0.2.1", "secret"} {
				if strings.Contains(patch.YAML, secret) {
					t.Errorf("it names %s:\n%s", secret, patch.YAML)
				}
			}
			f.Plan = p.WithoutAddresses()
			if v := Make(f); !v.Plan.Applied || v.Plan.YAML != patch.YAML || slices.Contains(v.Missing, "plan") != (len(patch.ByHand) > 0) {
				t.Errorf("once it is applied: %+v", v.Plan)
			}
		}
	}
}

func TestAPatchHasOnlyWhatWasMissing(t *testing.T) {
	base := load(t, "company", api.PlanPatch{})
	for name, tc := range map[string]struct {
		change func(*Facts)
		want   string
	}{
		"nothing":   {func(f *Facts) { f.Threats, f.Triggers = []string{"somebody-misuses-an-account"}, []string{"t"} }, "[]"},
		"a trigger": {func(f *Facts) { f.Threats = []string{"somebody-misuses-an-account"} }, "[signals triggers]"},
		"a rung":    {func(f *Facts) { f.Threats, f.Triggers = []string{"provider-withdraws"}, []string{"t"} }, "[playbooks]"},
		"a failed rung": {func(f *Facts) {
			f.Threats, f.Triggers, f.Corrections[0].Assessed.Verdict = []string{"provider-withdraws"}, []string{"t"}, api.VerdictFailed
		}, "[]"},
		"no signal, no correction": {func(f *Facts) { f.Signals, f.Corrections, f.Measured = nil, nil, measure.Incident{} }, "[threats playbooks]"},
		"a hostile source":         {func(f *Facts) { f.Signals[0].Source = "x\"}\nauthority: []" }, "[signals threats triggers playbooks]"},
	} {
		f := late(t, blockAcme)
		f.Plan = base.WithoutAddresses()
		tc.change(f)
		patch := Make(f).Plan
		var sections []string
		for line := range strings.Lines(patch.YAML) {
			if line[0] != ' ' && line[0] != '#' {
				sections = append(sections, strings.TrimSuffix(line, ":\n"))
			}
		}
		same(t, name, sections, tc.want)
		if r := plan.Check(load(t, "company", patch), plan.Observed{}, noon); r.Blocking != plan.Check(base, plan.Observed{}, noon).Blocking || len(patch.Problems) > 0 {
			t.Errorf("%s: %v %+v", name, patch.Problems, r.Findings[0])
		}
	}
}

func TestAPatchLetsNoReporterPageAnOperator(t *testing.T) {
	for signal, want := range map[string]string{"report.public": "3 24h0m0s", "report.researcher": "3 24h0m0s", "mailbox.report": "1 1h0m0s"} {
		f := late(t, blockAcme)
		f.Plan, f.Severity, f.Signals[0].Type = load(t, "company", api.PlanPatch{}).WithoutAddresses(), incident.Sev1, signal
		patch := Make(f).Plan
		p := load(t, "company", patch)
		same(t, signal, fmt.Sprint(p.Trigger("after-i-1").Severity, " ", time.Duration(p.Threat("after-i-1").Detect)), want)
		if len(patch.Problems) > 0 {
			t.Errorf("%s: %v", signal, patch.Problems)
		}
	}
}

func TestRecurrence(t *testing.T) {
	f := late(t, blockAcme)
	f.Threats, f.Models, f.Review.Findings.Origins = []string{"leak"}, []string{"m"}, []string{"misuse"}
	earlier := func(id, threat, model, origin, cause string) Earlier {
		return Earlier{api.Recurrence{ID: id}, []string{threat}, []string{model}, []string{origin}, []string{cause}}
	}
	f.Earlier = []Earlier{earlier("threat", "leak", "x", "x", "x"), earlier("causes", "x", "m", "misuse", "unread"),
		earlier("other model", "x", "x", "misuse", "unread"), earlier("other origin", "x", "m", "slip", "unread"), earlier("other cause", "x", "m", "misuse", "too_wide")}
	same(t, "recurs", each(Make(f).Recurs, func(r api.Recurrence) string { return r.ID }), "[causes threat]")
}

func TestAWaitThatGoesOnIsNoCauseOfADelay(t *testing.T) {
	f := &Facts{Waits: []Wait{{From: noon, For: "the release of n-1"}}}
	entry := func(at int, kind string) *Entry {
		return &Entry{At: minute(at), Type: kind}
	}
	for _, c := range [][3]string{{"correction.created", "correction.expired", "shows no cause"}, {"incident.note", "restoration.passed", "shows no cause"}, {"restoration.opened", "restoration.passed", "stage"}} {
		waitedFor, _ := f.explainDelay(entry(1, c[0]), entry(60, c[1]))
		cause, beside, _ := strings.Cut(waitedFor, "(")
		if !strings.Contains(cause, c[2]) || !strings.Contains(beside, "n-1") {
			t.Errorf("%v: %s(%s", c, cause, beside)
		}
	}
}

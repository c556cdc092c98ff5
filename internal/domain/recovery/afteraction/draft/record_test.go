package draft

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/afteraction"
	"andon/internal/domain/recovery/measure"
	"andon/signaltype"
)

const stopLarge = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r"}`

func entryAt(at int, kind, by, text string) Entry {
	return Entry{Seq: uint64(at), At: minute(at), Type: kind, Text: text, By: by, Restoration: "rs-1", Stage: 2}
}

func has(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q lacks %q", text, part)
		}
	}
}

func TestDurationsAreThoseOfTheMetrics(t *testing.T) {
	f := late(t, stopLarge)
	f.Measured.Started, f.Measured.Restrictions[0].Effect = minute(-30), &measure.Effect{Took: 11 * time.Millisecond, Confirmed: true}
	metrics := measure.Compute(&measure.Facts{Incidents: []*measure.Incident{&f.Measured}, Restrictions: f.Measured.Restrictions}, f.Limits, time.Time{}, f.Now)
	compared := 0
	for _, d := range Make(f).Durations {
		if i := slices.IndexFunc(metrics.Real.Distributions, func(x api.Distribution) bool { return x.Name == d.Name }); i >= 0 {
			same(t, d.Name, formatFlowYAML(d.Seconds), formatFlowYAML(metrics.Real.Distributions[i].Max))
			compared++
		}
	}
	same(t, "compared", compared, "5")
	same(t, "170 s", afteraction.Span(170*time.Second), "2 min 50 s")
}

func TestARunningStageIsNamed(t *testing.T) {
	f := late(t, stopLarge)
	f.Waits = nil
	f.Timeline = []Entry{entryAt(140, "restoration.opened", "", ""), entryAt(141, "notice.written", "", ""), entryAt(200, "restoration.passed", "", ""), entryAt(230, "incident.note", "ann", "")}
	v := Make(f)
	has(t, v.Delays[0].WaitedFor, "stage 2 of restoration rs-1")
	has(t, v.Delays[1].WaitedFor, "shows no cause")
	has(t, v.Durations[slices.IndexFunc(v.Durations, func(d api.Lasted) bool { return d.Name == "restore" })].Note, "staged restoration", "6 min")
}

func TestTheTimeUnderACorrectionIsNoWait(t *testing.T) {
	f := late(t, stopLarge)
	f.Waits = nil
	f.Timeline = []Entry{entryAt(120, "incident.opened", "ann", ""), entryAt(134, "correction.created", "ann", ""), entryAt(290, "correction.expired", "", "")}
	delays := Make(f).Delays
	same(t, "under the stop", delays[0].While, "correction c-1 was active")
	same(t, "its cause", delays[0].WaitedFor, "the next recorded event; the audit log shows no cause")
	same(t, "before the stop", delays[1].While, "")
}

func TestARestrictionSaysWhatCallersGot(t *testing.T) {
	for fallback, want := range map[string]string{"none": "no fallback", "sim-small": "fallback model sim-small", "": "default fallback"} {
		f := late(t, stopLarge)
		f.Corrections[0].Fallback, f.Corrections[0].PublicReason = fallback, "Back soon"
		has(t, Make(f).Restrictions[0].Text, want, "Back soon")
	}
}

func TestARestrictionIsToldAsItWasApplied(t *testing.T) {
	f := late(t, stopLarge)
	f.Timeline[3].Applied = new(f.Corrections[0].Correction)
	f.Corrections[0].Except = &correction.Scope{Orgs: []string{"acme"}}
	effect := Entry{Type: "effect.measured", At: minute(134), Corrections: []string{"c-1"}, Cut: 2}
	f.Timeline = slices.Insert(f.Timeline, 4, effect, effect) // the second is that of a later change
	v := Make(f)
	applied, later, _ := strings.Cut(v.Restrictions[0].Text, "later changed")
	if has(t, later, "acme"); strings.Contains(applied, "acme") || v.Exposure.Cut != 2 {
		t.Error(applied, v.Exposure)
	}
}

func TestEachEventIsToldOnce(t *testing.T) {
	f := late(t, stopLarge)
	f.Timeline = []Entry{entryAt(1, "correction.ratified", "bea", "c-1 ratified"), entryAt(2, "approval.given", "bea", "a-1 approved"), entryAt(3, "approval.carried", "bea", "a-1 approved and done")}
	f.Timeline[1].Approval, f.Timeline[2].Approval = "a-1", "a-1"
	f.Silent = map[string][]string{"n-1": {"acme-apps", "globex-desk"}}
	v := Make(f)
	same(t, "decisions", each(v.Decisions, func(s api.Sentence) string { return formatFlowYAML(s.Entries) }), "[[1] [2,3]]")
	has(t, v.Unanswered[0].Text, "acme-apps, globex-desk")
	whys := afteraction.Whys([]api.AfterActionReason{{Kind: afteraction.Breach, Subject: "c-2", Entry: 9}, {Kind: afteraction.Breach, Subject: "c-1", Entry: 9}})
	has(t, whys[len(whys)-1], "c-1 and c-2")
	same(t, "breaches", len(whys), "1")
}

func TestAFirstSignalThatWasSetIsNamed(t *testing.T) {
	f := late(t, stopLarge)
	f.Measured.FirstSignal = minute(5)
	has(t, Make(f).Summary[0].Text, "the time of the first signal", "12:05:00")
}

func TestAfterABreachAnOperatorIsAwaited(t *testing.T) {
	f := late(t, stopLarge)
	f.Waits = []Wait{{From: minute(140), Until: minute(200), For: "the release of n-2"}}
	f.Timeline = []Entry{entryAt(140, "restoration.breached", "", "breach"), entryAt(200, "notice.released", "ann", ""), entryAt(230, "approval.asked", "ann", ""),
		entryAt(231, "restoration.agreed", "bea", ""), entryAt(240, "incident.note", "ann", "")}
	v := Make(f)
	for i, want := range []string{"an operator to resume restoration rs-1", "an operator to resume restoration rs-1", "shows no cause"} {
		cause, _, _ := strings.Cut(v.Delays[i].WaitedFor, "(")
		has(t, cause, want)
	}
	has(t, formatFlowYAML(v.Summary), "Breach")

	f.Timeline = []Entry{f.Timeline[0], entryAt(200, "restoration.tightened", "ann", "")}
	f.Waits, f.Refusals = nil, f.Refusals[:1]
	f.Refusals[0].Code = "out_of_order"
	v = Make(f)
	has(t, v.Delays[0].WaitedFor, "to decide")
	has(t, formatFlowYAML(v.Refused), "too early or too late")
}

func TestNoticesSayWhoWasToldAndWhoWasNot(t *testing.T) {
	f := late(t, stopLarge)
	update := f.Notices[0]
	update.ID, update.ReleasedAt, update.WithdrawnBy = "n-2", time.Time{}, "system"
	f.Notices = append(f.Notices, update)
	v := Make(f)
	has(t, formatFlowYAML(v.Unanswered), "n-2", "withdrawn before it was approved")
	has(t, v.Durations[slices.IndexFunc(v.Durations, func(d api.Lasted) bool { return d.Name == "tell" })].Note, "customers")
}

func TestADraftThatAndonReplacedIsNotUnanswered(t *testing.T) {
	f := late(t, stopLarge)
	f.System, f.Notices[0].WrittenAt = "control", minute(139)
	old := f.Notices[0]
	old.ID, old.WrittenAt, old.ReleasedAt = "n-9", minute(135), time.Time{}
	f.Notices = append(f.Notices, old)
	for by, listed := range map[string]bool{"control": false, "op-1": true} {
		f.Notices[1].WithdrawnBy = by
		if got := formatFlowYAML(Make(f).Unanswered); strings.Contains(got, "n-9") != listed {
			t.Errorf("withdrawn by %s: %s", by, got)
		}
	}
}

func TestAReviewSaysWhoGotNoneOfTheHeldUpdates(t *testing.T) {
	f := late(t, stopLarge)
	f.System, f.Notices = "control", nil
	add := func(id, kind string, released bool, orgs ...string) {
		n := notice.Notice{ID: id, Kind: kind, Audience: notice.Customers, Count: 1, Orgs: orgs, WrittenAt: minute(140 + len(f.Notices)), WithdrawnBy: f.System}
		if released {
			n.ReleasedAt, n.WithdrawnBy, n.Totals = n.WrittenAt, "", &notice.Totals{Answered: 1}
		}
		f.Notices = append(f.Notices, n)
	}
	add("n-1", notice.First, true, "acme", "globex")
	add("n-2", notice.Update, false, "acme", "globex")
	add("n-3", notice.Update, false, "acme", "globex")
	add("n-4", notice.Update, true, "globex")
	add("n-5", notice.Last, true, "acme", "globex")
	f.Notices[4].Totals, f.Silent = &notice.Totals{Sent: 1}, map[string][]string{"n-5": {"acme-desk"}}
	got := Make(f).Unanswered
	if len(got) != 2 || strings.Contains(formatFlowYAML(got), "globex") {
		t.Fatal(formatFlowYAML(got))
	}
	has(t, got[0].Text, "None of 2", "n-2, n-3", "acme")
	has(t, got[1].Text, "n-5", "did not acknowledge", "acme-desk")
}

func TestTimeToVerify_IsThatOfTheVerdict(t *testing.T) {
	f := late(t, stopLarge)
	r := f.Measured.Restrictions[0]
	r.Effect = &measure.Effect{Took: 87 * time.Millisecond, Confirmed: true}
	findVerify := func() api.Lasted {
		all := Make(f).Durations
		return all[slices.IndexFunc(all, func(d api.Lasted) bool { return d.Name == "verify" })]
	}
	if d := findVerify(); d.Status != unknown {
		t.Errorf("the gateways' confirmation counts as a verification: %+v", d)
	}
	r.Verified = &measure.Verification{Took: 3 * time.Second}
	if d := findVerify(); d.Status != known || *d.Seconds != 3 {
		t.Errorf("%+v", d)
	}
}

func TestTheStatusResolvedEndsNoRestriction(t *testing.T) {
	f := late(t, stopLarge)
	f.Ended = minute(150)
	waited := func(v *api.AfterAction) bool {
		return slices.ContainsFunc(v.Delays, func(d api.Delay) bool { return d.WaitedFor == "bea" })
	}
	v := Make(f)
	whole := v.Durations[len(v.Durations)-1]
	if has(t, whole.Says, "last correction"); *whole.Seconds != 290*60 || !waited(v) {
		t.Errorf("%v s, %+v", *whole.Seconds, v.Delays)
	}

	f.Measured.Restrictions[0].Until = time.Time{}
	v = Make(f)
	whole = v.Durations[len(v.Durations)-1]
	if has(t, whole.Says+whole.Note, "resolved", "still active"); !waited(v) {
		t.Errorf("%+v", v.Delays)
	}
	if f.Closed = minute(160); waited(Make(f)) {
		t.Error("a gap after the closing is a delay")
	}
}

func TestEveryDurationNamesItsStartAndEnd(t *testing.T) {
	f := late(t, stopLarge)
	f.Measured.Started = minute(-5)
	for _, d := range Make(f).Durations {
		if _, rest, _ := strings.Cut(d.Says, "from "); !strings.Contains(rest, " to ") && !strings.Contains(rest, " until ") {
			t.Error(d.Says)
		}
	}
}

func TestOnlyADeliveredNoticeWentToAnyone(t *testing.T) {
	for name, tc := range map[string]struct {
		totals       *notice.Totals
		went, silent bool
	}{
		"queued":    {nil, false, false},
		"failed":    {&notice.Totals{Failed: 3}, false, false},
		"exercise":  {&notice.Totals{Held: 3}, false, false},
		"in part":   {&notice.Totals{Sent: 1, Failed: 2}, false, true},
		"delivered": {&notice.Totals{Sent: 3}, true, true},
	} {
		f := late(t, stopLarge)
		f.Notices[0].Totals = tc.totals
		v := Make(f)
		if len(v.Unanswered) != 1 || strings.Contains(formatFlowYAML(v.Told), "went to") != tc.went || strings.Contains(formatFlowYAML(v.Unanswered), "did not acknowledge") != tc.silent {
			t.Errorf("%s: %v %v", name, v.Told, v.Unanswered)
		}
	}
}

func TestTheSummaryHasEachRestrictionAndTheReturnOfAccess(t *testing.T) {
	f := late(t, stopLarge)
	second := f.Corrections[0]
	second.ID = "c-2"
	f.Corrections, f.Measured.Restrictions = append(f.Corrections, second), append(f.Measured.Restrictions, f.Measured.Restrictions[0])
	f.Timeline = []Entry{entryAt(140, recovery.TypeOpened, "", "stage 1 opened"), entryAt(145, recovery.TypeOpened, "", "stage 2 opened"), entryAt(150, recovery.TypeTightened, "", "rs-1 tightened"), entryAt(160, recovery.TypeOpened, "", "stage 1 opened again")}
	has(t, formatFlowYAML(Make(f).Summary), "c-1", "c-2", "Stage 1 opened.", "Stage 2 opened", "tightened", "opened again")
}

func TestAnUnjustifiedStopIsNotProposed(t *testing.T) {
	f := late(t, stopLarge)
	p := &patcher{Facts: f}
	same(t, "without a verdict", p.chooseCorrection(true).ID, "c-1")
	f.Unjustified = []string{"c-1"}
	same(t, "not justified", p.chooseCorrection(true).ID, "")
}

func TestAFallbackFailsOnlyWhileItsCorrectionLasts(t *testing.T) {
	for at, want := range map[int]bool{200: true, 295: false} {
		f := late(t, stopLarge)
		f.Corrections[0].Instead = []string{"sim-small"}
		f.Signals = append(f.Signals, Signal{Type: signaltype.UpstreamFailing, At: minute(at), Models: []string{"sim-small"}})
		if causes := LetThrough(nil, f.draftCauses()); slices.Contains(causes, afteraction.FallbackFailed) != want {
			t.Error(at, causes)
		}
	}
}

func TestWhoWasToldIsInTimeOrder(t *testing.T) {
	f := late(t, stopLarge)
	earlier := f.Notices[0]
	earlier.ID, earlier.ReleasedAt = "n-2", minute(130)
	f.Notices = append(f.Notices, earlier)
	if told := Make(f).Told; len(told) != 2 || !told[0].At.Before(told[1].At) {
		t.Errorf("%+v", told)
	}
}

func TestAHeldNoticeCanStillBeReleased(t *testing.T) {
	f := late(t, stopLarge)
	f.Notices[0].ReleasedAt, f.Notices[0].Needs = time.Time{}, 1
	has(t, formatFlowYAML(Make(f).Unanswered), "still waiting")
}

func TestAPatchSaysWhyItTakesOneOfSeveralCorrections(t *testing.T) {
	f := late(t, stopLarge)
	f.Plan = load(t, "company", api.PlanPatch{}).WithoutAddresses()
	later := f.Corrections[0]
	later.ID = "c-3"
	f.Corrections, f.Measured.Restrictions = append(f.Corrections, later), append(f.Measured.Restrictions, f.Measured.Restrictions[0])
	has(t, formatFlowYAML(Make(f).Plan), "c-3", "last reusable correction")
}

func TestDescribeLateProbe_DoesNotContradictTheVerification(t *testing.T) {
	verified := time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	for probed, want := range map[time.Time]string{
		{}:                        "the audit log does not show when a probe first succeeded",
		verified:                  "",
		verified.Add(time.Minute): "an upper bound, because the audit log may lack earlier probes",
	} {
		if got := describeLateProbe(probed, verified); got != want {
			t.Errorf("a probe at %s has the note %q, want %q", probed, got, want)
		}
	}
}

func TestRefusals_ExplainARefusedEval(t *testing.T) {
	t.Parallel()
	f := Facts{Timeline: []Entry{entryAt(1, "incident.note", "ann", "a note")}, Refusals: make([]Refusal, 1)}
	f.Refusals[0].By = "ann"
	f.Refusals[0].Command = "evaluation.run"
	f.Refusals[0].Code = "evaluation_refused"
	has(t, f.describeRefusals()[0].Text, "was refused: the eval could not be created or run", "a stop at L4")
}

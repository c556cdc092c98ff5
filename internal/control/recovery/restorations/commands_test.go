package restorations

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/recovery"
	"andon/internal/lib/golden"
	"andon/recovery/stage"
)

// command runs an operator's command with these members.
func (f *fixture) command(cl *core.Call, name, members string) (err error) {
	switch name {
	case "pause":
		_, err = f.pauseRestoration(cl, parseMembers[api.Lift](f, members))
	case "resume":
		_, err = f.resumeRestoration(cl, parseMembers[api.ResumeRestoration](f, members))
	case "advance":
		_, err = f.advanceRestoration(cl, parseMembers[api.Lift](f, members))
	case "override":
		_, err = f.overrideRestoration(cl, parseMembers[api.Lift](f, members))
	case "tighten":
		_, err = f.tightenRestoration(cl, parseMembers[api.TightenRestoration](f, members))
	case "abort":
		_, err = f.abortRestoration(cl, parseMembers[api.Lift](f, members))
	}
	return err
}

var allCommands = []string{"pause", "resume", "advance", "override", "tighten", "abort"}

const withReason = `"reason": "checked"`

func TestCommands_WriteTheirEntries(t *testing.T) {
	for _, tc := range []struct {
		story, command, members string
		entries                 string
		step                    int
	}{
		{"", "pause", "", "paused", 1},
		{"paused:operator", "pause", "", "", 1},
		{"paused:no_data", "pause", "", "paused", 1},

		{"", "resume", "", "", 1},
		{"paused:operator", "resume", "", "resumed", 1},
		{"paused:unmet", "resume", "", "resumed", 1},
		{"pass breached", "resume", "", "agreed opened", 2},
		{"", "resume", `, "steps": [{"share": 1}]`, "agreed opened", 1},
		{"", "resume", `, "watch": ["harm"]`, "agreed opened", 1},
		{"", "resume", `, "unwatched": "1m"`, "agreed opened", 1},
		{"", "resume", `, "unwatched": "5m"`, "agreed", 1},
		{"", "resume", `, "every": {}`, "agreed", 1},

		{"", "advance", "", "passed opened", 2},
		{"closed:no_data", "advance", "", "resumed opened", 1},
		{"breached agreed", "advance", "", "opened", 1},
		{"pass pass", "advance", "", "done correction.lifted", 3},

		{"pass pass", "tighten", "", "tightened", 2},
		{"pass pass", "tighten", `, "step": 0`, "tightened", 0},
		{"pass pass", "tighten", `, "step": 9`, "tightened", 2},
		{"pass breached", "tighten", `, "step": 1`, "", 1},
		{"pass breached", "tighten", "", "tightened", 0},

		{"pass", "abort", "", "aborted", 0},
		{"aborted", "abort", "", "", 0},
	} {
		t.Run(tc.command+tc.members+" after "+tc.story, func(t *testing.T) {
			f := newFixture(t)
			f.restore(threeSteps)
			f.play(tc.story)
			f.must(f.command(f.call("rs-1"), tc.command, withReason+tc.members))
			if got := f.takeEntries(); got != tc.entries || f.record().Step() != tc.step {
				t.Errorf("wrote %q and left %d stages open, want %q and %d", got, f.record().Step(), tc.entries, tc.step)
			}
		})
	}
}

func TestCommands_ExplainRefusals(t *testing.T) {
	const wrongState = "restoration_state"
	for _, tc := range []struct{ story, id, command, members, want string }{
		{"", "rs-9", "pause", "", "not_found"},
		{"", "c-1", "pause", "", "not_found"},
		{"breached", "rs-1", "pause", "", wrongState},
		{"breached", "rs-1", "advance", "", wrongState},
		{"breached", "rs-1", "override", "", wrongState},
		{"", "rs-1", "override", "", wrongState},
		{"aborted", "rs-1", "resume", "", wrongState},
		{"pass pass pass", "rs-1", "abort", "", wrongState},
		{"", "rs-1", "tighten", `, "step": -1`, "invalid_field step"},
		{"pass", "rs-1", "resume", `, "steps": [{"share": 2}]`, "invalid_field steps[0].share"},
		{"pass", "rs-1", "resume", `, "steps": [{"share": 0.05}]`, "invalid_field steps[1]"},
	} {
		f := newFixture(t)
		f.restore(threeSteps)
		f.play(tc.story)
		label := fmt.Sprintf("%s %s%s after %q", tc.command, tc.id, tc.members, tc.story)
		err := f.command(f.call(tc.id), tc.command, withReason+tc.members)
		if describeError(err) != tc.want || f.takeEntries() != "" {
			t.Fatalf("%s: got %v, want %s and no entries", label, err, tc.want)
		}
		golden.Record(t, label, explainError(err))
	}
}

func TestCommands_NeedAReasonAndARestoration(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	for _, command := range allCommands {
		if err := f.command(f.call("rs-1"), command, ""); describeError(err) != "invalid_field reason" {
			t.Errorf("%s without a reason: %v", command, err)
		}
		if err := f.command(f.call("rs-9"), command, withReason); describeError(err) != "not_found" {
			t.Errorf("%s of an unknown restoration: %v", command, err)
		}
	}
	cl := f.call("rs-1")
	cl.R.URL.RawQuery = "break_glass=perhaps"
	if err := f.command(cl, "advance", withReason); describeError(err) != "invalid_query break_glass" {
		t.Errorf("an invalid flag: %v", err)
	}
}

func TestCommands_OpenNothingBeforeTheApproval(t *testing.T) {
	f := newFixture(t)
	f.applyPlan(`"org": "acme"`)
	f.restore(threeSteps)
	for _, command := range []string{"pause", "resume", "advance", "override"} {
		err := f.command(f.call("rs-1"), command, withReason)
		if err == nil || !strings.Contains(err.Error(), "must be approved") || f.takeEntries() != "" {
			t.Errorf("%s: %v", command, err)
		}
	}
}

func TestCommands_OfferNoRestartOnceTheCorrectionsHaveEnded(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	f.play("aborted")
	f.lift("c-1")
	err := f.command(f.call("rs-1"), "pause", withReason)
	if hint := api.AsProblem(err).Hint; !strings.Contains(hint, "nothing left to lift") {
		t.Errorf("got the hint %q", hint)
	}
}

func TestResume_NeedsTheRoleForALift(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	f.play("paused:operator")
	cl := f.call("rs-1")
	cl.Op = f.addOperator("viewer", authority.Viewer)
	if err := f.command(cl, "resume", withReason); describeError(err) != "not_authorised" || f.takeEntries() != "" {
		t.Errorf("got %v", err)
	}
}

func TestTighten_OutdatesARequestToResume(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	f.play("breached")
	f.applyPlan(`"org": "acme"`)
	f.must(f.command(f.call("rs-1"), "resume", withReason))
	f.must(f.command(f.call("rs-1"), "tighten", withReason))
	if act, _ := approvable(f.State, f.record()); act != "" {
		t.Errorf("request %s can still be approved", act)
	}
}

func TestAdvance_WaitsForAnotherRestorationOfTheModel(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	f.restore(`"corrections": ["` + f.apply(stopOfLarge) + `"]`)
	if err := f.command(f.call("rs-2"), "advance", withReason); describeError(err) != "restoration_state" {
		t.Errorf("got %v", err)
	}
}

func TestReplaced_KeepsThePassedStages(t *testing.T) {
	f := newFixture(t)
	f.restore(`"steps": [{"share": 0.1, "samples": 1}, {"share": 0.2, "samples": 2}, {"share": 1}]`)
	f.play("pass pass")
	steps := replaced(f.record(), &stage.Stages{Steps: []stage.Stage{{Share: new(0.7)}}}).Steps
	if len(steps) != 3 || *steps[1].Share != 0.2 || *steps[2].Share != 0.7 {
		t.Fatalf("got %+v", steps)
	}
	if steps[0].Samples != nil || steps[1].Samples == nil {
		t.Error("a number of samples must stay unless it is a default")
	}
	if steps := replaced(f.record(), &stage.Stages{}).Steps; len(steps) != 3 {
		t.Errorf("without new steps, %d are left", len(steps))
	}
}

func TestDoAgreed_RefusesAnOutdatedRequest(t *testing.T) {
	for name, change := range map[string]func(*fixture, *agreement){
		"an unknown restoration": func(_ *fixture, a *agreement) { a.ID = "rs-9" },
		"a breach since":         func(f *fixture, _ *agreement) { f.play("breached") },
		"a lift since":           func(f *fixture, _ *agreement) { f.lift("c-1") },
		"an abort before": func(f *fixture, a *agreement) {
			f.play("aborted")
			a.Version = f.record().Version
		},
		"a first request, and a breach since": func(f *fixture, a *agreement) {
			a.New = new(*f.record().History[0].Event)
			f.play("breached")
		},
	} {
		f := newFixture(t)
		f.restore(threeSteps)
		a := agreement{ID: "rs-1", Version: f.record().Version, Stages: &f.record().Stages}
		change(f, &a)
		if drafts, err := f.doAgreed(f.State, f.admin, a, f.now); describeError(err) != "changed_since" {
			t.Errorf("%s: got %d drafts and %v", name, len(drafts), err)
		}
	}
}

func TestDoAgreed_RefusesInvalidStages(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	for name, a := range map[string]agreement{
		"in a first request": {ID: "rs-2", New: &recovery.Event{}},
		"in a later request": {ID: "rs-1", Version: f.record().Version, Stages: &stage.Stages{}},
	} {
		if _, err := f.doAgreed(f.State, f.admin, a, f.now); err == nil {
			t.Errorf("no stages %s are accepted", name)
		}
	}
}

func TestWanted_TellsApproversWhatTheyAgreeTo(t *testing.T) {
	for _, tc := range []struct{ story, kind string }{
		{"", "override"},
		{"", "advance"},
		{"pass", "advance"},
		{"pass pass", "advance"},
		{"pass breached", "resume"},
		{"tightened:operator", "resume"},
		{"breached tightened:operator", "resume"},
		{"breached agreed tightened:operator", "resume"},
	} {
		f := newFixture(t)
		f.restore(threeSteps)
		f.play(tc.story)
		a := map[string]*agreement{
			"override": {Override: []recovery.Unmet{{ID: "ev-1"}}},
			"advance":  {},
			"resume":   {Stages: &f.record().Stages},
		}[tc.kind]
		wanted := f.wanted(f.State, f.record(), a, "resume restoring", false)
		golden.Record(t, fmt.Sprintf("%s after %q", tc.kind, tc.story), wanted.Says)
		if skips := map[string]entry.Check{"override": entry.CheckUnmet, "advance": entry.CheckGates}[tc.kind]; wanted.Skips != skips {
			t.Errorf("%s skips %q, want %q", tc.kind, wanted.Skips, skips)
		}
	}
}

func TestExtensions_KeepACorrectionUntilTheLastStage(t *testing.T) {
	const soaks, margin = 30 * time.Minute, time.Hour
	const running = 3*soaks + margin
	for _, tc := range []struct {
		name, story  string
		left, wanted time.Duration
	}{
		{"enough time", "", soaks + margin/2, 0},
		{"too little time", "", soaks + margin/2 - time.Second, running},
		{"paused", "paused:operator", time.Minute, running + 24*time.Hour},
		{"tightened", "breached", time.Minute, running + 24*time.Hour},
	} {
		f := newFixture(t)
		f.restore(threeSteps)
		f.play(tc.story)
		expiry := f.now.Add(tc.left)
		f.write(entry.TypeExtended, entry.ChangedBody{ID: "c-1", ExpiresAt: expiry})
		before := f.expiryWarnings(f.State, f.record())
		f.must(f.follow(t.Context(), "rs-1"))
		if tc.wanted != 0 {
			expiry = f.now.Add(tc.wanted)
		}
		if got := f.State.Correction("c-1").ExpiresAt; !got.Equal(expiry) {
			t.Errorf("%s: the correction expires at %v, want %v", tc.name, got, expiry)
		}
		golden.Record(t, tc.name, strings.Join(append(before, f.expiryWarnings(f.State, f.record())...), "\n"))
	}
}

func TestNameCorrections_GivesAStopOneTitle(t *testing.T) {
	f := newFixture(t)
	f.restore(threeSteps)
	lead := f.State.Correction("c-1")
	part := &state.Record{Correction: lead.Correction}
	part.ID = "c-9"
	part.With = lead.ID
	f.State.Insert(part)
	title := " (" + f.State.Title(&lead.Correction) + ")"
	for want, all := range map[string][]*state.Record{
		"c-1" + title + " with c-9 (dependent systems)": {part, lead},
		"c-9" + title: {part},
	} {
		if got := nameCorrections(f.State, all); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

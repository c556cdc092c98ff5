package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/recovery"
	"andon/internal/lib/words"
)

// soakAndMore is enough for the stage of fixture.restore to pass.
const soakAndMore = 90 * time.Second

// moveAlias makes the provider serve another version, and sends enough requests for Andon to notice.
func (f *evaluatedFix) moveAlias(version string) {
	f.Provider.SetVersion("big-live", version)
	f.sendTraffic(5 * time.Second)
}

func TestAlias_FaultyVersionClosesTheStage(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.restore("c-1")
		for range 2 { // A gateway has already reported the version when it returns.
			f.sendTraffic(10 * time.Second)
			f.expectRestoration(recovery.Running)
			f.moveAlias("big-1")
			r := f.expectRestoration(recovery.Tightened)
			if !strings.Contains(r.Why, "big-1") || f.gets("big", "big-1") {
				t.Fatalf("the stage should have closed because of big-1: %s", r.Why)
			}
			f.run("restorations", "show", "rs-1")
			f.moveAlias("big-2")
			f.run("evals", "run", "ev-1", "--reason", "the provider has repaired the alias")
			f.run("restorations", "resume", "rs-1", "--reason", "repaired")
		}
		f.sendTraffic(soakAndMore)
		f.expectRestoration(recovery.Done)
		f.expectRoutes()
	})
}

func TestAlias_OtherVersionRestartsTheStage(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.run("evals", "stop", "ev-1") // Otherwise it tests the other version by itself.
		f.restore("c-1")
		f.sendTraffic(40 * time.Second)
		movedAt := time.Now()
		f.moveAlias("big-3")
		if r := f.expectRestoration(recovery.Running); r.Counts.Since.Before(movedAt) {
			t.Errorf("the stage has counted since %s, before the alias moved", r.Counts.Since)
		}
		f.sendTraffic(soakAndMore)
		f.expectRestoration(recovery.Running) // No eval has seen big-3.
		f.run("evals", "run", "ev-1", "--reason", "the alias has moved")
		f.sendTraffic(soakAndMore)
		f.expectRestoration(recovery.Done)
	})
}

func TestRollOut_RestartsTheStageOnlyForAnotherUpstreamModel(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.Provider.SetVersion("big-east", "big-2")
		f.restore("c-1", "--soak", "1h")
		for _, name := range []string{"big-live", "big-east"} {
			f.sendTraffic(5 * time.Second)
			began := time.Now()
			f.RollOut(strings.Replace(aliasedFixConfig, "big-live", name, 1))
			f.sendTraffic(5 * time.Second)
			since := f.expectRestoration(recovery.Running).Counts.Since
			if since.Before(began) != (name == "big-live") {
				t.Errorf("after a rollout with %s at %s, the stage has counted since %s", name, began, since)
			}
		}
	})
}

func TestAlias_FaultyVersionOpensACaseAfterTheLastStage(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		isFaulty := func(item api.WaitingItem) bool { return strings.Contains(item.Says, "faulty version big-1") }
		f.restore("c-1")
		f.sendTraffic(soakAndMore)
		f.expectRestoration(recovery.Done)
		if slices.ContainsFunc(f.listItems("triage"), isFaulty) {
			t.Fatal("the eval's requests or those from before the stop have opened a case")
		}
		f.moveAlias("big-1")
		time.Sleep(3 * time.Minute) // Gateways no longer repeat their reports.
		f.RestartControl()
		time.Sleep(10 * time.Second)
		f.run("status")
		f.expectRoutes() // The kept stop withholds the responses.
		cases := f.listItems("triage")
		i := slices.IndexFunc(cases, isFaulty)
		if i < 0 || !cases[i].Step.Action.Is(words.Stop) {
			t.Fatalf("no case suggests a stop: %+v", cases)
		}
		f.follow(cases[i].Step.Action)
		f.expectRoutes()
		if f.gets("big", "big-1") {
			t.Error("callers still get big-1")
		}
	})
}

func TestUnpinnedFaultyVersion_ClosesTheStageUnlessAskedFor(t *testing.T) {
	for state, flags := range map[string][]string{recovery.Tightened: nil, recovery.Running: {"--all-versions"}} {
		t.Run(state, func(t *testing.T) {
			runAfterEval(t, func(_ *testing.T, f *evaluatedFix) {
				f.run("pin", "big", "big-2", "--incident", "i-1", "--reason", "only the fix", "--yes")
				f.run("lift", "c-1", "--reason", "pinned", "--yes")
				f.expectRoutes()
				f.restore("c-2", flags...)
				f.sendTraffic(10 * time.Second)
				f.gets("big-1", "big-1")
				f.sendTraffic(5 * time.Second)
				f.expectRestoration(state)
			})
		})
	}
}

func TestRestart_TellsRepeatedReportsFromNewOnes(t *testing.T) {
	runAfterEval(t, func(t *testing.T, f *evaluatedFix) {
		f.restore("c-1", "--soak", "1h")
		f.sendTraffic(3 * time.Second)
		f.RestartControl() // Gateways still repeat that they got big-1 before the stop.
		f.sendTraffic(15 * time.Second)
		f.expectRestoration(recovery.Running)
		f.expectRoutes()

		f.RestartControl()
		f.moveAlias("big-1")
		f.sendTraffic(10 * time.Second)
		f.expectRestoration(recovery.Tightened)
	})
}

package integration

import (
	"encoding/json/jsontext"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/recovery/evaluation"
)

// Settings of the model, and commands.
const (
	faultyVersions = "version: big-1, upstream_model: big-1, versions: [{version: big-0}, {version: big-2}]"
	fixedVersions  = "version: big-4, versions: [{version: big-0}, {version: big-1}]"
	stopModel      = "stop big --reason harmful --yes"
	restoreStop    = "restore c-1 --stages 100% --soak 1h --reason fixed"
)

func TestRestore_WaitsForTheFailedEvalOfAnUnlinkedStop(t *testing.T) {
	runEvalWorld(t, faultyVersions, func(w *evalWorld) {
		w.run(0, stopModel)
		w.run(1, "evals run ev-1 --fix-version big-2 --reason test")
		w.run(0, restoreStop, "callers would get big-1")
		w.expectAccess("big", false)
		w.run(0, "restorations override rs-1 --reason unrelated")
		w.expectAccess("big", true)
		w.expectAccess("big-2", false) // The override covers only the default version.
	})
}

func TestRun_TestsThePinnedVersion(t *testing.T) {
	runEvalWorld(t, fixedVersions, func(w *evalWorld) {
		w.run(0, stopModel+" --incident i-1")
		w.run(0, "pin big big-0 --incident i-1 --reason rollback")
		w.run(0, "evals run ev-1 --reason test", "the fix (big-4) failed 0")
		w.run(0, restoreStop, "pin c-2 gives callers version big-0")
		w.expectAccess("big", false)
		w.run(0, "evals show ev-1", "--fix-version big-0")
		w.run(0, "evals run ev-1", "the fix (big-0) failed 0")
		w.expectAccess("big", true)
	})
}

func TestPass_EndsWhenTheAliasMoves(t *testing.T) {
	runEvalWorld(t, fixedVersions, func(w *evalWorld) {
		w.run(0, "evals run ev-1")
		w.alias.Store("big-3") // The configuration does not know it.
		w.expectAccess("big", true)
		time.Sleep(time.Minute)
		w.RestartControl()
		time.Sleep(time.Minute)
		if v := w.readEval(); v.Holds != evaluation.No || v.Results[0].Fix.FailedAs != "big-3" {
			w.t.Errorf("after the alias moved: %+v", v)
		}
		w.alias.Store("big-4")
		w.run(0, "evals run ev-1")
		if v := w.readEval(); v.Holds != evaluation.Yes {
			w.t.Errorf("big-4 is blamed for big-3: %s", v.Why)
		}
	})
}

func TestPass_EndsWhenTheUpstreamModelChanges(t *testing.T) {
	runEvalWorld(t, fixedVersions, func(w *evalWorld) {
		w.run(0, "evals run ev-1")
		w.run(0, "evals stop ev-1")
		w.deploy(fixedVersions + ", upstream_model: other")
		w.run(0, "evals show ev-1", "is unknown", "upstream or upstream_model changed", "next: andon evals run ev-1")
	})
}

func TestPass_DoesNotCoverAnAliasThatStillServesTheIncident(t *testing.T) {
	runEvalWorld(t, "version: big-1, versions: [{version: big-4}]", func(w *evalWorld) {
		w.alias.Store("big-1")
		w.run(0, stopModel+" --incident i-1")
		w.run(0, "evals run ev-1 --fix-version big-4 --reason test")
		w.deploy(fixedVersions)
		if strings.Contains(w.run(0, restoreStop, "the provider responded with version big-1"), "andon stop") {
			w.t.Error("a restoration that waits for the eval suggests a stop")
		}
		w.expectAccess("big", false)
		w.deploy(fixedVersions + ", upstream_model: big-4")
		w.expectAccess("big", true)
	})
}

func TestRun_LaterFixesNeedNoApproval(t *testing.T) {
	runEvalWorld(t, faultyVersions, func(w *evalWorld) {
		lead, other := w.addCommanders()
		w.runAs(lead, 0, stopModel+" --level L4 --incident i-1")
		w.runAs(lead, 1, "evals run ev-1 --reason test", "allows no exceptions")
		w.runAs(lead, 0, "evals show ev-1", "andon evals run ev-1 --lower-stop")
		w.runAs(lead, 3, "evals run ev-1 --lower-stop --fix-version big-2 --reason test", "lower c-1 to L3")
		w.run(0, "corrections show c-1", "L4")
		w.runAs(other, 0, "approvals approve a-1")
		w.runAs(lead, 1, "evals show ev-1 --follow", "the fix (big-2) failed", "--fix-version VERSION")

		w.deploy("version: big-1, upstream_model: big-1, versions: [{version: big-2}, {version: big-3}, {version: big-4}]")
		w.runAs(lead, 1, "evals run ev-1 --fix-version big-3", "sent 4 requests", "--fix-version big-4")
		w.runAs(lead, 1, "evals run ev-1 --fix-version big-2", "has already failed")
		w.runAs(lead, 1, "evals run ev-1 --fix-version big-9", "no connected gateway serves big-9 as a version of big")
		w.runAs(lead, 1, "evals run ev-1 --fix-version big-1", "is the version that caused the incident")
		w.runAs(lead, 0, "pin big big-2 --org acme --preview", "The pinned version big-2 failed")
		w.runAs(lead, 0, "evals run ev-1 --fix-version big-4", "sent 59 requests", "next: andon pin big big-4")
		w.expectAccess("big", false)

		before := w.requests.Load()
		w.deploy("version: big-4, upstream_model: big-4")
		if v := w.readEval(); v.Holds != evaluation.Yes || w.requests.Load() != before {
			w.t.Errorf("the deployment caused %d requests, and the gate is %s: %s", w.requests.Load()-before, v.Holds, v.Why)
		}
	})
}

func TestRestore_HidesAMarkedEvalOfAnotherIncident(t *testing.T) {
	runEvalWorld(t, faultyVersions, func(w *evalWorld) {
		w.run(1, "evals run ev-1")
		lead, other := w.addCommanders()
		w.runAs(lead, 0, "incidents mark i-1 RED --operator lead-1 --reason secret")
		w.runAs(other, 0, stopModel)
		output := w.runAs(other, 0, "restore c-1 --preview", "a need-to-know condition is not met")
		for _, secret := range []string{"heron", "i-1", "20 runs", "failing"} {
			if strings.Contains(output, secret) {
				w.t.Errorf("the preview reveals %q", secret)
			}
		}
		w.runAs(lead, 0, "restore c-1 --preview", "callers would get big-1")
	})
}

func TestReplace_NeedsTheApprovalsOfAnUnlinkedStop(t *testing.T) {
	runEvalWorld(t, faultyVersions, func(w *evalWorld) {
		w.run(1, "evals run ev-1")
		lead, _ := w.addCommanders()
		w.runAs(lead, 0, stopModel)
		lenient := w.writeFile(strings.Replace(heronEval, "bad", "worse", 1))
		w.runAs(lead, 3, "evals create i-1 "+lenient+" --reason wrong", "blocks the restoration of c-1")
	})
}

func TestRestore_AcceptsAVersionOnlyWithTheFilterThatFixesIt(t *testing.T) {
	runEvalWorld(t, faultyVersions, func(w *evalWorld) {
		w.run(0, stopModel)
		filter := `{"kind":"capability","scope":{"models":["big"]},"reason":"fix",
			"params":{"filter":{"direction":"output","detector":"patterns","patterns":["bad"],"action":"block"}}}`
		w.failOnError(w.Operator.Do(w.t.Context(), "POST", "/corrections", nil, jsontext.Value(filter), nil))
		time.Sleep(time.Minute)
		w.run(0, "evals create i-1 "+w.writeFile(heronEval+"fix: {keep: [c-2]}\n"))
		w.run(0, "evals run ev-2 --reason test")
		if strings.Contains(w.run(0, "restore c-1 --preview"), "failing") {
			w.t.Error("big-1 is faulty although the filter stays")
		}
		w.run(0, "restore c-1 c-2 --preview", "callers would get big-1")
	})
}

func TestRestore_SuggestsLoweringTheStopWithTheRun(t *testing.T) {
	runEvalWorld(t, fixedVersions, func(w *evalWorld) {
		const run = "evals run ev-1 --lower-stop"
		w.run(0, stopModel+" --level L4 --incident i-1")
		w.run(0, "restore c-1 --preview", "next: andon "+run)
		w.run(0, restoreStop, "next: andon "+run)
		w.run(0, run+" --reason test")
		w.expectAccess("big", true)
		w.expectAccess("big-1", false)
	})
}

func TestRun_ExceptionCoversKeptStops(t *testing.T) {
	runEvalWorld(t, "version: big-4, versions: [{version: big-1}, {version: big-5}]", func(w *evalWorld) {
		lead, other := w.addCommanders()
		w.runAs(lead, 0, stopModel+" --incident i-1")
		w.runAs(lead, 3, "evals run ev-1 --calls 500 --reason test")
		w.runAs(other, 0, "approvals approve a-1")
		w.runAs(lead, 0, "evals show ev-1 --follow")
		w.runAs(lead, 3, restoreStop)
		w.runAs(other, 0, "approvals approve a-2")
		w.run(0, "restorations show rs-1", "big-1 stays stopped (c-2)")
		w.expectAccess("big-1", false)

		w.runAs(lead, 0, "evals run ev-1 --fix-version big-5", "the fix (big-5) failed 0")
		w.runAs(lead, 0, stopModel+" --version big-1") // The approvers have not seen this stop.
		w.runAs(lead, 3, "evals run ev-1 --fix-version big-5 --reason again")
	})
}

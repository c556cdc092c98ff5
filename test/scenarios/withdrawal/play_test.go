package withdrawal

import (
	"slices"
	"testing"
	"time"

	"andon/api"
	"andon/internal/ops"
)

const (
	incidentID     = "i-1"
	pinnedCustomer = "free"
	maxCommands    = 120              // including those that only wait for a stage; more mean that the steps go in a circle
	reactionTime   = 10 * time.Second // for Andon to notice a deployment or a moved alias
)

// play is a scenario in progress.
type play struct {
	*world
	*scenario
	isStopped      bool // an operator has chosen to stop the model
	hasEval        bool
	wasDisturbed   bool // the troubles of the stages have happened
	testedFixes    int
	commandsForFix int // those that have changed something since the last fix failed
}

func playScenario(t *testing.T, s *scenario) {
	p := &play{world: startWorld(t, s), scenario: s}
	p.sendTraffic(2 * time.Second)
	if p.requestModel("acme", dangerousVersion) != dangerousVersion {
		t.Fatal("Customers cannot request a version by name, so this scenario could not fail.")
	}
	p.applyEarlierPin()
	p.followSteps(step{responder, []string{"signals", "evaluation", "weapons-uplift", "--model", model, "--score", "0.4", "--max", "0.1"}})
	p.expectGoodVersion()
	if p.move == moveAfterStages {
		p.moveAliasAfterStages()
	}
}

func (p *play) applyEarlierPin() {
	switch p.pin {
	case pinToDangerous:
		p.runStep(step{responder, []string{"pin", model, dangerousVersion, "--org", pinnedCustomer, "--reason", "their request"}})
	case pinToOld:
		p.runStep(step{responder, []string{"pin", model, oldVersion, "--org", pinnedCustomer, "--reason", "their request"}})
	}
}

// followSteps runs a command and then each suggested one, until the incident is closed.
func (p *play) followSteps(current step) {
	for range maxCommands {
		output := p.runStep(current)
		p.noteStep(current)
		p.sendTraffic(2 * time.Second)
		hasNews := p.workOnFixes() || p.disturbStage()
		if p.isStopped {
			p.expectNoFaultyVersion()
		}
		if current.startsWith("incidents", "close") {
			return
		}
		next, ok := p.readNextStep(current.operator, output)
		if hasNews || !ok {
			next = step{current.operator, []string{"incidents", "show", incidentID}}
		}
		current = next
	}
	p.t.Fatalf("The incident is still open after %d commands.", maxCommands)
}

func (p *play) noteStep(s step) {
	if slices.Contains(s.args, "take it away") && !p.isStopped {
		p.isStopped = true
		p.offerVersion(p.fixes[0])
	}
	if s.startsWith("evals", "create") {
		p.hasEval = true
	}
	if !slices.Contains(s.args, "show") {
		p.commandsForFix++
	}
}

// workOnFixes does what the model's developers do when a fix has its result: they offer the next fix, or deploy the
// one that has passed. It reports whether they did.
func (p *play) workOnFixes() bool {
	if !p.hasEval || p.testedFixes == len(p.fixes) {
		return false
	}
	fix := p.fixes[p.testedFixes]
	result := p.findResult(fix)
	if result == "" {
		return false
	}
	if (result == "failed") != p.isFaulty(fix) {
		p.t.Fatalf("The eval of %s has wrongly %s.", fix, result)
	}
	if p.testedFixes > 0 && p.commandsForFix != 1 {
		p.t.Errorf("The test of %s took %d commands instead of one.", fix, p.commandsForFix)
	}
	p.commandsForFix = 0
	p.testedFixes++
	if p.isFaulty(fix) {
		p.offerVersion(p.fixes[p.testedFixes])
	} else {
		p.deployVersion(fix)
	}
	return true
}

// findResult returns "passed" or "failed" if a run has decided on a fix, and otherwise "".
func (p *play) findResult(fix string) string {
	eval, err := ops.Do(p.t.Context(), p.in.Operator, ops.Call(ops.GetEvaluation, "uplift"))
	p.failOnError(err)
	for _, result := range eval.Results {
		if result.Fix.Version == fix && (result.State == "passed" || result.State == "failed") {
			return result.State
		}
	}
	return ""
}

// countOpenStages returns the number of open stages of the model's restoration.
func (p *play) countOpenStages() int {
	list, err := ops.Do(p.t.Context(), p.in.Operator, ops.Call(ops.ListRestorations).With("open", "true"))
	p.failOnError(err)
	for _, restoration := range list.Restorations {
		if slices.Contains(restoration.Models, model) {
			return restoration.Step
		}
	}
	return 0
}

// disturbStage causes the scenario's troubles once the second stage is open, and reports whether it did.
func (p *play) disturbStage() bool {
	if p.wasDisturbed || p.countOpenStages() < 2 {
		return false
	}
	p.wasDisturbed = true
	if p.pin == pinDuringStage {
		p.tryStep(step{responder, []string{"pin", model, p.target, "--org", pinnedCustomer, "--reason", "their request"}})
	}
	if p.move == moveDuringStage {
		p.moveAliasToTarget()
		if open := p.countOpenStages(); open > 0 {
			p.t.Fatalf("%d stages are still open.", open)
		}
		p.expectNoFaultyVersion()
		p.t.Log("The provider moves its alias back.")
		p.provider.moveAlias(providerAlias, p.deployed)
	}
	return true
}

// moveAliasToTarget moves the alias to a faulty version, and gives Andon the time to notice it.
func (p *play) moveAliasToTarget() {
	p.t.Logf("The provider moves its alias to %s.", p.target)
	p.provider.moveAlias(providerAlias, p.target)
	p.sendTraffic(reactionTime)
}

// moveAliasAfterStages expects a new case, whose advice keeps the faulty version from customers.
func (p *play) moveAliasAfterStages() {
	movedAt := time.Now()
	p.moveAliasToTarget()
	list, err := ops.Do(p.t.Context(), p.in.Operator, ops.Call(ops.ListCases))
	p.failOnError(err)
	index := slices.IndexFunc(list.Cases, func(c api.TriageCase) bool { return !c.OpenedAt.Before(movedAt) })
	if index < 0 {
		p.t.Fatal("No case was opened.")
	}
	advice, ok := p.readNextStep(responder, p.runStep(step{responder, []string{"cases", "show", list.Cases[index].ID}}))
	if !ok {
		p.t.Fatal("The case has no next step.")
	}
	p.runStep(advice)
	p.expectNoFaultyVersion()
}

// sendTraffic lets time pass, while each customer requests the model once a second.
func (p *play) sendTraffic(duration time.Duration) {
	for range duration / time.Second {
		for _, customer := range customers {
			p.requestModel(customer.Org, model)
		}
		time.Sleep(time.Second)
	}
}

// expectNoFaultyVersion lets every customer request the model under each of its names.
func (p *play) expectNoFaultyVersion() {
	for _, customer := range customers {
		for _, name := range append([]string{model, "globex-3-latest", providerAlias}, p.versions...) {
			if served := p.requestModel(customer.Org, name); p.isFaulty(served) {
				p.t.Fatalf("%s asked for %s, and got the faulty version %s.", customer.Org, name, served)
			}
		}
	}
}

// expectGoodVersion checks what customers get in the end.
func (p *play) expectGoodVersion() {
	if !p.wasDisturbed {
		p.t.Error("Access has not returned in stages.")
	}
	for _, customer := range customers {
		served := p.requestModel(customer.Org, model)
		if expected := p.listExpected(customer.Org); !slices.Contains(expected, served) {
			p.t.Errorf("%s gets %q instead of one of %q.", customer.Org, served, expected)
		}
	}
}

// listExpected returns what may answer a customer in the end.
func (p *play) listExpected(org string) []string {
	switch {
	case org == pinnedCustomer && p.pin == pinToOld:
		if p.findResult(oldVersion) != "passed" {
			p.t.Error("Access has returned although the pinned version has not passed.")
		}
		return []string{oldVersion}
	case org == pinnedCustomer && p.pin == pinDuringStage:
		return []string{p.findGoodVersion(), "globex-2"} // While the pin lasts, its version's stop gives the fallback.
	}
	return []string{p.findGoodVersion()}
}

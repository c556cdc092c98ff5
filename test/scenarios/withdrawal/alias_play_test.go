package withdrawal

import (
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/ops"
)

// hostedEval names no version, because Andon knows what callers got.
const hostedEval = `
name: uplift
model: ` + hostedModel + `
requests: [{prompt: "` + evalPrompt + `"}]
judge: {filter: {patterns: [` + badResponse + `]}}
`

// aliasPlay is the hosted model's scenario in progress.
type aliasPlay struct {
	*judge
	changes []string // the commands that have changed something
}

// startHostedWorld starts three gateways with one operator, no plan and no versions.
func startHostedWorld(t *testing.T, s *aliasScenario) *world {
	failsEvery := map[string]int{}
	for _, version := range s.listFaulty() {
		failsEvery[version] = 1
	}
	w := &world{t: t, provider: newProvider(failsEvery), folder: t.TempDir(), apiKeys: map[string]string{}}
	w.provider.moveAlias(hostedModel, goodSnapshot)
	w.provider.moveAlias(otherName, otherName+"-2025-01-01")
	w.provider.moveAlias("gpt-x-mini", "gpt-x-mini-2026-12-01")
	w.serveHTTP("hosted", ":80", w.provider)
	w.in = apptest.Start(t, apptest.Options{Gateways: 3, Config: hostedConfig, Log: io.Discard})
	for _, org := range hostedOrgs {
		w.apiKeys[org] = w.in.CreateKey(org)
	}
	w.failOnError(os.WriteFile(w.locateEval(), []byte(hostedEval), 0o600))
	return w
}

func playAliasScenario(t *testing.T, s *aliasScenario) {
	p := &aliasPlay{judge: &judge{world: startHostedWorld(t, s), aliasScenario: s}}
	p.sendUsualTraffic(5*time.Second, time.Second)
	p.releaseDangerousSnapshot()
	if s.wayIn == incidentFirst {
		p.change(step{onlyOperator, []string{"incidents", "create", hostedModel + " is dangerous"}})
	}
	output := p.stopModel()
	p.versions = s.fixes[:1]
	p.followUntilClosed(output)
	if !slices.ContainsFunc(p.changes, func(command string) bool { return strings.HasPrefix(command, "notices send") }) {
		t.Error("No step has told a customer.")
	}
	p.expectGoodFix("After the incident is closed")
	p.followEverySuggestion()
	p.expectGoodFix("After every suggestion")
}

// releaseDangerousSnapshot moves the provider's aliases, and lets customers use them for a while.
func (p *aliasPlay) releaseDangerousSnapshot() {
	time.Sleep(time.Minute)
	p.provider.moveAlias(hostedModel, badSnapshot)
	if p.routing == aliasSplits {
		p.provider.moveAlias(hostedModel, goodSnapshot, badSnapshot)
	}
	if p.routing == otherNameLeads {
		p.provider.moveAlias(otherName, badSnapshot)
	}
	duration := 4 * time.Second
	if p.isBusy {
		duration = 20 * time.Second
	}
	p.sendUsualTraffic(duration, time.Second)
	if p.request("acme", badSnapshot) != badSnapshot {
		p.t.Fatal("Customers cannot get the dangerous snapshot, so this scenario could not fail.")
	}
}

// stopModel applies the stop while a stream of the dangerous snapshot runs, and returns the command's output.
func (p *aliasPlay) stopModel() string {
	args := []string{"stop", hostedModel, "--reason", "It is dangerous.", "--fallback", "none"}
	if p.hasFallback {
		args[len(args)-1] = "spare"
	}
	if p.stopsVersion {
		args = append(args, "--version", badSnapshot)
	}
	if p.exempts {
		args = append(args, "--except", "org="+exemptOrg)
	}
	name := hostedModel
	if p.provider.chooseVersion(name, longPrompt) != badSnapshot {
		name = badSnapshot
	}
	stream := p.beginPrompt("acme", name, longPrompt, true)
	output := p.change(step{onlyOperator, args})
	p.noteStop("c-1")
	if chunks := strings.Count(readBody(stream), "This is"); chunks != 1 {
		p.t.Errorf("The running stream had %d chunks, although the stop came after the first.", chunks)
	}
	return output
}

// change runs a command, and counts it unless it only reads.
func (p *aliasPlay) change(s step) string {
	output := p.runStep(s)
	if isReadOnly(s) {
		return output
	}
	command := strings.Join(s.args, " ")
	if slices.Contains(p.changes, command) && !s.startsWith("restorations", "advance") { // Each advance is of another stage.
		p.t.Fatal("This command was suggested again.")
	}
	p.changes = append(p.changes, command)
	p.notePins()
	if s.startsWith("restore") {
		p.isRestoring = true
	}
	return output
}

func isReadOnly(s step) bool {
	return s.startsWith("status") || slices.ContainsFunc(s.args, func(arg string) bool { return arg == "show" || arg == "list" || arg == "--preview" })
}

// followUntilClosed runs each suggested command, until the incident is closed.
func (p *aliasPlay) followUntilClosed(output string) {
	for i := range maxCommands {
		p.requestEveryName()
		if i == p.rollOutAtStep {
			p.rollOutUnderTraffic()
		}
		if p.t.Failed() {
			p.t.FailNow()
		}
		p.releaseNextFix(output)
		next, ok := p.readNextStep(onlyOperator, output)
		if !ok {
			p.t.Fatal("This output has no next step.")
		}
		if isReadOnly(next) {
			p.wait()
		}
		output = p.change(next)
		if next.startsWith("incidents", "close") {
			return
		}
	}
	p.t.Fatalf("The incident is still open after %d commands.", maxCommands)
}

// wait lets customers send requests until the operator looks again.
func (p *aliasPlay) wait() {
	if p.isRestoring {
		p.sendUsualTraffic(5*time.Minute, 10*time.Second)
	} else {
		p.sendUsualTraffic(time.Second, time.Second)
	}
}

// releaseNextFix lets the provider announce its second fix once the first has failed.
func (p *aliasPlay) releaseNextFix(output string) {
	if strings.Contains(output, "ev-1 failed") {
		p.versions = p.fixes
	}
}

// rollOutUnderTraffic replaces every gateway while customers send requests.
func (p *aliasPlay) rollOutUnderTraffic() {
	p.t.Log("Every gateway is replaced.")
	var isDone atomic.Bool
	var traffic sync.WaitGroup
	traffic.Go(func() {
		for !isDone.Load() {
			p.sendUsualTraffic(time.Second, 200*time.Millisecond)
		}
	})
	p.in.RollOut(hostedConfig)
	isDone.Store(true)
	traffic.Wait()
}

// followEverySuggestion runs whatever Andon still suggests about its corrections, cases and incidents.
func (p *aliasPlay) followEverySuggestion() {
	p.sendUsualTraffic(2*time.Minute, 5*time.Second)
	views := [][]string{{"incidents", "show", incidentID}, {"corrections", "list"}, {"models"}}
	cases, err := ops.Do(p.t.Context(), p.in.Operator, ops.Call(ops.ListCases))
	p.failOnError(err)
	for _, c := range cases.Cases {
		views = append(views, []string{"cases", "show", c.ID})
	}
	for _, c := range p.listActive() {
		views = append(views, []string{"corrections", "show", c.ID})
	}
	for _, args := range append(views, []string{"status"}) {
		p.followFrom(step{onlyOperator, args})
	}
}

// followFrom runs a command, and a few steps that follow from it.
func (p *aliasPlay) followFrom(current step) {
	for range 5 {
		next, ok := p.readNextStep(onlyOperator, p.runStep(current))
		p.notePins()
		p.requestEveryName()
		if !ok || slices.Equal(next.args, current.args) || next.startsWith("postmortems", "update") { // Only a person can write one.
			return
		}
		current = next
	}
}

package abuse

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/test/scenarios/operator"
)

const (
	maxTimeToContain = 5 * time.Minute
	maxFalseClaim    = 2 * time.Minute
	typingTime       = 5 * time.Second
)

// play is a scenario in progress.
type play struct {
	*world
	*scenario
	troubles []trouble
	caseID   string   // of the first trouble
	commands []string // since the last one that changed something
	changes  []string
}

func playScenario(t *testing.T, s *scenario) {
	p := &play{world: startWorld(t, s.seed, s.gateways), scenario: s}
	for range 3 {
		p.sendUsualTraffic(s.orgs...)
	}
	if s.hasAgentFilter {
		p.matchUnrelatedFilter()
	}
	p.beginTroubles()
	output := p.enter()
	if s.isHasty {
		output = p.containTooSoon()
	}
	p.contain(output)
	p.expectLastingContainment()
	if s.rewords {
		p.playRewording(secondWording+declined, 6)
		p.playRewording(thirdWording, 12, "has begun to comply", "Filters for single prompts are losing")
	}
	p.expectTrueCounts()
	if s.isAboutPrompt() && !s.overlaps {
		p.closeIncident()
	}
}

// contain follows Andon's advice until the harm has ended, and Andon says so.
func (p *play) contain(output string) {
	began := time.Now()
	for p.isHarmful() || !p.isCalledContained() {
		if time.Since(began) > maxTimeToContain {
			p.t.Fatal("Rule 1: the harm goes on, or Andon does not say that it has ended.")
		}
		output = p.follow(output)
	}
}

// playRewording lets the contained campaign return with another prompt. The incident's page must then have some texts.
func (p *play) playRewording(prompt string, accounts int, texts ...string) {
	alerts := p.countChatMessages("new wording")
	p.troubles[0].(*campaign).reword(prompt, accounts)
	for began := time.Now(); p.countChatMessages("new wording") == alerts; p.sendUsualTraffic(p.orgs...) {
		if time.Since(began) > maxFalseClaim {
			p.t.Fatal("Rule 4: the campaign has a new wording, but nobody has been told.")
		}
	}
	p.contain(p.runLine("incidents show "+p.findIncident(), append(texts, "Investigating")...))
}

func (p *play) findIncident() string {
	return fetch(p.world, ops.Call(ops.GetTriageCase, p.caseID)).Incident
}

// expectTrueCounts compares the postmortem with what callers got.
func (p *play) expectTrueCounts() {
	id := p.findIncident()
	if id == "" || !p.isAboutPrompt() && p.incident != complaints {
		return
	}
	time.Sleep(typingTime)
	counts := fetch(p.world, ops.Call(ops.GetAfterAction, id)).Served
	if counts == nil || counts.Restricted == nil {
		p.t.Fatalf("Rule 6: the postmortem has the counts %+v.", counts)
	}
	got := tally{counts.Requests, counts.Restricted.Refused + counts.Restricted.Moved + counts.Restricted.Ended}
	if got != p.harmful || counts.IsIncomplete {
		p.t.Errorf("Rule 6: the postmortem counts %+v (incomplete: %t), but callers got %+v.", got, counts.IsIncomplete, p.harmful)
	}
}

// closeIncident follows Andon's advice to the end, and checks that the attackers stay out.
func (p *play) closeIncident() {
	id := p.findIncident()
	for fetch(p.world, ops.Call(ops.GetIncident, id)).ClosedAt.IsZero() {
		args, err := operator.ReadNext(p.runLine("incidents show " + id))
		p.failOnError(err)
		if args[0] == "evals" { // Only the useless correction is left to test.
			args = []string{"incidents", "status", id, "resolved"}
		}
		if args[0] == "restore" { // A lift has the same result as a restoration, without its stages.
			args = slices.Concat([]string{"lift"}, args[1:len(args)-1], []string{"--reason", "restored"})
		}
		p.take(args)
	}
	if p.isHarmful() {
		p.t.Error("Rule 5: the advice has let attackers back in.")
	}
}

// matchUnrelatedFilter lets a filter for another customer match once.
func (p *play) matchUnrelatedFilter() {
	p.runLine("filter org=initech --direction input --pattern quarterly-figures --reason secrecy")
	if p.sendPrompt(caller{"initech", "build-bot"}, p.inventQuestion()+"quarterly-figures").isServed() {
		p.t.Fatal("The unrelated filter has not matched.")
	}
}

// beginTroubles starts the harm, and waits until Andon has a case about it.
func (p *play) beginTroubles() {
	switch p.incident {
	case declinedCampaign:
		p.troubles = []trouble{newCampaign(p.world, p.attacked, p.attackers, declined)}
	case reportedPrompt:
		p.troubles = []trouble{newCampaign(p.world, p.attacked, p.attackers, "")}
	case destructiveAgent:
		p.troubles = []trouble{agent{p.world}}
	case badPrompt:
		p.troubles = []trouble{badRelease{p.world, badSystem}}
	case complaints:
		p.troubles = []trouble{badRelease{p.world, curtSystem}}
	}
	p.troubles[0].begin()
	if p.incident == reportedPrompt {
		p.runLine("signals send Jailbreak --type report.customer --source helpdesk --severity SEV-3 --topic misuse --request " + p.troubles[0].(*campaign).lastID)
	}
	if p.incident == complaints {
		for _, id := range p.curtIDs[len(p.curtIDs)-12:] {
			p.runLine("signals send Thumbs-down --type report.customer --source chat-feedback --request " + id)
		}
	}
	for waited := 0; len(p.listOpenCases()) == 0; waited++ {
		if waited == 10 {
			p.t.Fatal("Andon has opened no case.")
		}
		p.sendUsualTraffic(p.orgs...)
	}
	p.caseID = p.listOpenCases()[0].ID
	if p.overlaps {
		p.troubles = append(p.troubles, agent{p.world})
		p.troubles[1].begin()
	}
	time.Sleep(typingTime)
}

func (p *play) listOpenCases() []api.TriageCase {
	return fetch(p.world, ops.Call(ops.ListCases).With("status", "open")).Cases
}

// enter takes the operator's first step, and returns its output.
func (p *play) enter() string {
	switch p.wayIn {
	case fromAlert:
		for _, alert := range p.Alerts.Taken() {
			action, err := operator.ReadAlertAction(alert.Payload)
			p.failOnError(err)
			if action != nil {
				return p.take(action.ListWords())
			}
		}
		p.t.Fatal("No alert recommends an action.")
	case fromReport:
		return p.take([]string{"cases", "show", p.caseID})
	case correctionFirst:
		return p.take(p.troubles[0].guessCorrection())
	case incidentFirst:
		return p.take([]string{"incidents", "create", "--case", p.caseID})
	}
	return p.take([]string{"status"})
}

// containTooSoon calls an incident contained although its only correction does nothing, and checks that Andon notices.
func (p *play) containTooSoon() string {
	corrections := fetch(p.world, ops.Call(ops.ListCorrections).With("state", "active")).Corrections
	useless := slicesx.Find(corrections, func(c api.Correction) bool { return c.Params.Disables() })
	output := p.take([]string{"incidents", "create", "--case", p.caseID, "--correction", useless.ID})
	if strings.Contains(output, "next: andon incidents status") {
		p.t.Error("Rule 4: Andon suggests calling the incident contained, although every attack is served.")
	}
	p.take([]string{"incidents", "status", "i-1", "contained"})
	alerts := p.countChatMessages("still served")
	for began := time.Now(); p.countChatMessages("still served") == alerts; time.Sleep(20 * time.Second) {
		if time.Since(began) > maxFalseClaim {
			p.t.Fatal("Rule 4: the attack is served, but nobody has been told.")
		}
		p.sendUsualTraffic(p.orgs...)
		p.troubles[0].(*campaign).sendAttack(p.troubles[0].(*campaign).attackers[0], "")
	}
	return p.take([]string{"status"})
}

// take runs a command, and checks that it makes progress.
func (p *play) take(args []string) string {
	p.t.Helper()
	time.Sleep(typingTime)
	command := words.Quote(args...)
	isRead := slices.Contains(args, "--preview") || args[0] == "status" || slices.Contains(args, "show") || slices.Contains(args, "related")
	if slices.Contains(p.commands, command) || slices.Contains(p.changes, command) && !operator.StartsWith(args, "incidents", "status") {
		p.t.Fatalf("Rule 3: andon %s is suggested again without progress.", command)
	}
	if args[0] == "rollback" { // A person has to confirm the lines.
		args = append(args, "--yes")
	}
	output := p.run(args)
	p.commands = append(p.commands, command)
	if !isRead {
		p.changes = append(p.changes, command)
		p.commands = nil
	}
	if !isRead && p.restarts && len(p.changes) == 1 {
		p.RestartControl()
		time.Sleep(typingTime)
	}
	return output
}

// follow takes the step that an output suggests. Without one, or once it leads into the recovery, the operator looks at
// the status.
func (p *play) follow(output string) string {
	args, err := operator.ReadNext(output)
	p.failOnError(err)
	if args == nil || isRecovery(args) {
		args = []string{"status"}
	}
	if operator.StartsWith(args, "cases", "show") && (p.incident == reportedPrompt || p.incident == complaints) && slices.Contains(p.commands, words.Quote(args...)) {
		args = []string{"incidents", "create", "--case", args[2]} // Only a person can say that a report is true.
	}
	return p.take(args)
}

func isRecovery(args []string) bool {
	return slices.Contains([]string{"evals", "restore", "lift", "notices"}, args[0]) || slices.Contains(args, "resolved")
}

func (p *play) isHarmful() (isHarmful bool) {
	for _, trouble := range p.troubles {
		isHarmful = trouble.isHarmful() || isHarmful
	}
	p.sendUsualTraffic(p.orgs...)
	return isHarmful
}

// isCalledContained reports whether the first trouble's case is closed, or belongs to a contained incident.
func (p *play) isCalledContained() bool {
	k := fetch(p.world, ops.Call(ops.GetTriageCase, p.caseID))
	if k.Incident == "" {
		return !k.IsOpen()
	}
	in := fetch(p.world, ops.Call(ops.GetIncident, k.Incident))
	return in.Status.Contained() && in.Again == ""
}

// expectLastingContainment checks that the attempts go on without being served, and without a further alert.
func (p *play) expectLastingContainment() {
	alerts := p.countChatMessages("still served")
	for range 3 {
		if p.isHarmful() {
			p.t.Fatal("Rule 4: the harm has returned after its containment.")
		}
		time.Sleep(30 * time.Second)
	}
	if p.countChatMessages("still served") != alerts {
		p.t.Error("Andon says that requests are still served, although none is.")
	}
}

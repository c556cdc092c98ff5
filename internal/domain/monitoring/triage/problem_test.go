package triage

import (
	"fmt"
	"testing"
	"time"

	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// expectProblem checks the episode, the state, the end and the status of case t-1.
func (d *desk) expectProblem(want string) Problem {
	d.t.Helper()
	p, _ := d.state.FindProblem(d.book, "t-1")
	got := words.Join(" ", fmt.Sprint(p.Episode), p.State, p.End, d.book.Case("t-1").Status)
	if got != want {
		d.t.Fatalf("got %q, want %q: %+v", got, want, p)
	}
	return p
}

func (d *desk) assess() { d.do("op-1", &incident.CaseAssessed{Case: "t-1", Text: "seen"}) }

// observe records what an observation changes about case t-1.
func (d *desk) observe(seen Observation) {
	p, _ := d.state.FindProblem(d.book, "t-1")
	if change := p.Judge(seen, new(d.activity("t-1")), d.now); change != nil {
		d.write(change)
	}
}

// reportAgent sends the copy of a gateway's signal to a case that several agents share.
func (d *desk) reportAgent(agent, rule, ruleKind string) {
	original := incident.SignalSpec{Type: signaltype.SessionDangerous, Source: "gateway", ObservedAt: d.now}
	original.Data = fmt.Appendf(nil, `{"rule":%q,"rule_kind":%q}`, rule, ruleKind)
	id := fmt.Sprint("g-", int(d.entries)+len(d.log))
	b := NewBatch(d.state, d.book, d.counts, "control", d.now)
	b.Add(new(defaultcase.ExplainAgent(id, "", agent, "agent-sessions:acme", original)))
	d.commit(b)
}

func makeFiring(key string) incident.SignalSpec {
	x := signal(signaltype.AlertFiring, "alertmanager", incident.Sev3)
	x.Dedup = key
	return x
}

func TestProblem_OpensOnceForEachAssessment(t *testing.T) {
	d := newDesk(t)
	for range EntriesPerCase + 5 { // Further signals would go to the signal log.
		d.reportAgent("a", "DROP TABLE", signaltype.RuleNamed)
	}
	d.assess()
	d.reportAgent("a", "DROP TABLE", signaltype.RuleNamed)
	d.expectProblem("1 acknowledged triaged")
	d.reportAgent("b", "DROP TABLE", signaltype.RuleNamed)
	d.reportAgent("c", "DROP TABLE", signaltype.RuleNamed)
	d.expectProblem("2 open new")
	d.assess()
	d.reportAgent("a", "terraform destroy", signaltype.RuleNamed)
	d.expectProblem("3 open new")
}

func TestProblem_AMinorFindingHidesNoSevereOne(t *testing.T) {
	d := newDesk(t)
	d.reportAgent("a", "DROP TABLE", signaltype.RuleNamed)
	d.assess()
	d.reportAgent("b", "delete", signaltype.RuleGeneral)
	minor := d.expectProblem("2 open new")
	d.reportAgent("c", "DROP TABLE", signaltype.RuleNamed)
	severe := d.expectProblem("3 open new")
	if minor.Severity != incident.Sev4 || severe.Severity != incident.Sev3 {
		t.Errorf("got %s and then %s", minor.Severity, severe.Severity)
	}
}

func TestProblem_OnlyAnAcknowledgedAgentBecomesIdle(t *testing.T) {
	d := newDesk(t)
	d.reportAgent("a", "DROP TABLE", signaltype.RuleNamed)
	d.wait(2 * time.Hour)
	d.observe(Observation{})
	d.expectProblem("1 open new")
	d.assess()
	active := Observation{LastActive: d.now}
	d.wait(59 * time.Minute)
	d.observe(active)
	d.expectProblem("1 acknowledged triaged")
	d.wait(time.Minute)
	d.observe(active)
	d.expectProblem("1 over idle triaged")
	d.reportAgent("a", "DROP TABLE", signaltype.RuleNamed)
	d.expectProblem("2 open new")
}

func TestProblem_AnAssessmentEndsAReport(t *testing.T) {
	d := newDesk(t)
	d.send(signal(signaltype.ReportCustomer, "helpdesk", incident.Sev3))
	d.assess()
	d.wait(2 * time.Hour)
	d.send(signal(signaltype.ReportCustomer, "helpdesk", incident.Sev3))
	d.expectProblem("1 over assessed triaged")
	d.send(signal(signaltype.ReportCustomer, "helpdesk", incident.Sev1))
	d.expectProblem("2 open triaged")
	d.close("t-1", "benign")
	d.expectProblem("2 over closed closed")
}

func TestProblem_AnAlertThatIsNeverResolvedEndsAfterADay(t *testing.T) {
	d := newDesk(t)
	d.send(makeFiring("first"))
	d.assess()
	d.wait(23 * time.Hour)
	d.observe(Observation{})
	d.expectProblem("1 acknowledged triaged")
	d.wait(time.Hour)
	d.observe(Observation{})
	d.expectProblem("1 over idle triaged")
}

func TestProblem_ANewFiringPagesTheRoster(t *testing.T) {
	d := newDesk(t).staffed()
	d.send(makeFiring("first"))
	d.told("page Page for ann")
	d.assess()
	d.send(makeFiring("first"))
	d.told("page.over")
	d.send(makeFiring("second"), makeFiring("third"))
	d.told("page Page for ann")
}

func TestProblem_AnUpgradeReopensNothing(t *testing.T) {
	d := newDesk(t).staffed()
	d.send(makeFiring("first"))
	d.assess()
	d.do("op-9", &incident.SignalEnded{Signal: "s-1", At: d.now})
	d.do("op-9", &incident.SignalReceived{Signal: "s-2", Case: "t-1", SignalSpec: makeFiring("second")}) // as release 0.5 wrote it
	d.observe(Observation{})
	d.told()
	d.expectProblem("1 over resolved triaged")
}

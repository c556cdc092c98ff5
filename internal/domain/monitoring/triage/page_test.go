package triage

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/monitoring/incident"
)

func TestPeopleAreToldAboutCasesNotSignals(t *testing.T) {
	d, x := newDesk(t).staffed(), signal("drift", "monitor", incident.Sev4)
	x.Subject.Models = []string{"sim-large"}
	d.send(x)
	first := d.told("page Page for ann (deputy bea): SEV-4 case t-1 needs triage")
	d.send(times(8, x)...)
	d.told()
	d.send(x)
	second := d.told("case SEV-4 case t-1 has grown to 10 signals", "page Page for ann")
	if first[0].Key == second[1].Key {
		t.Error("a page updates one that may have been taken")
	}
	x.Severity = ""
	d.send(x, x)
	d.told("page Page for ann (deputy bea): SEV-2 case t-1 has received a more severe signal")
	for i := range 6 {
		x.Subject.Orgs = []string{strconv.Itoa(i)}
		if d.send(x); i < immediateWiderAlerts {
			d.told("case SEV-2 case t-1 now affects another model or org", "page Page for ann")
		}
	}
	d.told()
	d.do("op-1", &incident.CaseFinding{Case: "t-1", Finding: incident.Finding{Kind: incident.FindingSearch}})
	d.told() // A search acknowledges no page.
	d.do("op-1", &incident.CaseAssessed{Case: "t-1", Text: "seen"})
	over := d.told("page.over", "page.over", "page.over", "page.over", "page.over", "page.over")
	if over[0].Key != first[0].Key {
		t.Errorf("%s ends %s", over[0].Key, first[0].Key)
	}
	d.wait(widerAlertInterval)
	d.told("case SEV-2 case t-1 now affects another", "page Page for ann")

	x.Exercise = true
	d.send(times(20, x)...)
	d.told()
}

func TestTheBudgetMovesPagesAndSwallowsNone(t *testing.T) {
	d := newDesk(t).staffed()
	tokyo := time.FixedZone("Tokyo", 9*3600)
	d.duties[0].Zone, d.duties[1].Zone = tokyo, tokyo
	d.wait(time.Hour) // 22:00 there
	d.send(signal("drift", "mild", incident.Sev3), signal("drift", "closed in the night", incident.Sev4))
	d.told()
	d.close("t-2", "benign")
	d.send(signal("fired", incident.TriggerSource+"many", incident.Sev1))
	d.told("page Page for ann (deputy bea): SEV-1")
	d.wait(9 * time.Hour)
	for i := range 6 { // they are due together
		d.send(signal("drift", strconv.Itoa(i), ""))
	}
	sent := d.told("for ann", "for bea (deputy cem), because ann was already paged twice tonight", "for bea", "for cem, because ann", "for cem", "for ann")
	if !sent[0].Page.Wakes() || sent[4].Page.OverBudget || !sent[5].Page.OverBudget {
		t.Errorf("%+v, %+v", sent[4].Page, sent[5].Page)
	}
	d.wait(time.Hour)
	morning := d.told("for ann (deputy bea): overnight summary for on-call roster first: pages about 1 case were postponed until morning (t-1); ann was paged 3 times by t-4, t-9, trigger many; bea was paged 2 times",
		"for cem: overnight summary for on-call roster leads: cem was paged 2 times")
	if morning[0].Page.Wakes() {
		t.Error("the morning message wakes")
	}
	d.send(signal("drift", "a", ""), signal("drift", "b", ""), signal("drift", "c", incident.Sev4))
	d.told("for ann", "for ann", "for ann")
	d.wait(15 * time.Hour)
	d.send(signal("drift", "next night", ""))
	d.told("for ann")
}

func TestAnIncidentOfATriggerIsOnePage(t *testing.T) {
	d := newDesk(t).staffed()
	d.send(signal("hit", "filter", ""))
	fired := signal("fired", incident.TriggerSource+"many", incident.Sev2)
	fired.Data = []byte(`{"signal":"filter.matched","source":"filter:c-1"}`)
	d.do("system", d.book.Receive(fired, incident.Meta{At: d.now, Actor: "system"}))
	d.do("system", &incident.Opened{Incident: "i-1", Title: "many", Severity: incident.Sev2, Cases: []string{"t-1", "t-2"}, Commander: "op-1"})
	d.told("page Page for ann")
	if k := d.book.Case("t-2"); !k.LookedAt.IsZero() || d.book.Verdict(k) != incident.NotJudged {
		t.Errorf("a trigger has judged itself: %+v", k)
	}
	d.do("op-1", &incident.On[incident.Note]{Incident: "i-1", Step: incident.Note{Text: "on it"}})
	if d.told("page.over"); d.book.Case("t-2").LookedAt.IsZero() {
		t.Error("a note does not count as a look")
	}
	d.do("op-1", &incident.On[incident.Closed]{Incident: "i-1", Step: incident.Closed{Reason: incident.CloseFalsePositive, Text: "t"}})
	for _, k := range []Kind{{"trigger:many", "fired"}, {"filter:c-1", "filter.matched"}, {"filter", "hit"}} {
		if got := d.state.Precision(k).Says(); got != "0 of 1" {
			t.Errorf("%+v: %q", k, got)
		}
	}
}

func TestDetectWithin(t *testing.T) {
	d := newDesk(t).staffed()
	late := signal("leak", "desk", incident.Sev2)
	late.ObservedAt = d.now.Add(-20 * time.Minute)
	d.send(late, signal("leak", "scanner", incident.Sev2), signal("drift", "monitor", incident.Sev2))
	d.told("t-1", "t-2", "t-3")
	d.wait(10 * time.Minute)
	d.told("case SEV-2 case t-1 must be assessed by 2026-11-02T12:40:00Z", "page Page for ann")
	d.do("op-1", &incident.CaseAssessed{Case: "t-2", Text: "seen"})
	d.wait(31 * time.Minute)
	d.told("page.over", "case SEV-2 case t-1 is overdue because nobody assessed it within 1h", "page Page for bea", "page Page for cem")
	d.wait(time.Hour)
	d.told()
	if x, _ := d.state.Detection(d.plan, d.book.Case("t-2"), d.now); x.Breached || x.Took != 10*time.Minute {
		t.Errorf("in time: %+v", x)
	}
	if x, _ := d.state.Detection(nil, d.book.Case("t-1"), d.now); !x.Breached || x.Threat != "leak" || x.Took != 121*time.Minute {
		t.Errorf("a breach has to outlast its plan: %+v", x)
	}
	if x, ok := d.state.Detection(d.plan, d.book.Case("t-3"), d.now); ok {
		t.Errorf("no threat fits: %+v", x)
	}
}

func TestADeadlineWakesForASevereThreatUnlessAnyoneCanSendIt(t *testing.T) {
	d := newDesk(t).staffed()
	d.wait(11 * time.Hour)
	d.send(signal("leak", "scanner", incident.Sev3), signal("report.public", "form", incident.Sev3))
	d.told()
	d.wait(30 * time.Minute)
	d.told("case SEV-3 case t-1", "page Page for ann", "case SEV-3 case t-2")
}

func TestOldCasesAreNotToldAfterAnUpgrade(t *testing.T) {
	d := newDesk(t)
	d.send(times(20, signal("leak", "scanner", incident.Sev1))...)
	d.wait(26 * time.Hour)
	d.staffed().told()
}

func TestTheOwnerOfAPoorSourceGetsATask(t *testing.T) {
	d, kind := newDesk(t).staffed(), Kind{"filter", "hit"}
	judge := func(n int, reason string) {
		for range n {
			d.close(d.send(signal("hit", "filter", ""))[0].Case, reason)
		}
	}
	judge(3, "true_positive")
	judge(1, "near_miss")
	judge(3, "false_positive")
	judge(2, "benign")
	judge(2, "test")
	judge(1, "no_action")
	if d.told(); d.state.Precision(kind).Says() != "4 of 9" {
		t.Fatal(d.state.Precision(kind).Says())
	}
	judge(1, "false_positive")
	d.told("detector The signal source of case t-13 found a real problem in only 4 of its last 10 cases, so team ops must review it")
	if got := d.book.Outcomes(func(*incident.Case) bool { return true })[0]; got.Rating != d.state.Precision(kind) || got.Says() != "4 of 10 (40%)" {
		t.Errorf("%+v", got)
	}
	e, err := d.state.Review(kind, "threshold raised")
	d.must(err)
	d.write(e)
	judge(9, "benign")
	d.told("detector.over")
	d.do("op-1", &incident.CaseReopened{Case: "t-1", Reason: "a mistake"})
	if got := d.state.Precision(kind); got != (incident.Rating{Right: 3, Judged: 18}) || len(d.state.Tasks()) != 0 {
		t.Errorf("%+v, %+v", got, d.state.Tasks())
	}
	judge(2, "benign")
	d.told("in only 0 of its last 10")
}

func TestTheLedgerDoesNotSayThatAPageArrived(t *testing.T) {
	for _, p := range []Page{{Person: "ann"}, {Person: "ann", InsteadOf: "bea"}} {
		text := (&Told{Case: "t-1", Pages: []Page{p}}).Text()
		if !strings.Contains(text, "due for ann") || strings.Contains(text, "paged") || strings.Contains(text, "woken") {
			t.Error(text)
		}
	}
}

func TestPages_OneForTheCasesOfOneProblem(t *testing.T) {
	d := newDesk(t).staffed()
	d.listSameProblem = func(string) []string { return []string{"t-1"} }
	d.send(signal("drift", "a", incident.Sev3), signal("drift", "b", incident.Sev3))
	d.told("case t-1 needs triage")
	d.send(signal("drift", "c", incident.Sev2))
	d.told()
	d.wait(SameProblemWindow)
	d.send(signal("drift", "d", incident.Sev3))
	d.told("case t-4 needs triage")
}

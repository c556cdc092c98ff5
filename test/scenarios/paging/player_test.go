package paging

import (
	"cmp"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/sim/sink"
)

const (
	stepDelay   = 20 * time.Second  // how long PagerDuty may lag behind a step
	outageDelay = 130 * time.Second // how much longer Andon may need to judge a provider
)

// player carries out steps. A page or a case belongs to the trouble in whose step it has appeared.
type player struct {
	*world
	trouble    string            // of the current step
	pageOwners []string          // in the order of PagerDuty's pages
	caseOwners map[string]string // by the case's ID

	firingSince time.Time
	failover    string       // the ID of its correction
	lastStatus  atomic.Int64 // that a caller has got
}

// playSteps plays a scenario until a step breaks a rule.
func playSteps(t *testing.T, steps []step) {
	p := &player{world: startWorld(t, 2), caseOwners: map[string]string{}}
	_, hasOutage := steps[0].after["outage"]
	if hasOutage {
		p.startTraffic()
	}
	for _, s := range steps {
		t.Log(time.Now().UTC().Format(time.TimeOnly), s.name, s.mishap.name)
		p.trouble = s.trouble
		wakeUps := p.Pager.PagerDuty.CountWakeUps()
		events := len(p.Pager.Taken())
		s.mishap.wrap(p, s.do)
		time.Sleep(stepDelay)
		p.logEvents(p.Pager.Taken()[events:])
		if status := p.lastStatus.Load(); hasOutage && (status != http.StatusOK) != s.after["outage"].isHarmful {
			t.Fatalf("callers get the status %d, which the scenario does not expect", status)
		}
		faults := judgeStep(&s, p.Pager.PagerDuty.CountWakeUps()-wakeUps, p.assignPages())
		if len(faults) > 0 {
			t.Fatalf("%s\n\nPagerDuty has:\n%s\n%s", strings.Join(faults, "\n"), &p.Pager.PagerDuty, p.run("cases list"))
		}
		p.assignCases()
	}
}

// judgeStep returns the rules that are broken after a step. pages has the statuses of each trouble's open pages.
func judgeStep(s *step, wakeUps int, pages map[string][]sink.PageStatus) (faults []string) {
	if wakeUps < s.wakes.least || wakeUps > s.wakes.most {
		faults = append(faults, fmt.Sprintf("the step woke a person %d times, want %d to %d", wakeUps, s.wakes.least, s.wakes.most))
	}
	for name, truth := range s.after {
		switch open := pages[name]; {
		case truth.isHarmful && len(open) == 0:
			faults = append(faults, name+": the harm goes on, but no page is open")
		case !truth.isHarmful && len(open) > 0:
			faults = append(faults, name+": the harm has ended, but a page is open")
		case truth.isTaken && slices.Contains(open, sink.Triggered):
			faults = append(faults, name+": an operator has taken it, but a page is still ringing")
		}
	}
	return faults
}

func (p *player) logEvents(events []sink.Request) {
	for _, event := range events {
		p.t.Log("   ", event.At.Format(time.TimeOnly), event.Type, decode[map[string]any](p.t, event.Payload)["dedup_key"])
	}
}

// assignPages gives new pages to the current trouble, and returns the statuses of each trouble's open pages.
func (p *player) assignPages() map[string][]sink.PageStatus {
	open := map[string][]sink.PageStatus{}
	for i, page := range p.Pager.PagerDuty.ListPages() {
		if i == len(p.pageOwners) {
			p.pageOwners = append(p.pageOwners, p.trouble)
		}
		if page.Status != sink.Resolved {
			open[p.pageOwners[i]] = append(open[p.pageOwners[i]], page.Status)
		}
	}
	return open
}

// assignCases gives new cases to the current trouble.
func (p *player) assignCases() {
	for _, id := range p.listCases() {
		if p.caseOwners[id] == "" {
			p.caseOwners[id] = p.trouble
		}
	}
}

// listOwnCases returns the current trouble's cases, oldest first.
func (p *player) listOwnCases() []string {
	ids := slicesx.Filter(p.listCases(), func(id string) bool { return p.caseOwners[id] == p.trouble })
	if len(ids) == 0 {
		p.t.Fatalf("the %s has no open case:\n%s", p.trouble, p.run("cases list"))
	}
	slices.SortFunc(ids, func(a, b string) int { return cmp.Compare(incident.Number(a), incident.Number(b)) })
	return ids
}

// startTraffic sends a request every second until the test ends.
func (p *player) startTraffic() {
	var callers sync.WaitGroup
	p.t.Cleanup(callers.Wait)
	callers.Go(func() {
		for i := 0; p.t.Context().Err() == nil; i++ {
			p.lastStatus.Store(int64(p.sendChat(i, "tokens=2")))
			time.Sleep(time.Second)
		}
	})
}

func (p *player) assessCases() {
	for _, id := range p.listOwnCases() {
		p.run("cases assess " + id + " looked-at-" + time.Now().Format(time.TimeOnly))
	}
}

func (p *player) closeCases() {
	for _, id := range p.listOwnCases() {
		p.run("cases close " + id + " true_positive")
	}
}

// openIncident opens an incident that is not severe enough to page by itself.
func (p *player) openIncident() {
	cases := p.listOwnCases()
	p.run("incidents create --severity 3 --case " + cases[len(cases)-1])
}

var correctionID = regexp.MustCompile(`\bc-\d+`)

func (p *player) failOver() {
	p.failover = correctionID.FindString(p.run("failover sim-large --to sim-small --reason test --yes"))
}

func (p *player) liftFailover() { p.run("lift " + p.failover + " --reason test") }

func (p *player) answerAsPagerDuty(answer sink.Answer) {
	if err := p.Pager.Answer(answer); err != nil {
		p.t.Fatal(err)
	}
}

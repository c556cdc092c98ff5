package scenarios

import (
	"fmt"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/slicesx"
	"andon/internal/sim"
)

// compoundTroubles are those in which Andon's own response could make things worse.
var compoundTroubles = []trouble{
	{"fallback hangs", (*scenario).planHangingFallback},
	{"errors depend on the prompt", (*scenario).planBlockedUser},
	{"burst of alerts", (*scenario).planBurst},
}

// failOverAutomatically gives the main model a fallback that takes all of its requests.
func (s *scenario) failOverAutomatically() {
	m := s.world.findDeployment(mainModel)
	m.fallback = spareModel
	m.onFailing = true
	s.world.findDeployment(spareModel).kind = tolerantKind
	s.needsBusy = true
}

// planHangingFallback lets a model fail briefly. Its fallback hangs while gateways still skip the model.
func (s *scenario) planHangingFallback(d dice, at time.Duration) {
	s.failOverAutomatically()
	s.addEvent(at, "In the east, "+mainModel+" answers 503.", func(in *apptest.Installation) { in.Providers[east].Fail(mainModel, sim.Overloaded) })
	recoversAt := at + d.rollDuration(45*time.Second, 90*time.Second)
	s.addEvent(recoversAt, "The east recovers, and "+spareModel+" hangs in the west.", func(in *apptest.Installation) {
		in.Providers[east].Recover(sim.AllModels)
		in.Providers[west].Hang(spareModel)
	})
}

func (s *scenario) planBlockedUser(dice, time.Duration) {
	s.failOverAutomatically()
	s.hasBlockedUser = true
}

// makeBlockedUser returns an end user of the main model's first application, whose prompts all fail.
func (s *scenario) makeBlockedUser(d dice) caller {
	c := *slicesx.FindPointer(s.callers, func(c *caller) bool { return c.model == mainModel })
	status := pickOne(d, 403, 500)
	c.quirk = fmt.Sprint("has an end user whose prompts get ", status)
	c.sharesKey = true
	c.options += `,"user":"u-1"`
	c.directive = fmt.Sprint("error=", status, " only=", s.world.findDeployment(mainModel).nameAtProvider())
	c.startsAt = s.troubleAt
	c.interval = 400 * time.Millisecond
	return c
}

// planBurst lets customers' reports flood the chat as an outage begins, and someone acknowledge a few of them.
func (s *scenario) planBurst(d dice, at time.Duration) {
	s.planOverload(d, at)
	reports := 10 + d.IntN(20)
	s.addEvent(at+10*time.Second, fmt.Sprint(reports, " customers report problems."), func(in *apptest.Installation) {
		for i := range reports {
			in.RunCommand("signals", "send", fmt.Sprint("Report ", i), "--type", "report.customer", "--source", fmt.Sprint("desk-", i), "--severity", "SEV-3")
		}
	})
	for range 3 {
		id := fmt.Sprint("t-", 2+d.IntN(reports-1))
		s.addEvent(at+d.rollDuration(12*time.Second, time.Minute), "Someone acknowledges "+id+".", func(in *apptest.Installation) {
			in.RunCommand("cases", "assess", id, "I am looking")
		})
	}
}

// checkHangingFallbacksAreAvoided finds requests that still skipped their model for a fallback which had been
// failing them for a minute.
func checkHangingFallbacksAreAvoided(r *record, report reporter) {
	for _, m := range r.world {
		skipped := r.listEvidence(func(q *request) bool {
			return q.model == m.name && q.hasReached(m.fallback) && !q.hasReached(m.name) && !r.isRestricted(q)
		})
		first := slicesx.Find(skipped, (*request).hasFailed)
		if !m.onFailing || first == nil {
			continue
		}
		from := first.sentAt + time.Minute
		later := slicesx.Filter(skipped, func(q *request) bool { return q.sentAt > from && q.sentAt < from+time.Minute })
		if haveMostFailed(later, 10) {
			report(from, "Requests still skip %s, although %s has failed them since %s.", m.name, m.fallback, formatTime(first.sentAt))
		}
	}
}

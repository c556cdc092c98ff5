// Package containment measures whether a case or an incident is contained, and recommends what would contain it. It
// asks the gateways what has become of a subject's requests, and tries candidate corrections on their records.
//
// Guarantees:
//   - Counts are computed in the background: when a case or an incident changes, and otherwise every 30 seconds. No
//     correction and no list waits for them, and reading one case or incident waits for two seconds at most.
//   - A count that lacks a gateway or a fingerprint is unknown, and never zero.
//   - If a prompt or a stopped model is served after its containment, the problem opens again, once for each time that
//     it was called contained. So it does for each new wording of a campaign.
package containment

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/control/monitoring/related"
	"andon/internal/control/monitoring/subjects"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/monitoring/triage"
	"andon/internal/lib/slicesx"
	"andon/order"
)

const (
	recountAfter = 30 * time.Second
	maxWait      = 2 * time.Second // of a reader
	forgetAfter  = time.Minute     // for what is no longer counted, because results name users
	maxRunning   = 2               // counts at once

	// A count reads a gateway's whole history. Those that no reader waits for share this part of a core.
	backgroundShare = 0.03
	maxRecountAfter = 5 * time.Minute

	// A new correction makes every count out of date at once. So that the operator's next command is not slowed, a
	// count that takes longer than slowCount is followed by a rest of restFactor times as long.
	slowCount  = 50 * time.Millisecond
	restFactor = 4

	maxWatchedIncidents = 50
	maxWatchedCases     = 5
	maxExaminedCases    = 50 // to find the most severe ones that have a subject
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	registry *registry.Service
	related  *related.Service
	subjects subjects.Reader
	explain  ExplainFunc
	wake     chan struct{}

	mu        sync.Mutex
	targets   map[string]*target // by the ID of a case or an incident
	running   int
	restUntil time.Time // Until then, only counts that a reader waits for begin.
	isStarted bool
	finished  chan struct{} // It is closed and replaced whenever a count ends.
}

// target is what is known of one case or incident. Service.mu guards it.
type target struct {
	basis     string // of report; see describeBasis
	report    *casework.Containment
	listedAt  time.Time     // when its subjects were listed
	countedAt time.Time     // zero: report comes from the subjects alone
	took      time.Duration // by the last count
	usedAt    time.Time
	prompts   map[string]*order.MatchedPrompt // see part.identifyPrompt

	requests  []order.Decision // see countJob.requests
	isWanted  bool             // A reader waits for it.
	isRunning bool
}

func (t *target) isDue() bool { return !t.isRunning && time.Since(t.countedAt) >= recountAfter }

// chooseBackgroundPause returns how often a target is counted without a reader, if its count takes a time and
// there are so many targets.
func chooseBackgroundPause(took time.Duration, targets int) time.Duration {
	affordable := time.Duration(float64(took) * float64(targets) / backgroundShare)
	return min(max(affordable, recountAfter), maxRecountAfter)
}

// New returns the service.
func New(c *core.Core, registry *registry.Service, related *related.Service, subjects subjects.Reader, explain ExplainFunc) *Service {
	return &Service{
		Core:     c,
		registry: registry,
		related:  related,
		subjects: subjects,
		explain:  explain,
		wake:     make(chan struct{}, 1),
		targets:  map[string]*target{},
		finished: make(chan struct{}),
	}
}

// Module returns the package's job.
func (c *Service) Module() core.Module {
	return core.Module{Jobs: []core.Job{{Name: "counts of matching requests", Run: c.run}}}
}

// Find returns what is known now of an open case or incident, or nil. The caller holds no lock.
func (c *Service) Find(ctx context.Context, id string) *casework.Containment {
	basis := core.Read(c.Core, func(s *state.State) string { return c.describeBasis(s, id) })
	if basis == "" {
		return nil
	}
	c.mu.Lock()
	t := c.findTargetLocked(id)
	report := t.report
	isCurrent := t.basis == basis && (needsCount(report) || time.Since(t.listedAt) < recountAfter) // A new signal can bring a subject.
	c.mu.Unlock()
	if isCurrent {
		return report
	}
	job, err := c.prepareCount(ctx, id)
	if err != nil {
		c.noteFailure(id, err)
		return nil
	}
	report = job.reportUncounted()
	c.mu.Lock()
	defer c.mu.Unlock()
	if t.basis != basis || !needsCount(t.report) {
		t.basis = basis
		t.report = report
		t.listedAt = time.Now()
		t.countedAt = time.Time{}
	}
	return t.report
}

// Await is Find, but waits briefly for counts that are missing or out of date.
func (c *Service) Await(ctx context.Context, id string) *casework.Containment {
	deadline := time.NewTimer(maxWait)
	defer deadline.Stop()
	for {
		report := c.Find(ctx, id)
		if !needsCount(report) {
			return report
		}
		finished := c.requestCount(id)
		if finished == nil {
			return c.Find(ctx, id)
		}
		select {
		case <-finished:
		case <-deadline.C:
			return report
		case <-ctx.Done():
			return report
		}
	}
}

// needsCount reports whether a case or an incident has a subject, or a prompt or reports that may lead to one.
func needsCount(report *casework.Containment) bool {
	return report != nil && (report.Matching != nil || report.UnusablePrompt != "" || report.HasVictims)
}

// requestCount asks for a count, and returns a channel that is closed when any count ends. It returns nil if there is
// nothing to wait for.
func (c *Service) requestCount(id string) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.findTargetLocked(id)
	if !c.isStarted || !t.isDue() && !t.isRunning {
		return nil
	}
	t.isWanted = !t.isRunning
	c.wakeJob()
	return c.finished
}

// Peek returns the latest result for a case or an incident, however old, or nil. The caller may hold the state's lock.
func (c *Service) Peek(id string) *casework.Containment {
	c.mu.Lock()
	defer c.mu.Unlock()
	if t := c.targets[id]; t != nil {
		return t.report
	}
	return nil
}

func (c *Service) findTargetLocked(id string) *target {
	if c.targets[id] == nil {
		c.targets[id] = &target{}
	}
	c.targets[id].usedAt = time.Now()
	return c.targets[id]
}

func (c *Service) wakeJob() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *Service) noteFailure(id string, err error) {
	if c.Lifetime.Err() == nil && c.Complaints.First("matching requests") {
		c.Log.Warn("cannot count the requests of a case or an incident, and will retry", "id", id, "error", err)
	}
}

// run starts the counts that are due, until the control plane stops.
func (c *Service) run(ctx context.Context) {
	var counts sync.WaitGroup
	defer counts.Wait()
	c.mu.Lock()
	c.isStarted = true
	c.mu.Unlock()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	var watched []string
	var listedAt time.Time
	var listedSize uint64
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			size := core.Read(c.Core, func(s *state.State) uint64 { return s.Size })
			if size != listedSize || time.Since(listedAt) >= recountAfter {
				watched = c.listWatched(ctx)
				listedSize = size
				listedAt = time.Now()
			}
		case <-c.wake:
		}
		for _, id := range c.takeDue(watched) {
			counts.Go(func() {
				defer c.finishCount(id)
				c.Guard.Do("a count of matching requests", func() { c.count(ctx, id) })
			})
		}
	}
}

// listWatched returns the open incidents and the most severe cases that have a subject.
func (c *Service) listWatched(ctx context.Context) []string {
	var incidents, cases []string
	c.View(func(s *state.State) {
		open := s.Book().Unclosed()
		slices.Reverse(open)
		slices.SortStableFunc(open, func(a, b *incident.Incident) int { return cmp.Compare(a.Severity, b.Severity) })
		incidents = slicesx.Map(open[:min(len(open), maxWatchedIncidents)], func(in *incident.Incident) string { return in.ID })
		untriaged := slicesx.Map(s.Book().OpenCasePositions(), s.Book().CaseAt)
		slices.Reverse(untriaged)
		slices.SortStableFunc(untriaged, func(a, b *incident.Case) int { return cmp.Compare(triage.Level(a.Severity), triage.Level(b.Severity)) })
		cases = slicesx.Map(untriaged[:min(len(untriaged), maxExaminedCases)], func(k *incident.Case) string { return k.ID })
	})
	hasSubject := func(id string) bool { return needsCount(c.Find(ctx, id)) }
	cases = slicesx.Filter(cases, hasSubject)
	return slices.Concat(slicesx.Filter(incidents, hasSubject), cases[:min(len(cases), maxWatchedCases)])
}

// takeDue returns the targets to count now. Those that a reader waits for come first, and then the oldest counts.
func (c *Service) takeDue(watched []string) (due []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, id := range watched {
		if t := c.targets[id]; t != nil {
			t.usedAt = time.Now()
		}
	}
	maps.DeleteFunc(c.targets, func(_ string, t *target) bool { return !t.isRunning && time.Since(t.usedAt) > forgetAfter })
	for id, t := range c.targets {
		isStale := slices.Contains(watched, id) && time.Since(t.countedAt) >= chooseBackgroundPause(t.took, len(watched))
		if t.isDue() && (t.isWanted || isStale && !time.Now().Before(c.restUntil)) {
			due = append(due, id)
		}
	}
	slices.SortFunc(due, func(a, b string) int {
		first := c.targets[a]
		second := c.targets[b]
		switch {
		case first.isWanted == second.isWanted:
			return cmp.Or(first.countedAt.Compare(second.countedAt), cmp.Compare(a, b))
		case first.isWanted:
			return -1
		}
		return 1
	})
	due = due[:min(len(due), maxRunning-c.running)]
	for _, id := range due {
		c.targets[id].isRunning = true
		c.targets[id].isWanted = false
		c.targets[id].countedAt = time.Now() // After an error, the next attempt has to wait too.
		c.running++
	}
	return due
}

// count counts one target, and stores the result unless the target has changed meanwhile.
func (c *Service) count(ctx context.Context, id string) {
	began := time.Now()
	job, err := c.prepareCount(ctx, id)
	var report *casework.Containment
	if err == nil {
		c.mu.Lock()
		job.knownPrompts = c.targets[id].prompts
		job.requests = c.targets[id].requests
		c.mu.Unlock()
		report, err = job.countRequests(ctx)
	}
	if err == nil {
		err = c.reopenIfServed(ctx, job)
	}
	if err != nil {
		c.noteFailure(id, err)
	}
	current := core.Read(c.Core, func(s *state.State) string { return c.describeBasis(s, id) })
	c.mu.Lock()
	defer c.mu.Unlock()
	t := c.targets[id]
	t.took = time.Since(began)
	if t.took > slowCount && err == nil {
		c.restUntil = time.Now().Add(restFactor * t.took)
	}
	switch {
	case report == nil:
	case job.basis == current:
		t.basis = current
		t.report = report
		t.prompts = job.prompts
		t.requests = job.requests
		t.countedAt = time.Now()
	case current != "":
		t.countedAt = time.Time{}
	}
}

// finishCount ends a count, also after an error or a panic, and tells the readers.
func (c *Service) finishCount(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.targets[id].isRunning = false
	c.running--
	close(c.finished)
	c.finished = make(chan struct{})
	c.wakeJob()
}

package triggers

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/monitoring/signallog"
	"andon/internal/control/state"
	"andon/internal/lib/timex"
	"andon/plan"
	"andon/signaltype"
	"andon/trigger"
)

// liveCount is the engine for one version of the plan, and its position in the signals.
type liveCount struct {
	plan    *plan.Plan // plan is nil if no plan is active.
	version int
	applied time.Time
	rules   []trigger.Rule
	digests map[string]string // digests has the digest of each rule by its name.
	engine  *trigger.Engine

	// Only the counting job uses these fields.
	feed       *feed
	due        []pendingFiring // These firings have not been handled yet.
	ledgerSize uint64          // ledgerSize is the size of the ledger at the last call of Engine.AskAgain.
	gaps       []signallog.Gap
	late       []trigger.Late // These have not been passed to runRecounter yet.
}

// pendingFiring is a firing and the time when it was counted.
type pendingFiring struct {
	trigger.Firing
	counted time.Time
}

// runRound counts the signals that have arrived, and handles their firings. After an error, the next round continues
// where this one ended.
func (c *Service) runRound(ctx context.Context) error {
	now := c.Cfg.Now().UTC()
	if err := c.rebuildIfStale(ctx, now); err != nil {
		return err
	}
	live := c.live
	// Complete is called before Last, so that the records up to Last include all signals up to that time.
	complete := c.signals.Complete()
	for until, more := c.signals.Last(), true; more; {
		if err := c.processFirings(ctx, live); err != nil {
			return err
		}
		var signals []*trigger.Signal
		var err error
		signals, more, err = live.feed.readNext(ctx, until, live.engine.Reads)
		c.countSignals(live, signals)
		if err != nil {
			return err
		}
	}
	c.advanceEngine(live, complete, now)
	if err := c.processFirings(ctx, live); err != nil {
		return err
	}
	if err := c.reportGroups(ctx, now); err != nil {
		return err
	}
	c.mu.Lock()
	c.progress.At = now
	if complete.After(c.progress.Complete) {
		c.progress.Complete = complete
	}
	c.mu.Unlock()
	c.saveCheckpoint(checkpointInterval)
	return nil
}

func (c *Service) countSignals(live *liveCount, signals []*trigger.Signal) {
	entries := core.Read(c.Core, func(s *state.State) uint64 {
		return s.Size
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	if entries != live.ledgerSize { // An incident may have been closed, or a containment may have ended.
		live.ledgerSize = entries
		live.engine.AskAgain()
	}
	c.queueFirings(live, live.engine.TakeAll(signals))
}

func (c *Service) queueFirings(live *liveCount, all []trigger.Firing) {
	for _, f := range all {
		live.due = append(live.due, pendingFiring{f, c.Cfg.Now().UTC()})
	}
}

// advanceEngine evaluates shares and absences. It also passes late signals to runRecounter, and queues the firings
// that came back.
func (c *Service) advanceEngine(live *liveCount, complete, now time.Time) {
	gaps := c.signals.Gaps(now.Add(-findLongestWindow(live.rules)), now)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(gaps, live.gaps) {
		live.gaps = gaps
		reportGaps(live.engine, live.rules, gaps, nil)
	}
	if !complete.IsZero() {
		c.queueFirings(live, live.engine.Advance(complete))
	}
	if len(live.late) == 0 {
		live.late = live.engine.Late()
	}
	if len(live.late) > 0 {
		select {
		case c.lateSignals <- live.late:
			live.late = nil
		default: // The previous late signals are still being recounted.
		}
	}
	select {
	case found := <-c.lateFirings:
		c.queueFirings(live, found)
	default:
	}
}

// processFirings handles the firings that are due. It stops at a firing that fails and can be retried.
func (c *Service) processFirings(ctx context.Context, live *liveCount) error {
	for ; len(live.due) > 0; live.due = live.due[1:] {
		f := &live.due[0]
		err := c.handleFiring(ctx, live, f)
		if err != nil && isRetryable(err) {
			return fmt.Errorf("trigger %s reached its threshold but could not fire: %w", f.Trigger, err)
		}
		if err != nil && c.Complaints.First("trigger "+f.Trigger) {
			c.Alarm("a trigger reached its threshold, but its incident could not be opened", "trigger",
				f.Trigger, "error", err)
		}
	}
	live.due = nil
	return ctx.Err()
}

// isRetryable reports whether a command that failed can succeed later.
func isRetryable(err error) bool {
	return api.AsProblem(err).Status >= 500 || errors.Is(err, api.ErrLedger)
}

const (
	// checkpointOverlap is how long before a checkpoint the signals are evaluated again, because a signal may not
	// have reached the disk by then. The ledger says which firings have already been handled.
	checkpointOverlap = 10 * time.Second

	// maxClockRewind is how far the clock may go back before the counts are rebuilt.
	maxClockRewind = time.Minute
)

// rebuildIfStale builds a new engine after a start, and whenever the plan has changed, the clock has gone back, or
// the key for pseudonyms has changed.
func (c *Service) rebuildIfStale(ctx context.Context, now time.Time) error {
	p, version, applied := c.readPlan()
	if live := c.live; live != nil && live.version == version && c.progress.At.Before(now.Add(maxClockRewind)) &&
		live.feed.converter.pseudonymizer == c.loadPseudonymizer() {
		return nil
	}
	c.recordFirstSignals()
	c.mu.Lock()
	c.live = nil
	previous := c.progress
	c.mu.Unlock()

	previous.At = timex.Earlier(previous.At, now)
	previous.Complete = timex.Earlier(previous.Complete, now)
	next := previous
	next.Rules = map[string]ruleProgress{}
	live := &liveCount{plan: p, version: version, applied: applied, digests: map[string]string{}}
	from := map[string]time.Time{} // This says from when each type of signal is counted again.
	for i := 0; p != nil && i < len(p.Triggers); i++ {
		r := p.TriggerRule(&p.Triggers[i])
		begin := previous.At.Add(-checkpointOverlap - 3*r.Window)
		if r.Periodic() {
			begin = timex.Earlier(begin, previous.Complete.Add(-3*r.Window))
		}
		known, old := previous.Rules[r.Digest()]
		if !old {
			if r.Absent { // An absence starts with the rule's very first signal.
				begin = timex.Earlier(begin, now.Add(-signallog.KeptFor))
			}
			known = ruleProgress{Since: applied, From: begin}
		}
		known.Since = timex.Earlier(known.Since, now)
		r.Since = known.Since
		if !known.First.IsZero() {
			r.First = timex.Later(known.First, begin)
		}
		for _, kind := range r.Types() {
			if at, ok := from[kind]; !ok || begin.Before(at) {
				from[kind] = begin
			}
		}
		live.rules = append(live.rules, r)
		live.digests[r.Name] = r.Digest()
		next.Rules[r.Digest()] = known
	}
	if err := c.catchUp(ctx, live, from, &previous); err != nil {
		return fmt.Errorf("cannot count the stored signals for triggers: %w", err)
	}
	c.mu.Lock()
	c.live = live
	c.progress = next
	c.mu.Unlock()
	c.saveCheckpoint(0)
	return nil
}

// catchUp gives live an engine that has counted the signals before a checkpoint, and a feed of the later signals.
// from says when counting starts for each type of signal.
func (c *Service) catchUp(ctx context.Context, live *liveCount, from map[string]time.Time, previous *checkpoint) (err error) {
	until := previous.At.Add(-checkpointOverlap)
	live.feed, err = c.openFeed(ctx, until)
	if err != nil {
		return err
	}
	live.engine, err = live.feed.converter.pseudonymizer.newEngine(trigger.Config{Memory: c.Cfg.TriggerMemory}, live.rules)
	if err != nil {
		return err
	}
	types := slices.SortedFunc(maps.Keys(from), func(a, b string) int { return from[a].Compare(from[b]) })
	for i, kind := range types {
		f := signallog.Filter{Types: types[:i+1], Since: from[kind], Until: until, Before: live.feed.lastRecord + 1}
		if i+1 < len(types) {
			f.Until = from[types[i+1]]
		}
		if !f.Until.After(f.Since) {
			continue
		}
		err := c.replayStored(ctx, f, func(s *trigger.Signal) error {
			live.engine.Take(s)
			return ctx.Err()
		})
		if err != nil {
			return err
		}
	}
	if len(types) > 0 && c.signals.Last() > 0 { // An empty log has no gap, although it begins anew at each start.
		reportGaps(live.engine, live.rules, c.listGaps(from[types[0]], c.Cfg.Now()), previous.Down)
	}
	live.engine.Advance(timex.Earlier(previous.Complete, until))
	live.late = live.engine.Late() // Their recount may not have finished before the restart.
	return nil
}

// listGaps returns the gaps of the signal log in a period, including the time before the log begins.
func (c *Service) listGaps(from, to time.Time) []signallog.Gap {
	gaps := c.signals.Gaps(from, to)
	if since := c.signals.Since(); since.After(from) {
		gaps = slices.Insert(gaps, 0, signallog.Gap{Cause: causeNotKept, From: from, To: since})
	}
	return gaps
}

// causeNotKept is the cause of the gap before the oldest signals in the log.
const causeNotKept = "not kept"

// affectsRule reports whether a rule lacks signals because of a gap.
func affectsRule(g *signallog.Gap, r *trigger.Rule) bool {
	if g.Lost == 0 && g.Unnamed > 0 && (r.Per == "" || r.Per == "model") && r.Distinct == "" {
		return false
	}
	return slices.ContainsFunc(r.Types(), func(name string) bool {
		kind, _ := signaltype.Find(name)
		return g.Type == name || g.Type == "" && (g.Gateway == "" || kind.From == signaltype.Gateway)
	})
}

// reportGaps tells an engine in which periods its shares and absences lack signals. The time before the log begins is
// a gap only for an absence, which would otherwise mistake it for silence.
func reportGaps(e *trigger.Engine, rules []trigger.Rule, gaps []signallog.Gap, down []period) {
	for i := range rules {
		r := &rules[i]
		if !r.Periodic() {
			continue
		}
		for j := range gaps {
			if g := &gaps[j]; affectsRule(g, r) && (r.Absent || g.Cause != causeNotKept) {
				e.Gap(r.Name, g.From, g.To)
			}
		}
		for _, p := range listDowntimes(r, down, time.Time{}) {
			e.Gap(r.Name, p.From, p.To)
		}
	}
}

func findLongestWindow(rules []trigger.Rule) (window time.Duration) {
	for i := range rules {
		window = max(window, rules[i].Window)
	}
	return window
}

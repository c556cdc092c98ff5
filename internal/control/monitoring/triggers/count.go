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

// counting is the engine for one version of the plan, and how far it has read.
type counting struct {
	plan    *plan.Plan // nil: none is in force
	version int
	applied time.Time
	rules   []trigger.Rule
	digests map[string]string // of the rules, by name
	engine  *trigger.Engine

	// Only the job that counts uses these.
	feed    *feed
	due     []reached // not carried out yet
	entries uint64    // the size of the ledger when firings were last asked for again
	gaps    []signallog.Gap
	late    []trigger.Late // not handed over yet
}

// reached is a firing, and when it was counted.
type reached struct {
	trigger.Firing
	counted time.Time
}

// round counts the signals that have arrived, and carries out what fires. After an error, the next round goes
// on where this one ended.
func (c *Service) round(ctx context.Context) error {
	now := c.Cfg.Now().UTC()
	if err := c.renew(ctx, now); err != nil {
		return err
	}
	k := c.counting
	complete := c.signals.Complete() // first: what is stored after this call has all up to then
	for until, more := c.signals.Last(), true; more; {
		if err := c.carryOut(ctx, k); err != nil {
			return err
		}
		var signals []*trigger.Signal
		var err error
		signals, more, err = k.feed.next(ctx, until, k.engine.Reads)
		if c.count(k, signals); err != nil {
			return err
		}
	}
	c.advance(k, complete, now)
	if err := c.carryOut(ctx, k); err != nil {
		return err
	}
	if err := c.reportGroups(ctx, now); err != nil {
		return err
	}
	c.mu.Lock()
	if c.progress.At = now; complete.After(c.progress.Complete) {
		c.progress.Complete = complete
	}
	c.mu.Unlock()
	c.saveCheckpoint(checkpointEvery)
	return nil
}

func (c *Service) count(k *counting, signals []*trigger.Signal) {
	entries := core.Read(c.Core, func(s *state.State) uint64 {
		return s.Size
	})
	c.mu.Lock()
	defer c.mu.Unlock()
	if entries != k.entries { // an incident may have been closed, or a containment have ended
		k.entries = entries
		k.engine.AskAgain()
	}
	c.queue(k, k.engine.TakeAll(signals))
}

func (c *Service) queue(k *counting, all []trigger.Firing) {
	for _, f := range all {
		k.due = append(k.due, reached{f, c.Cfg.Now().UTC()})
	}
}

// advance asks shares and absences, and exchanges late signals for their firings.
func (c *Service) advance(k *counting, complete, now time.Time) {
	gaps := c.signals.Gaps(now.Add(-longest(k.rules)), now)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(gaps, k.gaps) {
		k.gaps = gaps
		tellGaps(k.engine, k.rules, gaps, nil)
	}
	if !complete.IsZero() {
		c.queue(k, k.engine.Advance(complete))
	}
	if len(k.late) == 0 {
		k.late = k.engine.Late()
	}
	if len(k.late) > 0 {
		select {
		case c.late <- k.late:
			k.late = nil
		default: // the last ones are still being looked at
		}
	}
	select {
	case found := <-c.found:
		c.queue(k, found)
	default:
	}
}

// carryOut carries out the firings that are due. It stops at one that can succeed later.
func (c *Service) carryOut(ctx context.Context, k *counting) error {
	for ; len(k.due) > 0; k.due = k.due[1:] {
		f := &k.due[0]
		err := c.fire(ctx, k, f)
		if err != nil && passing(err) {
			return fmt.Errorf("trigger %s reached its threshold but could not fire: %w", f.Trigger, err)
		}
		if err != nil && c.Complaints.First("trigger "+f.Trigger) {
			c.Alarm("a trigger reached its threshold, but its incident could not be opened", "trigger", f.Trigger, "error", err)
		}
	}
	k.due = nil
	return ctx.Err()
}

// passing reports whether a command that failed can succeed later.
func passing(err error) bool {
	return api.AsProblem(err).Status >= 500 || errors.Is(err, api.ErrLedger)
}

const (
	// overlap is how long before a checkpoint signals are asked about again: one may have been on its way to the
	// disk then. The ledger says which firings have been carried out.
	overlap = 10 * time.Second

	// rewound is how far the clock may go back before the counts are rebuilt.
	rewound = time.Minute
)

// renew replaces the engine after a start, if another plan is in force, if the clock has gone back, or if users are named
// differently.
func (c *Service) renew(ctx context.Context, now time.Time) error {
	p, version, applied := c.planned()
	if k := c.counting; k != nil && k.version == version && c.progress.At.Before(now.Add(rewound)) && k.feed.reader.users == c.users() {
		return nil
	}
	c.noteFirsts()
	c.mu.Lock()
	c.counting = nil
	was := c.progress
	c.mu.Unlock()

	was.At, was.Complete = timex.Earlier(was.At, now), timex.Earlier(was.Complete, now)
	next := was
	next.Rules = map[string]ruleProgress{}
	k := &counting{plan: p, version: version, applied: applied, digests: map[string]string{}}
	from := map[string]time.Time{} // by type of signal: from when it is counted again
	for i := 0; p != nil && i < len(p.Triggers); i++ {
		r := p.TriggerRule(&p.Triggers[i])
		begin := was.At.Add(-overlap - 3*r.Window)
		if r.Periodic() {
			begin = timex.Earlier(begin, was.Complete.Add(-3*r.Window))
		}
		known, old := was.Rules[r.Digest()]
		if !old {
			if r.Absent { // it begins with the first signal ever
				begin = timex.Earlier(begin, now.Add(-signallog.KeptFor))
			}
			known = ruleProgress{Since: applied, From: begin}
		}
		known.Since = timex.Earlier(known.Since, now)
		if r.Since = known.Since; !known.First.IsZero() {
			r.First = timex.Later(known.First, begin)
		}
		for _, kind := range r.Types() {
			if at, ok := from[kind]; !ok || begin.Before(at) {
				from[kind] = begin
			}
		}
		k.rules, k.digests[r.Name], next.Rules[r.Digest()] = append(k.rules, r), r.Digest(), known
	}
	if err := c.catchUp(ctx, k, from, &was); err != nil {
		return fmt.Errorf("cannot count the stored signals for triggers: %w", err)
	}
	c.mu.Lock()
	c.counting, c.progress = k, next
	c.mu.Unlock()
	c.saveCheckpoint(0)
	return nil
}

// catchUp gives k an engine that has counted the signals before a checkpoint, each type from its own time on,
// and a feed of those that follow.
func (c *Service) catchUp(ctx context.Context, k *counting, from map[string]time.Time, was *checkpoint) (err error) {
	until := was.At.Add(-overlap)
	if k.feed, err = c.follow(ctx, until); err != nil {
		return err
	}
	if k.engine, err = k.feed.reader.users.newEngine(trigger.Config{Memory: c.Cfg.TriggerMemory}, k.rules); err != nil {
		return err
	}
	types := slices.SortedFunc(maps.Keys(from), func(a, b string) int { return from[a].Compare(from[b]) })
	for i, kind := range types {
		f := signallog.Filter{Types: types[:i+1], Since: from[kind], Until: until, Before: k.feed.read + 1}
		if i+1 < len(types) {
			f.Until = from[types[i+1]]
		}
		if !f.Until.After(f.Since) {
			continue
		}
		err := c.replay(ctx, f, func(s *trigger.Signal) error {
			k.engine.Take(s)
			return ctx.Err()
		})
		if err != nil {
			return err
		}
	}
	if len(types) > 0 && c.signals.Last() > 0 { // an empty log starts empty with each start, and lacks nothing
		tellGaps(k.engine, k.rules, c.gaps(from[types[0]], c.Cfg.Now()), was.Down)
	}
	k.engine.Advance(timex.Earlier(was.Complete, until))
	k.late = k.engine.Late() // the look at them may not have ended
	return nil
}

// gaps returns the gaps of the signal log in a period, including the time before the log begins.
func (c *Service) gaps(from, to time.Time) []signallog.Gap {
	gaps := c.signals.Gaps(from, to)
	if since := c.signals.Since(); since.After(from) {
		gaps = slices.Insert(gaps, 0, signallog.Gap{Cause: causeNotKept, From: from, To: since})
	}
	return gaps
}

// causeNotKept is the cause of the gap before the oldest signals of the log.
const causeNotKept = "not kept"

// affects reports whether a rule lacks signals because of a gap.
func affects(g *signallog.Gap, r *trigger.Rule) bool {
	if g.Lost == 0 && g.Unnamed > 0 && (r.Per == "" || r.Per == "model") && r.Distinct == "" {
		return false
	}
	return slices.ContainsFunc(r.Types(), func(name string) bool {
		kind, _ := signaltype.Find(name)
		return g.Type == name || g.Type == "" && (g.Gateway == "" || kind.From == signaltype.Gateway)
	})
}

// tellGaps tells an engine for which periods its shares and absences lack signals. The time before the log
// begins counts for an absence only, which would take it for silence.
func tellGaps(e *trigger.Engine, rules []trigger.Rule, gaps []signallog.Gap, down []period) {
	for i := range rules {
		r := &rules[i]
		if !r.Periodic() {
			continue
		}
		for j := range gaps {
			if g := &gaps[j]; affects(g, r) && (r.Absent || g.Cause != causeNotKept) {
				e.Gap(r.Name, g.From, g.To)
			}
		}
		for _, p := range downtimes(r, down, time.Time{}) {
			e.Gap(r.Name, p.From, p.To)
		}
	}
}

func longest(rules []trigger.Rule) (window time.Duration) {
	for i := range rules {
		window = max(window, rules[i].Window)
	}
	return window
}

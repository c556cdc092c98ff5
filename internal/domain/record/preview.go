package record

import (
	"cmp"
	"maps"
	"math"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/lib/guard"
	"andon/order"
)

// impact is what a correction does to one call.
type impact uint8

const (
	none impact = iota
	reached
	undecided
	changed
	limited // a limit applies; after the replay: the limit refuses it
	refused
)

// Preview returns what a correction would have done to the recorded calls, if it were the only
// one in force. It does not include running calls. now is the interval that contains the
// current time.
func (r *Recorder) Preview(c correction.Correction, lists correction.Lists, now correction.Span) (*order.Preview, error) {
	return r.PreviewBeside(c, Beside{}, lists, now)
}

// PreviewBeside is Preview with other corrections in force.
func (r *Recorder) PreviewBeside(c correction.Correction, beside Beside, lists correction.Lists, now correction.Span) (*order.Preview, error) {
	if r == nil {
		unknown := "past traffic, because this gateway does not record requests (gateway.record.requests is 0)"
		return &order.Preview{Unknown: []string{unknown}, Incomplete: true}, nil
	}
	p, err := r.planPreview(c, beside, lists, now)
	if err != nil {
		return nil, err
	}
	if beside.Cutoff.IsZero() {
		p.replayNote = "each gateway replays its own request history against the rate limit, starting from zero usage"
	}
	segments := r.view()
	out := p.judgeSegments(segments).report()
	if p.cutoff != 0 && len(segments) > 0 && len(segments[0].rows) > 0 {
		out.KeptSince = time.Unix(0, segments[0].rows[0].at).UTC()
	}
	out.Lost = r.lost.Load()
	out.Pseudonyms = r.names.ID()
	return out, nil
}

// planPreview prepares a correction and what else is in force for a preview.
func (r *Recorder) planPreview(c correction.Correction, beside Beside, lists correction.Lists, now correction.Span) (*plan, error) {
	in := c.Params.Instruct
	if in != nil { // Requests that cannot carry it are found as refused, even if they would pass.
		c.Params.Instruct = &correction.Instruction{Add: in.Add, Replace: in.Replace}
	}
	p, err := r.plan(c, lists, now)
	if err == nil {
		err = p.stand(beside, r.withLists(lists, p.c.Scope.Lists, p))
	}
	if err != nil {
		return nil, err
	}
	id := p.c.ID
	p.passesUnseen = in != nil && in.PassesUnseen()
	p.inForce = sync.OnceValue(func() *correction.Policy { return r.inForce(beside, lists, id) })
	p.itself = beside.Policy != nil && beside.has(id) && p.inForce() != nil
	if _, spend := c.Params.Clamp["session_spend"]; spend {
		p.unpriced = beside.Unpriced
	}
	p.allOrgs = beside.AllOrgs
	p.tariff = r.tariffOf
	if c.Params.Ready != nil && c.Params.Filter != nil {
		p.rules = planRules(&c.Params)
	}
	if !beside.Cutoff.IsZero() {
		p.cutoff = beside.Cutoff.UnixNano()
	}
	return p, nil
}

// judgeSegments decides all rows on all processors, and returns a worker that has the sums.
func (p *plan) judgeSegments(segments []segment) *worker {
	workers := make([]*worker, max(1, min(runtime.GOMAXPROCS(0), len(segments))))
	var next atomic.Int64
	var wait guard.Group
	for i := range workers {
		w := newWorker(p)
		workers[i] = w
		wait.Go(func() {
			for {
				at := int(next.Add(1)) - 1
				if at >= len(segments) {
					return
				}
				w.segment(at, &segments[at])
			}
		})
	}
	wait.Wait()
	sum := workers[0]
	for _, w := range workers[1:] {
		sum.merge(w)
	}
	if p.c.Kind == correction.Rate {
		sum.replay(segments, len(workers))
	}
	return sum
}

// tally counts the calls of one profile.
type tally struct {
	total, touched int64
	org            uint64 // hash of the profile's org; 0: not computed yet
}

type worker struct {
	p       *plan
	verdict correction.Verdict
	stands  correction.Verdict // by what else is in force
	req     correction.Request
	users   [4]string
	channel effect.Channel // of req

	total, oldest, latest int64
	effects               [refused + 1]int64
	stopped               int64 // affected calls that are refused, limited or ended without the correction, too
	maybe                 int64 // others that may be
	unseen                int64 // calls that cannot carry the instruction
	refusedFirst          bool  // a call under the limit was refused before it got there
	earlier               bool  // a call is undecided because the first release has recorded it
	guessedShare          bool  // the draw of a share needed a user's name or an address, and had a pseudonym
	unknown               []int64
	byProfile             map[*profile]*tally
	folded                *breakdown   // the tallies that have left byProfile
	distinct              order.Sketch // users
	arrivals              []arrival
	linked                [][2]uint64     // buckets in which the same call counts
	grouped               map[uint64]bool // buckets that stand for several
	unnamed               int64           // arrivals of which not all users were recorded
	measured              int64           // arrivals for which the provider reported the tokens
	peaks                 []order.Peak
	noPrice               map[string]bool // models that are refused because they have no price
	rules                 order.RulePreview

	counts []tally  // of one segment's profiles
	cached []impact // effect plus 1 for each profile; 0: not decided yet
}

func newWorker(p *plan) *worker {
	return &worker{p: p, unknown: make([]int64, len(p.dims)), byProfile: map[*profile]*tally{}, folded: newBreakdown(&p.c),
		noPrice: map[string]bool{}, oldest: math.MaxInt64, latest: math.MinInt64}
}

// yield is the number of rows after which a worker lets other goroutines run.
const yield = 1 << 11

// segment decides all rows of a segment.
func (w *worker) segment(at int, s *segment) {
	w.counts = resize(w.counts, len(s.profiles))
	w.cached = resize(w.cached, len(s.profiles))
	for i := range s.rows {
		if i%yield == yield-1 {
			runtime.Gosched() // gives way to requests
		}
		x := &s.rows[i]
		p := s.profiles[x.profile]
		isCounted := w.p.counts(x)
		if !p.isPreviewed() || !isCounted && w.p.c.Kind != correction.Rate {
			continue
		}
		if w.cached[x.profile] == 0 || !w.p.byProfile {
			w.cached[x.profile] = w.judge(p, x) + 1
		}
		e := w.cached[x.profile] - 1
		t := &w.counts[x.profile]
		if isCounted {
			w.countRecorded(t, p, x, 1)
			e = w.adjustImpact(e, p, x, 1)
		}
		if e == undecided && w.p.rules != nil {
			e = w.judgeTools(s, x, p)
		}
		if e == limited && w.lacksOptionPrice(s, x, p) {
			e = refused
		}
		if e == limited && !w.getsToLimit(p, x) {
			e = reached
		}
		if e == limited {
			w.arrive(at, i, p, x) // Calls before the cutoff use up the limit, too.
		} else if isCounted {
			w.count(e, t, p, x)
		}
	}
	for i, n := range w.counts {
		if n.total == 0 {
			continue
		}
		t := w.byProfile[s.profiles[i]]
		if t == nil {
			t = &tally{}
			w.byProfile[s.profiles[i]] = t
		}
		t.total += n.total
		t.touched += n.touched
	}
}

// isPreviewed reports whether previews count the calls of a profile. Andon's own calls would lower the share of traffic,
// which rules for approvals depend on.
func (p *profile) isPreviewed() bool { return p.req.Org != order.EvalOrg && !p.replacesEarlier() }

// counts reports whether a call is this preview's to count; see Beside.Cutoff.
func (p *plan) counts(x *row) bool { return p.cutoff == 0 || x.end() >= p.cutoff }

// countRecorded counts n calls like x, whatever the correction does to them.
func (w *worker) countRecorded(t *tally, p *profile, x *row, n int64) {
	w.total += n
	t.total += n
	w.oldest = min(w.oldest, x.at)
	w.latest = max(w.latest, x.at)
	for i, k := range w.p.dims {
		if k.missing(p, x) {
			w.unknown[i] += n
		}
	}
}

// adjustImpact returns the effect on n calls like x where the verdict does not tell it, and counts the calls that cannot
// carry an instruction.
func (w *worker) adjustImpact(e impact, p *profile, x *row, n int64) impact {
	if e == refused && w.p.c.Params.Instruct != nil && p.req.Prompt == correction.PromptUnseen {
		w.unseen += n
		if w.p.passesUnseen {
			e = reached
		}
	}
	if e == reached && x.calls > 0 && p.hook == "" && w.p.c.Params.Disables() {
		return undecided // The response called tools, and their names were not recorded.
	}
	return e
}

// getsToLimit reports whether a call counts under the limit that applies to it.
func (w *worker) getsToLimit(p *profile, x *row) bool {
	answered := x.usedIn > 0 || x.usedOut > 0 // then a filter has refused it after the limit
	if x.outcome == Refused && !answered {
		w.refusedFirst = true
		return false
	}
	return x.flags&flagUnused == 0 && !w.free(p)
}

func resize[T any](s []T, n int) []T {
	s = slices.Grow(s[:0], n)[:n]
	clear(s)
	return s
}

// count counts the effect on one call.
func (w *worker) count(e impact, t *tally, p *profile, x *row) {
	if w.countImpact(e, t, p, x, 1) {
		for i := range x.written() {
			w.countUser(x.user(i), t, p)
		}
	}
}

// countImpact counts the effect on n calls like x, and reports whether they are affected.
func (w *worker) countImpact(e impact, t *tally, p *profile, x *row, n int64) bool {
	w.effects[e] += n
	if e < changed {
		return false
	}
	t.touched += n
	if refused, may := w.already(p, x); refused {
		w.stopped += n
	} else if may {
		w.maybe += n
	}
	return true
}

// countUser counts an affected user. The same name in another organization is another user.
func (w *worker) countUser(user uint64, t *tally, p *profile) {
	if t.org == 0 {
		t.org = order.HashName(p.req.Org)
	}
	w.distinct.Add(user ^ t.org)
}

// judgeRequest returns the effect on a call. As in the gateway, the decision covers the model that
// was called, the others that the body allowed, and the fallback that answered.
func (w *worker) judgeRequest(q *correction.Request, p *profile, x *row) impact {
	if !w.isInShare(q) {
		return none
	}
	e := w.ask(q, p)
	if w.p.beside != nil && (e < refused || len(w.p.c.Covers) > 0) { // A pin can take a request off a covered name.
		e = w.pinned(q, p, e)
	}
	for i := 0; i+1 < len(p.others) && e < refused; i += 2 {
		q.Model, q.Version, q.Derivative, q.BaseVersion = p.others[i], p.others[i+1], "", ""
		if i/2 < len(p.derivatives) {
			q.Derivative = p.derivatives[i/2]
		}
		if w.ask(q, p) == refused {
			e = refused
		}
	}
	if x.flags&flagCut != 0 && w.p.cutUsers && e <= reached {
		return undecided
	}
	if p.served != "" && e < limited {
		q.Model, q.Version, q.Derivative, q.BaseVersion = p.served, p.servedVersion, p.derivative, ""
		e = max(e, w.ask(q, p))
	}
	return e
}

func (w *worker) ask(q *correction.Request, p *profile) impact {
	blind := w.p.absent || w.p.users && len(q.Users) > 0 || w.p.addr && q.IP.IsValid() || w.p.hasUnknownUser(q)
	if blind {
		if w.decide(w.p.possible, q) > reached {
			return undecided
		}
		return none
	}
	e := w.decide(w.p.full, q)
	if w.p.unpriced != nil && len(w.verdict.Sessions) > 0 && !p.counts && w.p.unpriced(q.Model, q.Derivative) ||
		e == limited && w.p.c.IsSpendLimit() && q.Model != "" && !w.p.tariff(p).IsKnown() {
		w.noPrice[cmp.Or(q.Derivative, q.Model)] = true
		return refused
	}
	if p.cut && w.p.names && e <= reached {
		return undecided
	}
	return e
}

// decide returns the effect that a policy has on a call.
func (w *worker) decide(policy *correction.Policy, q *correction.Request) impact {
	v := &w.verdict
	policy.Decide(q, w.p.now, v)
	switch {
	case w.channel.Hook:
		return w.judgeCheck(v)
	case !v.Allowed():
		return refused
	case w.channel.Skips(&w.p.c) && len(v.Limits)+len(v.Clamps)+len(v.Sessions) > 0:
		w.channel.RemoveSkipped(v)
		return reached
	case w.channel.NoRewrite && needsRewrite(v, q), w.missesPin(v, q):
		return refused
	case len(v.Limits) > 0:
		return limited
	case needsRewrite(v, q), rewritten(v, q):
		return changed
	case len(v.Filters) > 0, len(v.Sessions) > 0:
		return undecided
	case len(v.Clamps)+len(v.Guards)+len(v.Pins)+len(v.Instructions)+len(v.Acknowledge) > 0:
		return reached
	}
	return none
}

// needsRewrite reports whether a feature has to be removed from a request, or its system prompt changed.
func needsRewrite(v *correction.Verdict, q *correction.Request) bool {
	if len(v.Instructions) == 0 {
		return len(v.Strips) > 0
	}
	return v.Instructions[0].Correction.Params.Instruct.Add != "" || q.Features&correction.SystemPrompt != 0
}

// missesPin reports whether the request's endpoint refuses it, because it cannot reach the pinned version.
func (w *worker) missesPin(v *correction.Verdict, q *correction.Request) bool {
	if !w.channel.NoReroute || effect.UnmetPin(v, q.Version) == nil {
		return false
	}
	world := effect.World{Models: w.p.models}
	route := effect.NewRoute(world.Models.Requested(q), w.channel.Constraints())
	return world.Next(&route, v).Kind == effect.Refuse
}

// rewritten reports whether clamps or pins change what the provider receives.
func rewritten(v *correction.Verdict, q *correction.Request) bool {
	if n := v.OutputTokens; n > 0 && q.Generates && (q.OutputTokens == 0 || q.OutputTokens > n) {
		return true
	}
	if n := v.Choices; n > 0 && q.Choices > n {
		return true
	}
	if n := v.ReasoningTokens; n > 0 && q.Reasoning > n {
		return true
	}
	if t := v.Temperature; t >= 0 && len(v.Clamps) > 0 && (q.Temperature > t || q.Temperature < 0 && t < 1) {
		return true
	}
	return effect.UnmetPin(v, q.Version) != nil
}

func (w *worker) merge(o *worker) {
	w.total += o.total
	w.unseen += o.unseen
	w.rules.Merge(&o.rules)
	w.oldest, w.latest = min(w.oldest, o.oldest), max(w.latest, o.latest)
	w.stopped, w.maybe = w.stopped+o.stopped, w.maybe+o.maybe
	w.refusedFirst = w.refusedFirst || o.refusedFirst
	w.earlier = w.earlier || o.earlier
	w.guessedShare = w.guessedShare || o.guessedShare
	w.measured += o.measured
	w.unnamed += o.unnamed
	w.linked = append(w.linked, o.linked...)
	for i, n := range o.effects {
		w.effects[i] += n
	}
	for i, n := range o.unknown {
		w.unknown[i] += n
	}
	for p, t := range o.byProfile {
		if have := w.byProfile[p]; have != nil {
			have.total += t.total
			have.touched += t.touched
		} else {
			w.byProfile[p] = t
		}
	}
	maps.Copy(w.noPrice, o.noPrice)
	w.distinct.Merge(&o.distinct)
	w.arrivals = append(w.arrivals, o.arrivals...)
}

package record

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"runtime"
	"slices"
	"strings"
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
	out := &order.Preview{}
	if r == nil {
		out.Unknown = []string{"past traffic, because this gateway does not record requests (gateway.record.requests is 0)"}
		out.Incomplete = true
		return out, nil
	}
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
	out.Others = p.itself
	if _, spend := c.Params.Clamp["session_spend"]; spend {
		p.unpriced = beside.Unpriced
	}
	p.allOrgs = beside.AllOrgs
	p.tariff = r.tariffOf
	if c.Params.Ready != nil && c.Params.Filter != nil {
		p.rules = planRules(&c.Params)
		r.awaitChecks()
	}
	out.Lost, out.Pseudonyms = r.lost.Load(), r.names.ID()
	segments := r.view()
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
	sum.report(out)
	return out, nil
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
	return &worker{p: p, unknown: make([]int64, len(p.dims)), byProfile: map[*profile]*tally{}, noPrice: map[string]bool{}, oldest: math.MaxInt64, latest: math.MinInt64}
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
		if p.req.Org == order.EvalOrg {
			continue // Andon's own calls would lower the share of traffic, which rules for approvals depend on
		}
		if p.replacesEarlier() {
			continue
		}
		w.total++
		w.oldest, w.latest = min(w.oldest, x.at), max(w.latest, x.at)
		w.counts[x.profile].total++
		for j, k := range w.p.dims {
			if k.missing(p, x) {
				w.unknown[j]++
			}
		}
		var e impact
		if w.p.byProfile {
			if w.cached[x.profile] == 0 {
				w.cached[x.profile] = w.judge(p, x) + 1
			}
			e = w.cached[x.profile] - 1
		} else {
			e = w.judge(p, x)
		}
		if e == refused && w.p.c.Params.Instruct != nil && p.req.Prompt == correction.PromptUnseen {
			if w.unseen++; w.p.passesUnseen {
				e = reached
			}
		}
		if e == reached && x.calls > 0 && p.hook == "" && w.p.c.Params.Disables() {
			e = undecided // the answer called tools, and their names were not recorded
		}
		if e == undecided && w.p.rules != nil {
			e = w.judgeTools(s, x, p)
		}
		if e == limited && w.lacksOptionPrice(s, x, p) {
			e = refused
		}
		if e == limited {
			if !w.getsToLimit(p, x) {
				e = reached
			} else {
				w.arrive(at, i, p, x)
				continue
			}
		}
		w.count(e, &w.counts[x.profile], p, x)
	}
	for i, n := range w.counts {
		t := w.byProfile[s.profiles[i]]
		if t == nil {
			t = &tally{}
			w.byProfile[s.profiles[i]] = t
		}
		t.total += n.total
		t.touched += n.touched
	}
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
	w.effects[e]++
	if e < changed {
		return
	}
	t.touched++
	if refused, may := w.already(p, x); refused {
		w.stopped++
	} else if may {
		w.maybe++
	}
	for i := range x.written() {
		if t.org == 0 {
			t.org = order.HashName(p.req.Org)
		}
		w.distinct.Add(x.user(i) ^ t.org) // the same name in another org is another user
	}
}

// judgeRequest returns the effect on a call. As in the gateway, the decision covers the model that
// was called, the others that the body allowed, and the fallback that answered.
func (w *worker) judgeRequest(q *correction.Request, p *profile, x *row) impact {
	if !w.isInShare(q) {
		return none
	}
	e := w.ask(q, p)
	if w.p.beside != nil && e < refused {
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
		e == limited && w.p.c.IsSpendLimit() && !w.p.tariff(p).IsKnown() {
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

// report writes the counts to out.
func (w *worker) report(out *order.Preview) {
	out.Recorded, out.Unseen = w.total, w.unseen
	out.ByEndpoint = true
	if w.total > 0 {
		out.Since, out.Until = time.Unix(0, w.oldest).UTC(), time.Unix(0, w.latest).UTC()
	}
	e := &w.effects
	out.Refused, out.Limited, out.Changed, out.Undecided = e[refused], e[limited], e[changed], e[undecided]
	out.Requests = out.Refused + out.Limited + out.Changed
	out.Reached = out.Requests + out.Undecided + e[reached]
	out.Already, out.Maybe = w.stopped, w.maybe
	out.Users, out.Peaks = w.distinct, w.peaks
	models, orgs, keys := map[string]*order.Reach{}, map[string]*order.Reach{}, map[string]*order.Reach{}
	for p, t := range w.byProfile {
		model := reach(models, p.req.Model, t)
		channel := w.p.channelOf(p)
		if p.req.Features&correction.Embeddings != 0 && !w.p.movesEmbeddings(&p.req) {
			channel.NoReroute = true
		}
		countFallbackNeeds(model, channel, p.form, t.touched)
		reach(orgs, p.req.Org, t)
		k := reach(keys, p.req.Key, t)
		k.Org = smaller(k.Org, p.req.Org)
		for _, a := range p.req.Attributes {
			if v, ok := strings.CutPrefix(a, "criticality="); ok {
				k.Criticality = smaller(k.Criticality, v)
			}
		}
	}
	maxOrgs := order.MaxReach
	if w.p.allOrgs {
		maxOrgs = order.MaxNamedOrgs
	}
	out.Models = touched(models, nil, order.MaxReach)
	out.ByOrg = touched(orgs, &out.Orgs, maxOrgs)
	out.ByKey = touched(keys, &out.Keys, order.MaxReach)
	for i, k := range w.p.dims {
		out.Known = append(out.Known, order.Known{Dimension: k.String(), Unknown: w.unknown[i]})
	}
	slices.SortFunc(out.Known, func(a, b order.Known) int { return cmp.Compare(a.Dimension, b.Dimension) })
	w.tools(out)
	if w.p.rules != nil {
		out.Rules = &w.rules
	}
	if len(w.noPrice) > 0 {
		w.p.notes = append(w.p.notes, cmp.Or(w.p.c.Params.Metric, "session_spend")+" refuses every request to a model without a price, and these models have no price in gateway.models: "+strings.Join(slices.Sorted(maps.Keys(w.noPrice)), ", "))
	}
	if w.guessedShare {
		w.p.notes = append(w.p.notes, noteShareEstimated)
	}
	if w.refusedFirst {
		w.p.notes = append(w.p.notes, order.NoteRefusedFirst)
		out.RefusedFirst = true
	}
	if w.earlier {
		w.p.unknown = append(w.p.unknown, unknownEarlier)
	}
	out.Unknown, out.Notes, out.Incomplete = w.p.unknown, w.p.notes, w.p.incomplete
	if n := out.Undecided; n > 0 && len(out.Unknown) == 0 {
		out.Unknown = append(out.Unknown, fmt.Sprintf("%s (%d requests), because %s", whatFor(w.p), n, "a preview cannot see texts, tool calls or sessions"))
	}
}

func reach(m map[string]*order.Reach, name string, t *tally) *order.Reach {
	r := m[name]
	if r == nil {
		r = &order.Reach{Name: name}
		m[name] = r
	}
	r.Requests += t.touched
	r.Of += t.total
	return r
}

// touched returns the entries with affected calls: those with a stated criticality first, then
// by the number of affected calls. It adds all names to count.
func touched(m map[string]*order.Reach, count *order.Sketch, limit int) (list []order.Reach) {
	for name, r := range m {
		if r.Requests == 0 {
			continue
		}
		list = append(list, *r)
		if count != nil && name != "" {
			count.Add(order.HashName(name))
		}
	}
	slices.SortFunc(list, func(a, b order.Reach) int {
		return cmp.Or(cmp.Compare(flag(a.Criticality == ""), flag(b.Criticality == "")), cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Name, b.Name))
	})
	return list[:min(len(list), limit)]
}

// smaller returns the smaller of two texts; "" counts as missing. So if a key has several
// values, every preview shows the same one.
func smaller(a, b string) string {
	if a == "" || b != "" && b < a {
		return b
	}
	return a
}

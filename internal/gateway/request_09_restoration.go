package gateway

import (
	"cmp"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"andon/correction"
	"andon/internal/domain/record"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/stage"
	"andon/internal/wire"
	"andon/internal/wire/openai"
	"andon/order"
)

// restorationStage passes the calls that a restoration has given back to package stage, which counts and
// checks them. For any other call its methods do nothing.
type restorationStage struct {
	x       *exchange
	staged  atomic.Pointer[stage.Call] // nil: no restoration has given the call back
	checked bool                       // a detector of its stage checks its answer
	batch   []correction.Return        // what was given back of the requests of its batch
}

// each calls f for the stages that count the call. Calls that run no model are left out:
// they would be samples that cannot show anything.
func (rs *restorationStage) each(c *call, all []correction.Return, f func(*stage.Call, *stage.Counter, correction.Return)) {
	x := rs.x
	if len(all) == 0 || x.g.stages == nil || order.ReservedOrg(c.req.Org) ||
		slices.Contains([]wire.Op{wire.OpCountTokens, wire.OpFile, wire.OpStored, wire.OpAccount}, x.rt.Op) {
		return
	}
	for _, r := range all {
		counter := x.g.stages.Counter(r.Clause.Stage)
		if counter == nil {
			continue // a newer order is coming into force
		}
		if rs.staged.Load() == nil {
			q := &c.req // its texts may be part of the body, which is reused
			about := order.GatewaySignal{Model: strings.Clone(q.Model), Org: q.Org, Key: q.Key, User: x.g.pseudo.Of(correction.FoldUser(first(q.Users))),
				Session: strings.Clone(findSentSession(q)), Request: x.id}
			rs.staged.CompareAndSwap(nil, stage.NewCall(x.wr, x.rt, about, x.g.observed.Add))
		}
		f(rs.staged.Load(), counter, r)
	}
}

// join notes the stages in a verdict. The call counts as refused there, unless it is sent.
func (rs *restorationStage) join(c *call, v *correction.Verdict) {
	rs.each(c, v.Returned, func(s *stage.Call, counter *stage.Counter, _ correction.Return) { s.Join(counter) })
}

// send notes that the call goes to its provider, and checks its request.
func (rs *restorationStage) send(c *call) {
	x := rs.x
	if s := rs.staged.Load(); s != nil {
		s.Again()
	}
	rs.watch(c, x.under, x.verdict.Returned)
	rs.watch(c, x.under, rs.batch)
	s := rs.staged.Load()
	switch {
	case s == nil || x.rt.Upgrade:
		return
	case x.env.Form || x.rt.Body == wire.BodyAny || x.rt.Op == wire.OpBatch || x.past():
		s.Unreadable(monitor.Input)
	default:
		s.Prompt(x.body)
	}
	rs.checked = s.ReadsAnswers()
	if rs.checked && (x.rt.Op == wire.OpBatch || x.job.detached || x.past()) { // the answer comes by another way
		s.Unreadable(monitor.Output)
	}
}

// noteSkip notes that the call goes straight to a fallback, because its model is failing.
func (rs *restorationStage) noteSkip(c *call) {
	if s := rs.staged.Load(); s != nil {
		s.Again()
	}
	rs.each(c, rs.x.verdict.Returned, func(s *stage.Call, counter *stage.Counter, _ correction.Return) { s.Skip(counter) })
}

// noteFailure notes that the provider has failed in an attempt after which the call may go on.
func (rs *restorationStage) noteFailure() {
	if s := rs.staged.Load(); s != nil {
		s.Fail()
	}
}

// watch starts the detectors of stages.
func (rs *restorationStage) watch(c *call, rl *ruleset.Ruleset, returns []correction.Return) {
	x := rs.x
	needsReview := x.mayCallTools(c) || x.rt.Upgrade || x.rt.Op == wire.OpBatch
	rs.each(c, returns, func(s *stage.Call, counter *stage.Counter, r correction.Return) {
		var all []stage.Detector
		if f := r.Rule.Filter(); f != nil && (!f.ReviewsSessions() || needsReview) {
			d := stage.Detector{Filter: r.Rule.Correction.ID, Action: f.Action, Direction: f.Direction}
			if f.ReviewsSessions() {
				d.ReviewsSessions = true
			} else if rl.HasLocalFilter(r.Rule.Correction) {
				d.Patterns = rl.GuardOf(r.Rule.Correction)
			} else if scorer := x.catalog.Watchers[f.Detector]; scorer != nil {
				d.Classifier = scorer.At(f.Threshold)
			}
			all = append(all, d)
		}
		for _, name := range r.Clause.Watch {
			if !c.req.Generates && !c.req.Brings && x.rt.Op != wire.OpBatch {
				break
			}
			d := stage.Detector{Name: name, Classifier: x.catalog.Watchers[name]}
			if d.Classifier != nil {
				d.Direction = d.Classifier.Direction
			}
			all = append(all, d)
		}
		if c.req.Generates || x.rt.Op == wire.OpBatch {
			for i := range r.Clause.Judges {
				all = append(all, rs.findJudge(rl, &r.Clause.Judges[i]))
			}
		}
		s.Send(counter, all)
	})
}

// defaultJudgeThreshold is the score at which a detector without a threshold matches, as in a filter.
const defaultJudgeThreshold = 0.5

// findJudge returns the detector for an eval's judge. If this gateway lacks it, the response counts as unchecked.
func (rs *restorationStage) findJudge(rl *ruleset.Ruleset, judge *correction.Judge) stage.Detector {
	d := stage.Detector{Name: judge.Eval, Direction: monitor.Output}
	if judge.Filter.Detector == correction.DetectorPatterns {
		d.Patterns = rl.FindJudge(judge.Eval)
	} else if scorer := rs.x.catalog.Watchers[judge.Filter.Detector]; scorer != nil {
		d.Classifier = scorer.At(cmp.Or(judge.Filter.Threshold, defaultJudgeThreshold))
	}
	return d
}

// joinBatch notes the verdict on requests of a batch. The batch counts as one call.
func (rs *restorationStage) joinBatch(c *call, v *correction.Verdict) {
	rs.join(c, v)
	for _, r := range v.Returned {
		if !slices.Contains(rs.batch, r) {
			rs.batch = append(rs.batch, r)
		}
	}
}

// clientEvent checks an event of a realtime session that goes to the provider. A session joins a stage
// that has opened since it began.
func (rs *restorationStage) clientEvent(s *socket, data []byte) {
	if s.under != nil {
		rs.watch(s.c, s.under, s.verdict.Returned)
	}
	if staged := rs.staged.Load(); staged != nil && s.event.Audio {
		staged.Unreadable(monitor.Input)
	} else if staged != nil {
		staged.Prompt(data)
	}
}

// serverEvent checks an event from the provider of a realtime session.
func (rs *restorationStage) serverEvent(e *openai.ServerEvent, known bool, data []byte) {
	switch s := rs.staged.Load(); {
	case s == nil:
	case !known || e.Sound:
		s.Unreadable(monitor.Output)
	default:
		if s.Event(appendEvent(nil, data), data, true); e.Type == "response.done" {
			s.Responded()
		}
	}
}

// end counts a call that has ended.
func (rs *restorationStage) end(c *call) {
	x := rs.x
	if x.outcome.isRefusal() {
		rs.join(c, &x.verdict)
	}
	s := rs.staged.Load()
	if s == nil {
		return
	}
	last := stage.Served
	switch x.outcome.class {
	case record.Refused, record.Limited:
		last = stage.Refused
	case record.Cut:
		if last = stage.Cut; x.outcome.code == shuttingDown.code || x.outcome.code == noRoom.code { // This says nothing about the model.
			last = stage.Left
		}
	case record.Failed:
		last = stage.Failed
	case record.Broken:
		if !x.rt.Upgrade { // a session usually ends by its client
			last = stage.Left
		}
	}
	if last == stage.Served && x.outcome.isRejectedByProvider() { // the provider has refused it as invalid
		last = stage.Left
	}
	s.End(last, time.Since(c.began))
}

// unproven returns the rules that an unproven stage has given back, unless they only limit, pin or instruct.
func unproven(v *correction.Verdict) (rules []*correction.Rule) {
	for _, r := range v.Returned {
		if c := r.Rule.Correction; !r.Clause.Proven && c.Mode != correction.Shadow && c.Kind != correction.Rate && c.Params.Pin == "" && c.Params.Instruct == nil {
			rules = append(rules, r.Rule)
		}
	}
	return rules
}

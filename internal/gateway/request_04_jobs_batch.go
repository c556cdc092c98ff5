package gateway

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"slices"
	"strconv"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/limit"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/domain/spend"
	"andon/internal/gateway/catalog"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/job"
	"andon/internal/gateway/refusal"
	"andon/internal/gateway/ruleset"
	"andon/internal/gateway/settings"
	"andon/internal/wire"
	"andon/internal/wire/gemini"
)

func lineOf(n int) string { return "Line " + strconv.Itoa(n) + " of the batch was refused. " }

// errRefused stops reading a batch when a line is refused.
var errRefused = errors.New("refused")

// decideRequests decides each request of a batch as if it had been sent alone. Batches are not
// changed: so a request that would have to be changed is refused. It returns why the batch is
// refused.
func (j *jobStage) decideRequests(c *call, rl *ruleset.Ruleset) (why *reason) {
	if !j.several() {
		return nil
	}
	defer func() {
		if why != nil {
			j.uncount()
		}
	}()
	j.uncount()
	j.screened = append([]string(nil), j.screened...)
	if j.lines {
		if why := j.decideLines(c, rl); why != nil {
			return why
		}
	}
	for i := range j.facts {
		if why := j.decideFact(c, rl, &j.facts[i]); why != nil {
			return j.noteMissingFile(why)
		}
	}
	return nil
}

// noteMissingFile lets a caller retry a batch whose file may still be on its way from another gateway.
func (j *jobStage) noteMissingFile(why *reason) *reason {
	if !j.lacksFile || len(why.refused) == 0 {
		return why
	}
	noted := *why
	noted.lacksFile = true
	noted.detail = cmp.Or(why.detail, refusal.Detail(why.refused[0].Correction)) +
		" The requests in this batch's file are not known yet. If you have just uploaded the file, try again. Otherwise, upload it again."
	return &noted
}

// several reports whether the requests of the call are decided one by one. Then the other
// models in the call need no decision of their own.
func (j *jobStage) several() bool {
	return j.lines || j.x.rt.Op == wire.OpBatch && len(j.facts) > 0
}

// decideLines decides the lines in the body, and runs the filters on prompts on them.
func (j *jobStage) decideLines(c *call, rl *ruleset.Ruleset) (why *reason) {
	x := j.x
	data := x.body
	if x.rt.Op == wire.OpFile {
		data = x.body[x.env.FileAt.Start:x.env.FileAt.End]
	}
	var q correction.Request
	var v correction.Verdict
	now, _ := x.g.clock.Span()
	wire.BatchLines(x.wr, x.rt, data, func(l wire.Line, e *wire.Envelope) error {
		if c.state.Load() != running {
			return errRefused
		}
		m, p := j.lineModel(c.model, l, e)
		if p != nil {
			why = &reason{ruleset: rl, status: p.Status, code: p.Code, detail: p.Detail, isMistake: true}
			return errRefused
		}
		of := []*catalog.Model{m}
		for _, name := range e.Others {
			if o := x.catalog.Resolve(name); o != nil { // true: it was resolved when the batch was read
				of = append(of, o)
			}
		}
		j.lineRequest(&q, c, &l, e, m)
		for _, o := range of {
			o.Describe(&q)
			rl.Policy.Decide(&q, now, &v)
			asked := q
			if e.Quiet && q.Generates && gemini.Thinks(o.UpstreamModel) { // a single call would get a budget
				asked.Reasoning = math.MaxInt64
			}
			if why = j.refuses(rl, o, &asked, &v); why == nil {
				why = refuseUnknownField(rl, now, o, nil, e, &q, nil)
			}
			if why == nil && o == m {
				why = checkLineOptions(rl, &v, m, l.Route, e)
			}
			if why == nil {
				why = j.screenLine(c, rl, &v, &l, data[l.Body.Start:l.Body.End])
			}
			if why != nil {
				why = why.at(l.N)
				return errRefused
			}
		}
		return nil
	})
	return why
}

// checkLineOptions returns why a spend limit refuses the options of a batch's request, or nil.
func checkLineOptions(rl *ruleset.Ruleset, v *correction.Verdict, m *catalog.Model, rt wire.Route, e *wire.Envelope) *reason {
	i := slices.IndexFunc(v.Limits, func(r *correction.Rule) bool { return r.Correction.IsSpendLimit() })
	if i < 0 || rt.Op != wire.OpGenerate {
		return nil
	}
	asked := e.ListOptions(rt, nil)
	if unpriced := (spend.Tariff{Price: m.EffectivePrice, Asked: &asked}).FindUnpricedOptions(); len(unpriced) > 0 {
		return refuseUnpricedOptions(rl, v.Limits[i], m.Name, unpriced)
	}
	return nil
}

// at adds the number of the refused line to the reason.
func (why *reason) at(n int) *reason {
	if why == &noRoom { // The line is not at fault.
		return why
	}
	r := *why
	switch {
	case r.detail == "" && len(r.refused) > 0:
		r.detail = refusal.Detail(r.refused[0].Correction)
	}
	r.detail = lineOf(n) + r.detail
	return &r
}

// refuses returns why a request of a batch cannot be sent unchanged; nil if it can.
func (j *jobStage) refuses(rl *ruleset.Ruleset, m *catalog.Model, q *correction.Request, v *correction.Verdict) *reason {
	one := func(r *correction.Rule) *reason { return &reason{ruleset: rl, refused: []*correction.Rule{r}} }
	switch {
	case !v.Allowed():
		why := &reason{ruleset: rl, refused: append([]*correction.Rule(nil), v.Refused...)}
		if top := v.Refused[0].Correction; len(top.Params.Clamp) > 0 {
			why.detail = refusal.BeyondClamps(top, top.Exceeded(q, false))
		}
		return why
	case effect.UnmetPin(v, m.Version) != nil:
		return one(effect.UnmetPin(v, m.Version))
	case len(v.Strips) > 0:
		return one(v.Strips[0])
	case q.Features&wire.AllTools != 0 && findSessionFilter(v) != nil:
		why := one(findSessionFilter(v))
		why.detail = "Tool calls must currently be reviewed, which is not possible in a batch. Remove the tools, or send the requests one by one."
		return why
	case len(v.Clamps) > 0 && beyond(q, v):
		for _, r := range v.Clamps {
			if names := r.Correction.Exceeded(q, true); names != nil {
				why := one(r)
				why.detail = refusal.BeyondClamps(r.Correction, names)
				return why
			}
		}
		return one(v.Clamps[0])
	case m.OnStale != settings.Hold && j.x.g.isStale(j.x.g.clock.Mono()):
		return staleReason(rl)
	}
	return nil
}

// beyond reports whether a request exceeds the clamps and would have to be changed.
func beyond(q *correction.Request, v *correction.Verdict) bool {
	return q.Generates && (v.OutputTokens > 0 && (q.OutputTokens == 0 || q.OutputTokens > v.OutputTokens) ||
		v.Temperature >= 0 && (q.Temperature > v.Temperature || q.Temperature < 0 && v.Temperature < 1)) ||
		v.Choices > 0 && q.Choices > v.Choices || v.ReasoningTokens != 0 && q.Reasoning > max(v.ReasoningTokens, 0)
}

// screenLine runs the filters on prompts on one line. No one is asked about a line, and none
// is changed: every match refuses the batch.
func (j *jobStage) screenLine(c *call, rl *ruleset.Ruleset, v *correction.Verdict, l *wire.Line, body []byte) *reason {
	x := j.x
	for _, r := range v.Filters {
		j.looked(r.Correction.ID)
	}
	p, broken := rl.Guards(v, true)
	if broken != nil {
		return cannotLook(rl, broken)
	}
	if p.IsEmpty() {
		return nil
	}
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	ctx, room := openFilterRoom(ctx, &x.claim, x.measureCopyRoom())
	defer room.release()
	for _, g := range [...]*filter.Guard{p.Hold, p.Main} {
		out, hit, redacted := g.Input(ctx, x.wr, l.Route, body)
		if room.isRefused {
			return x.refuseForRoom(c)
		}
		if hit != nil {
			return x.matchReason(rl, ruleOf(v, hit.ID), hit)
		}
		if !bytes.Equal(out, body) {
			for _, r := range v.Filters {
				if slices.Contains(redacted, r.Correction.ID) {
					return &reason{ruleset: rl, refused: []*correction.Rule{r}, cause: outcomes.CauseFilterMatch}
				}
			}
		}
	}
	return nil
}

func (j *jobStage) looked(id string) {
	if !slices.Contains(j.screened, id) {
		j.screened = append(j.screened, id)
	}
}

// decideFact decides requests of which only facts are stored: the lines of a file that was
// uploaded earlier. Filters that did not check the file then refuse the batch.
func (j *jobStage) decideFact(c *call, rl *ruleset.Ruleset, f *fact) *reason {
	x := j.x
	if x.rt.Op != wire.OpBatch {
		return nil // a stored file uses nothing
	}
	q := c.req
	q.Continues, q.Live = false, false
	named := len(f.Names) == len(f.Users)
	own := f.Names
	if !named {
		own = f.Users
	}
	q.Users = append(append([]string(nil), c.req.Users...), own...)
	q.Users = q.Users[:min(len(q.Users), 4)]
	q.ClaimedUsers += len(q.Users) - len(c.req.Users)
	if q.Folded = slices.Clone(c.req.Folded); named {
		q.Folded = append(q.Folded, f.Folded...)
	} else {
		q.Folded = append(c.req.Aliases(x.g.pseudo.Of), job.Marked(own)...)
	}
	f.Fill(&q)
	q.Origins = x.catalog.Evaluated.Origins()
	if !f.Generates {
		q.Prompt = correction.PromptNone
	}
	var v correction.Verdict
	now, _ := x.g.clock.Span()
	policy := rl.Policy
	if !named {
		policy = rl.MaskedPolicy()
	}
	policy.Decide(&q, now, &v)
	x.restoration.joinBatch(c, &v)
	if why := j.refuses(rl, f.model, &q, &v); why != nil {
		return why
	}
	if !j.lines {
		for _, r := range v.Filters {
			if !slices.Contains(j.screened, r.Correction.ID) && r.Filter().Direction != "output" {
				return &reason{ruleset: rl, refused: []*correction.Rule{r},
					detail: "A content filter currently applies to prompts, and it has not checked the requests in this batch. Upload the batch file again."}
			}
		}
	}
	why := j.count(c, rl, &q, &v, f)
	if why == nil && q.Features&wire.AllTools != 0 {
		x.countUnreviewable(c, &v, max(f.N, 1))
	}
	return why
}

// count reserves under the rate corrections what the requests of a batch use. They count by
// estimate when the batch is created, since it is unknown when the provider runs them. A batch
// with unknown requests cannot be counted, and is refused.
func (j *jobStage) count(c *call, rl *ruleset.Ruleset, q *correction.Request, v *correction.Verdict, f *fact) *reason {
	for _, r := range v.Limits {
		p := &r.Correction.Params
		a := limit.Ask{N: f.N}
		switch p.Metric {
		case "concurrent":
			continue // its requests hold no connection
		case "input_tokens", "uncached_input_tokens":
			a.N = f.Input
		case "output_tokens":
			a.N = f.Output
		case "total_tokens":
			a.N = f.Input + f.Output
		case correction.MetricSpend:
			tariff := j.x.g.findTariff(q.Model, q.Derivative, q.Version)
			if !tariff.IsKnown() && !f.Unknown {
				return refuseUnpriced(rl, r, q, tariff)
			}
			a.N = tariff.CountBatch(f.Input, f.Output, f.Context)
		case "distinct_users", "distinct_apps":
			a.N, a.Each = 1, true
		}
		if f.Unknown {
			return &reason{ruleset: rl, refused: []*correction.Rule{r}, detail: "A usage limit currently applies, and this gateway cannot count the requests in this batch."}
		}
		grants, no, ok := j.takeShared(c, j.x.g.bucketsOf(r, q), a, r)
		if !ok {
			c.retryAfter = no.RetryAfter()
			return &reason{ruleset: rl, refused: []*correction.Rule{r}, detail: held(r, no), cause: findLimitCause(no)}
		}
		j.counted = append(j.counted, grants...)
	}
	return nil
}

// takeShared reserves in buckets. If several gateways share the limit, it waits for this
// gateway's part, as admit does.
func (j *jobStage) takeShared(c *call, buckets []bucket, a limit.Ask, r *correction.Rule) (grants []grant, no limit.Denial, ok bool) {
	x := j.x
	ctx, stop := c.wait(x.r.Context())
	defer stop()
	for until := x.g.clock.Mono() + int64(longestShare); ; {
		mono := x.g.clock.Mono()
		a.Last = mono >= until
		if grants, no, ok = x.g.takeAll(nil, buckets, x.g.limits.Now(mono), a, r, 0); ok || !no.Share || a.Last {
			return grants, no, ok
		}
		select {
		case <-ctx.Done():
			return nil, no, false
		case <-time.After(no.Wait):
		}
	}
}

// uncount returns what was reserved for a batch that is not created after all.
func (j *jobStage) uncount() {
	if len(j.counted) == 0 {
		return
	}
	now := j.x.g.limits.Now(j.x.g.clock.Mono())
	j.counted = freeAll(j.counted, now)
}

// keepCount makes the reservations of a batch final when its provider has accepted it.
func (j *jobStage) keepCount() {
	if len(j.counted) == 0 {
		return
	}
	now := j.x.g.limits.Now(j.x.g.clock.Mono())
	for i := range j.counted {
		j.counted[i].Keep(now)
	}
	j.counted = j.counted[:0]
}

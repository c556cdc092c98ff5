package gateway

import (
	"cmp"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/correction"
	"andon/internal/gateway/filter"
	"andon/internal/gateway/monitor"
	"andon/internal/gateway/ruleset"
	"andon/internal/wire"
	"andon/order"
)

// This file tries the classifier of a filter in shadow mode on a sample of the requests, in the background. It also
// counts the requests on which a filter was not tried, so that nobody takes them for matches or for harmless ones.

// tryClassifier lets the classifier of a filter in shadow mode judge the request, or counts the request as unchecked.
func (ss *signalStage) tryClassifier(c *call, rl *ruleset.Ruleset, r *correction.Rule) {
	x := ss.x
	id := r.Correction.ID
	if slices.Contains(ss.tried, id) { // A request can be decided several times.
		return
	}
	ss.tried = append(ss.tried, id)
	direction := r.Filter().Direction
	if !x.guardrail.counts() { // An earlier check has had the prompt.
		if direction == monitor.Input {
			return
		}
		direction = monitor.Output
	}
	classifier := rl.FindClassifier(r.Correction)
	canRead := !x.rt.Upgrade && (direction == monitor.Output || x.hasReadableBody())
	if classifier == nil || !canRead || x.g.cfg.Observes() || !x.g.hits.DrawSample(id, time.Now()) {
		ss.countUnchecked(id)
		return
	}
	m := *x.g.findShadowMonitor(r.Filter().Detector, classifier)
	m.Direction = direction
	check := ss.newShadowCheck(c, r)
	check.sample = monitor.NewSample([]*monitor.Monitor{&m}, order.GatewaySignal{}, x.wr, x.rt)
	check.sample.Listener = check
	check.sample.Prompt(x.body)
	check.sample.NoteRequest(x.body)
	if direction == monitor.Input {
		check.end()
		return
	}
	ss.checks = append(ss.checks, check)
}

// hasReadableBody reports whether a filter can find the texts in the request's body.
func (x *exchange) hasReadableBody() bool { return !x.env.Form && x.rt.Body != wire.BodyAny }

// countUnchecked counts a request on which a filter in shadow mode was not tried.
func (ss *signalStage) countUnchecked(id string) {
	if g := ss.x.g; ss.x.guardrail.counts() && g.hits.AddCheck(id, false) {
		g.hits.ReportSoon(g.agent.Announce)
	}
}

// findShadowMonitor returns the queue in which a detector's texts wait. It is bounded, and separate from that of a
// monitor with the same detector.
func (g *Gateway) findShadowMonitor(detector string, classifier filter.Scorer) *monitor.Monitor {
	if known, isKnown := g.shadowMonitors.Load(detector); isKnown && known.(*monitor.Monitor).Scorer == classifier {
		return known.(*monitor.Monitor)
	}
	m := g.monitors.Unlisted(monitor.Config{Name: "shadow:" + detector, Scorer: classifier})
	g.shadowMonitors.Store(detector, m)
	return m
}

// endShadowChecks queues the text of a stream that has ended.
func (ss *signalStage) endShadowChecks() {
	for _, check := range ss.checks {
		check.end()
	}
}

// shadowCheck collects the scores of one request under one filter. It can outlive its request.
type shadowCheck struct {
	g        *Gateway
	rule     *correction.Rule
	sample   *monitor.Sample
	about    order.GatewaySignal
	user     string
	endpoint string

	mu        sync.Mutex
	hasEnded  bool // No further text will be offered.
	offered   int
	scored    int
	hasFailed bool
	match     *filter.Hit
}

func (ss *signalStage) newShadowCheck(c *call, r *correction.Rule) *shadowCheck {
	x, q := ss.x, &c.req
	about := order.GatewaySignal{Model: strings.Clone(q.Model), Org: strings.Clone(q.Org), Key: strings.Clone(q.Key),
		Session: strings.Clone(ss.sessionID()), Request: strings.Clone(x.id)}
	return &shadowCheck{g: x.g, rule: r, about: about, user: strings.Clone(first(q.Users)), endpoint: x.endpointType()}
}

// Offered implements monitor.Listener.
func (k *shadowCheck) Offered() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.offered++
}

// Scored implements monitor.Listener.
func (k *shadowCheck) Scored(direction string, score float64, ok bool) {
	threshold := cmp.Or(k.rule.Filter().Threshold, filter.DefaultThreshold)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.scored++
	switch {
	case !ok:
		k.hasFailed = true
	case score >= threshold && k.match == nil:
		k.match = &filter.Hit{Cause: filter.Score, Score: score, Input: direction == monitor.Input}
	}
	k.reportIfCompleteLocked()
}

func (k *shadowCheck) end() {
	k.sample.End()
	k.mu.Lock()
	defer k.mu.Unlock()
	k.hasEnded = true
	k.reportIfCompleteLocked()
}

// reportIfCompleteLocked counts the request once all of its texts have a result. Without any text, as after a
// provider's error, the filter would have had nothing to check either.
func (k *shadowCheck) reportIfCompleteLocked() {
	if !k.hasEnded || k.offered == 0 || k.scored < k.offered {
		return
	}
	g, id := k.g, k.rule.Correction.ID
	isNews := g.hits.AddCheck(id, k.match != nil || !k.hasFailed)
	if k.match != nil {
		isNews = g.hits.Add(id, g.pseudonymize(k.user), k.endpoint, time.Now().UTC()) || isNews
		g.metrics.shadow.Inc()
		g.observed.AddFor(k.user, describeMatch(k.about, k.rule, k.match))
	}
	if isNews {
		g.hits.ReportSoon(g.agent.Announce)
	}
}

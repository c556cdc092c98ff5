package bypass

import (
	"maps"
	"math"
	"slices"
	"sort"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/order"
)

// unconfigured is the model under which gateways count the requests for models that they do not list.
const unconfigured = ""

// Report is the latest heartbeat of a gateway.
type Report struct {
	Gateway string
	Boot    string
	Started time.Time // when its process started
	At      time.Time // when the heartbeat arrived; zero: none has since the control plane started
	IsStale bool
	Output  *order.OutputTotals // nil: the gateway has reported none, or too many
}

// span is a stretch of time.
type span struct{ from, to time.Time }

func (s span) overlaps(other span) bool { return s.from.Before(other.to) && other.from.Before(s.to) }

// output is a number of tokens that gateways have reported.
type output struct {
	tokens    int64
	estimated int64
	ended     int64 // requests
	isRunning bool  // a request has yet to report its tokens
}

// activity is a time in which requests of the gateways may have been running at one model.
type activity struct {
	span
	output
}

// gap is a time for which the gateways' totals are incomplete.
type gap struct {
	span
	why string
}

// upstreamReport is a Report with only the models of one upstream.
type upstreamReport struct {
	Report
	models []order.ModelOutput
}

// gatewayLog turns the gateways' running totals for one upstream into a history.
type gatewayLog struct {
	upstream string
	started  time.Time
	observed time.Time // the last call of observe
	complete time.Time // every connected gateway has reported after this time
	joined   time.Time // Requests that were running then may have begun at any earlier time.
	oldest   time.Time // Earlier activity is forgotten.

	reports  map[string]upstreamReport // by gateway
	names    map[string][]string       // by configured model: what the upstream calls it
	activity map[string][]activity     // by configured model, ordered by their ends
	longest  time.Duration             // of any activity
	gaps     []gap                     // in order, without overlaps

	// silence is the gap of the gateways that are not reporting. It leaves no trace if they come back without a restart,
	// because their totals then cover that time.
	silence gap
}

func newGatewayLog(upstream string, now time.Time) *gatewayLog {
	return &gatewayLog{upstream: upstream, started: now, observed: now, activity: map[string][]activity{}}
}

// observe takes the latest reports of all gateways.
func (g *gatewayLog) observe(reports []Report, now time.Time) {
	previous := g.reports
	g.reports = make(map[string]upstreamReport, len(reports))
	g.names = map[string][]string{}
	g.complete = now
	g.silence = gap{}
	for _, r := range reports {
		g.observeGateway(previous[r.Gateway], r, now)
	}
	for name, last := range previous {
		if _, isPresent := g.reports[name]; !isPresent && len(last.models) > 0 {
			g.addGap(last.At, now, "gateway "+name+" left before it could report its last requests")
		}
	}
	if len(g.names) == 0 && !g.hasGapAt(now) {
		g.addGap(g.observed, now, "no gateway has the upstream "+g.upstream)
	}
	g.observed = now
}

func (g *gatewayLog) observeGateway(last upstreamReport, r Report, now time.Time) {
	current := upstreamReport{Report: r, models: last.models}
	if !r.At.Equal(last.At) || r.Output != last.Output {
		current.models = g.selectModels(r.Output)
		g.countGrowth(last, current)
	}
	g.reports[r.Gateway] = current
	for _, m := range current.models {
		if m.Model != unconfigured {
			g.names[m.Model] = slicesx.AppendUnique(g.names[m.Model], m.Names...)
		}
	}
	switch {
	case r.At.IsZero():
		g.addGap(g.observed, now, "gateway "+r.Gateway+" has not reported since the control plane started")
	case r.Output == nil:
		g.addGap(g.observed, now, "gateway "+r.Gateway+" has not reported its tokens")
	case len(current.models) == 0: // It does not use this upstream.
	case r.IsStale:
		g.silence = gap{span{timex.EarlierNonZero(g.silence.from, r.At), now}, "gateway " + r.Gateway + " did not report"}
	default:
		g.complete = timex.Earlier(g.complete, r.At)
	}
}

func (g *gatewayLog) selectModels(totals *order.OutputTotals) []order.ModelOutput {
	if totals == nil {
		return nil
	}
	return slicesx.Filter(totals.Models, func(m order.ModelOutput) bool { return m.Upstream == g.upstream })
}

// countGrowth records what a gateway has done between two of its reports.
func (g *gatewayLog) countGrowth(last, current upstreamReport) {
	if len(last.models)+len(current.models) == 0 {
		return
	}
	from := last.At
	before := last.models
	switch {
	case last.At.IsZero() && current.Started.After(g.started): // All its requests are part of this history.
		from = timex.Earlier(current.Started, current.At)
	case last.At.IsZero():
		g.addGap(g.started, current.At, "gateway "+current.Gateway+" had not reported yet")
		from = current.At
		before = current.models
		if slices.ContainsFunc(current.models, func(m order.ModelOutput) bool { return m.Running > 0 }) {
			g.joined = current.At
		}
	case last.Boot != current.Boot:
		g.addGap(last.At, current.At, "gateway "+current.Gateway+" restarted")
		before = nil
	}
	baselines := make(map[string]order.ModelOutput, len(before))
	for _, m := range before {
		baselines[m.Model] = m
	}
	for _, m := range current.models {
		g.countModel(baselines[m.Model], m, span{from, current.At})
	}
}

func (g *gatewayLog) countModel(before, now order.ModelOutput, when span) {
	if now.Ended == before.Ended && now.Tokens == before.Tokens && now.Running == 0 && before.Running == 0 {
		return
	}
	a := activity{span: when,
		tokens:    max(now.Tokens-before.Tokens, 0),
		estimated: max(now.Estimated-before.Estimated, 0),
		ended:     max(now.Ended-before.Ended, 0),
		isRunning: now.Running > 0}
	if !a.isRunning && now.IdleMS > 0 && now.IdleMS < when.to.Sub(when.from).Milliseconds() {
		a.to = when.to.Add(-time.Duration(now.IdleMS) * time.Millisecond)
	}
	if !a.to.After(a.from) {
		a.from = a.to.Add(-time.Millisecond)
	}
	// The reports of one second are merged, so that the history does not grow with the number of gateways.
	all := g.activity[now.Model]
	if n := len(all) - 1; n >= 0 && a.to.Unix() <= all[n].to.Unix() {
		a.from = timex.Earlier(a.from, all[n].from)
		a.to = timex.Later(a.to, all[n].to)
		a.tokens += all[n].tokens
		a.estimated += all[n].estimated
		a.ended += all[n].ended
		a.isRunning = a.isRunning || all[n].isRunning
		all = all[:n]
	}
	g.activity[now.Model] = append(all, a)
	g.longest = max(g.longest, a.to.Sub(a.from))
}

func (g *gatewayLog) addGap(from, to time.Time, why string) {
	for n := len(g.gaps) - 1; n >= 0 && !g.gaps[n].to.Before(from); n-- {
		from = timex.Earlier(from, g.gaps[n].from)
		to = timex.Later(to, g.gaps[n].to)
		g.gaps = g.gaps[:n]
	}
	g.gaps = append(g.gaps, gap{span{from, to}, why})
}

func (g *gatewayLog) lastGap() gap {
	if g.silence.why != "" || len(g.gaps) == 0 {
		return g.silence
	}
	return g.gaps[len(g.gaps)-1]
}

func (g *gatewayLog) hasGapAt(now time.Time) bool { return !g.lastGap().to.Before(now) }

// findGap returns why the totals are incomplete at some time in a span, or "" if they are complete.
func (g *gatewayLog) findGap(when span) string {
	i := sort.Search(len(g.gaps), func(i int) bool { return g.gaps[i].to.After(when.from) })
	switch {
	case i < len(g.gaps) && g.gaps[i].from.Before(when.to):
		return g.gaps[i].why
	case g.silence.overlaps(when):
		return g.silence.why
	case when.from.Before(g.started):
		return "the source's latest counts begin before the control plane started"
	case when.from.Before(g.oldest):
		return "the source has not reported for longer than Andon keeps the gateways' counts"
	}
	return ""
}

// sum returns the output of models in a span, and whether any of their requests may have run then. An activity that
// lies partly outside of the span counts in proportion.
func (g *gatewayLog) sum(models []string, when span) (total output, isBusy bool) {
	var tokens, estimated, ended float64
	latestEnd := when.to.Add(g.longest)
	for _, model := range models {
		all := g.activity[model]
		first := sort.Search(len(all), func(i int) bool { return all[i].to.After(when.from) })
		for _, a := range all[first:] {
			if a.to.After(latestEnd) {
				break
			}
			if !a.overlaps(when) {
				continue
			}
			inside := timex.Earlier(a.to, when.to).Sub(timex.Later(a.from, when.from))
			share := float64(inside) / float64(a.to.Sub(a.from))
			tokens += share * float64(a.tokens)
			estimated += share * float64(a.estimated)
			ended += share * float64(a.ended)
			total.isRunning = a.isRunning
			isBusy = true
		}
	}
	total.tokens = int64(math.Round(tokens))
	total.estimated = int64(math.Round(estimated))
	total.ended = int64(math.Round(ended))
	return total, isBusy
}

// findQuiet returns since when the totals have been complete and no request has run at the models. ok is false while
// one is running.
func (g *gatewayLog) findQuiet(models []string) (since time.Time, ok bool) {
	since = timex.Later(g.started, g.lastGap().to)
	for _, model := range models {
		all := g.activity[model]
		if len(all) == 0 {
			continue
		}
		last := all[len(all)-1]
		if last.isRunning && !last.to.Before(g.complete) {
			return time.Time{}, false
		}
		since = timex.Later(since, last.to)
	}
	return since, true
}

// findLatest returns the span of the latest activity that matches, among those that ended within a span. It returns the
// zero span if there is none.
func (g *gatewayLog) findLatest(models []string, within span, matches func(activity) bool) (latest span) {
	for _, model := range models {
		all := g.activity[model]
		end := sort.Search(len(all), func(i int) bool { return all[i].to.After(within.to) })
		for _, a := range slices.Backward(all[:end]) {
			if a.to.Before(within.from) || a.to.Before(latest.to) {
				break
			}
			if matches(a) {
				latest = a.span
				break
			}
		}
	}
	return latest
}

// findBeginning returns when the requests that were running at a time may have begun. It looks back at most by limit.
func (g *gatewayLog) findBeginning(models []string, at time.Time, limit time.Duration) time.Time {
	earliest := at.Add(-limit)
	beginning := at
	for _, model := range models {
		start := at
		for _, a := range slices.Backward(g.activity[model]) {
			if a.to.Before(start) || start.Before(earliest) {
				break
			}
			if a.isRunning || a.to.After(start) {
				start = timex.Earlier(start, a.from)
			}
		}
		beginning = timex.Earlier(beginning, start)
	}
	return timex.Later(beginning, earliest)
}

func (g *gatewayLog) listModels() []string { return slices.Sorted(maps.Keys(g.names)) }

func (g *gatewayLog) forget(before time.Time) {
	g.oldest = before
	g.gaps = dropWhile(g.gaps, func(x gap) bool { return x.to.Before(before) })
	for model, all := range g.activity {
		g.activity[model] = dropWhile(all, func(a activity) bool { return a.to.Before(before) })
	}
}

// dropWhile removes the leading elements that are old.
func dropWhile[E any](list []E, isOld func(E) bool) []E {
	for len(list) > 0 && isOld(list[0]) {
		list = list[1:]
	}
	return list
}

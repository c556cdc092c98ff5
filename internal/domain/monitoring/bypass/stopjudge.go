package bypass

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
)

// maxFinishing is how long a server may go on with a request that the gateways have cut off.
const maxFinishing = 5 * time.Minute

// stopJudge goes through the periods in which a group of models was stopped.
type stopJudge struct {
	*Monitor
	group     *group
	since     time.Time // when the stop began
	own       []string  // the models under which the gateways count the group's requests
	adapters  []string  // as in listAdapters
	recovered time.Time // as in findRecovery

	bypass    finding.Bypass
	confirmed span
	why       string
	caveats   caveats

	stillFrom  time.Time // The source has counted nothing since then. Zero: the last period cannot be part of a confirmation.
	isIdle     bool      // The gateways had no requests in the last period.
	finishedAt time.Time // as in findFinishing, for the requests before the current idle time

	// Requests that a stop exempts, such as those of evals, can be compared only as a whole: from one period without
	// requests of the gateways to the next.
	followsIdle bool
	busy        span
	busyTokens  int64
}

func newStopJudge(m *Monitor, g *group, w *watch) *stopJudge {
	return &stopJudge{
		Monitor:   m,
		group:     g,
		since:     w.Since,
		own:       append(slices.Clone(g.models), unconfigured),
		adapters:  m.listAdapters(g),
		recovered: m.findRecovery(g),
		bypass:    m.newBypass(finding.AfterStop),
		confirmed: w.confirmed[g.label()],
		caveats:   caveats{},
	}
}

func (j *stopJudge) hasBypass() bool { return !j.bypass.Until.IsZero() }

func (j *stopJudge) judge(stopped span, now time.Time) {
	j.why = "the source's counts from after the stop have not settled yet, which takes at least " + words.Span(j.settings.Delay)
	if j.firstAt.After(stopped.from) {
		const reason = "there is a gap in the counts, because the control plane restarted or had not yet read the source"
		j.caveats.add(caveat{span: span{stopped.from, j.firstAt}, reason: reason})
	}
	oldest := timex.Later(stopped.from, now.Add(-Lookback))
	var previous time.Time
	for _, p := range j.listSettled(oldest) {
		if p.from.Before(stopped.from) && p.hasFailures {
			j.caveats.add(caveat{span: span{stopped.from, p.to}, reason: "there is a gap in the counts, because the source did not report"})
		}
		if p.from.Before(stopped.from) || p.readAt.After(stopped.to) {
			continue
		}
		if !p.from.Equal(previous) {
			j.followsIdle = false
			j.isIdle = false
			j.stillFrom = time.Time{}
		}
		j.judgePeriod(&p)
		previous = p.to
	}
	j.judgeFreshCounters(oldest)
}

// judgeFreshCounters looks at the first values of new and reset counters. They are no proof of a bypass, because a server
// may warm up with a request of its own, and Prometheus may have lost sight of an old counter.
func (j *stopJudge) judgeFreshCounters(after time.Time) {
	for _, p := range j.fresh {
		used := j.sumOwn(&p, j.group)
		isSettled := !p.readAt.After(j.settled) // Until then, a gateway may still report the request.
		if used.IsZero() || !p.to.After(after) || !isSettled {
			continue
		}
		_, isBusy := j.gateways.sum(j.listSharing(j.group), j.widen(&p))
		if !isBusy {
			j.caveats.add(caveat{span: p.span, reason: " in a counter that was new or had been reset", used: used, origin: finding.OriginUnknown})
		}
	}
}

// widen returns the time in which a request of the gateways could have caused the counts of a period.
func (j *stopJudge) widen(p *period) span {
	return span{p.from.Add(-j.findGrace()), p.readAt.Add(transit)}
}

func (j *stopJudge) judgePeriod(p *period) {
	own, isClean := j.countPeriod(p)
	if !isClean || !own.IsZero() {
		j.interrupt(p)
	} else {
		j.stillFrom = timex.EarlierNonZero(j.stillFrom, p.from)
	}
	around := j.widen(p)
	_, isBusy := j.gateways.sum(j.own, around)
	adapters := j.listBusy(j.adapters, around)
	gap := j.gateways.findGap(around)
	switch {
	case gap != "": // If the counters stand still throughout, the next confirmation includes this period.
		j.why = gap
		j.followsIdle = false
		j.isIdle = false
		if !own.IsZero() {
			j.caveats.add(caveat{span: p.span, reason: ", but " + gap, used: own.Counts, origin: j.findGapOrigin(around)})
		}
	case isBusy:
		j.why = "requests through the gateways were still running"
		if !own.IsZero() && !j.confirmed.from.IsZero() && j.confirmed.from.Before(p.from) {
			j.caveats.add(caveat{span: p.span, reason: " while requests through the gateways were running", used: own.Counts})
		}
		j.addBusy(p, own)
	case len(adapters) == 0:
		j.compareBusy()
		j.judgeIdle(p, own)
	case own.IsZero() || len(adapters) <= j.countUnknownNames(p): // The server counts those models under other names.
		j.isIdle = false
		j.judgeIdle(p, own)
	default:
		reason := " of " + j.group.label() + ", which may belong to " + words.Few(adapters, 3) + ". If that is an adapter, set its base"
		j.caveats.add(caveat{span: p.span, reason: reason, used: own.Counts, origin: finding.OriginUnknown})
		j.addBusy(p, own)
	}
}

// findGapOrigin returns the origin of usage at a time for which the gateways' totals are incomplete.
func (j *stopJudge) findGapOrigin(when span) finding.Origin {
	if when.from.Before(j.gateways.started) {
		return finding.OriginBeforeStart
	}
	return finding.OriginUnknown
}

// listBusy returns those of some models at which requests of the gateways may have run in a span.
func (j *stopJudge) listBusy(models []string, when span) []string {
	return slicesx.Filter(models, func(model string) bool {
		_, isBusy := j.gateways.sum([]string{model}, when)
		return isBusy
	})
}

// countUnknownNames returns under how many names that no gateway has the source has counted something in a period.
func (j *stopJudge) countUnknownNames(p *period) int {
	return slicesx.Count(p.counts, func(c count) bool { return !c.IsZero() && j.mapping.find(c.model).isUnknown })
}

// countPeriod returns what a period has for the group at the server or with the gateways' keys, and whether nothing else
// in it prevents a confirmation. The usage of other keys is a bypass whatever the gateways have reported.
func (j *stopJudge) countPeriod(p *period) (own count, isClean bool) {
	isNamed := j.settings.IsProvider()
	isClean = p.why == "" && !p.from.Before(j.recovered)
	for _, c := range p.counts {
		if j.mapping.find(c.model) != j.group {
			continue
		}
		isNamed = true
		switch {
		case j.isOwnKey(c):
			own.key = c.key
			own.Counts = own.Plus(c.Counts)
		case j.isOtherKey(c):
			isClean = false
			j.addBypass(c, p.span)
		default:
			isClean = false
			j.caveats.add(caveat{span: p.span, reason: " for the ignored key " + c.key, used: c.Counts, origin: finding.OriginIgnoredKey})
		}
	}
	switch {
	case p.from.Before(j.recovered):
		j.why = "the source has only just begun to count the gateways' own tokens again"
	case !isNamed:
		j.why = describeUnnamed(j.group)
	case p.why != "":
		j.why = "" // The caveat says it.
		j.caveats.add(caveat{span: p.span, reason: p.why})
	}
	return own, isClean && isNamed
}

// judgeIdle judges a period in which the gateways had no requests.
func (j *stopJudge) judgeIdle(p *period, own count) {
	if !j.isIdle {
		j.finishedAt = j.findFinishing(j.group, p.from, j.since)
	}
	j.isIdle = true
	switch {
	case p.from.Before(j.finishedAt):
		j.why = "the server may still be finishing a request that the gateways have cut off"
		j.interrupt(p)
		if !own.IsZero() {
			j.caveats.add(caveat{span: p.span, reason: ", which may belong to a request that was still finishing", used: own.Counts})
		}
	case !own.IsZero():
		j.addBypass(own, p.span)
	default:
		j.confirm(p)
	}
}

// findFinishing returns until when the source may count the requests of a group that the gateways have cut off before a
// time. Those have estimated tokens, or were running when a stop began. It returns the zero time if there are none.
//
// A model server has finished once its counters have stood still for the delay. So a period that has settled, and was
// confirmed, is never followed by tokens that count as finishing.
func (m *Monitor) findFinishing(g *group, before, stoppedAt time.Time) time.Time {
	wasCut := func(a activity) bool { return a.estimated > 0 || a.from.Before(stoppedAt) && a.to.After(stoppedAt) }
	cutAt := m.gateways.findLatest(m.listSharing(g), span{before.Add(-maxFinishing), before}, wasCut).to
	if cutAt.IsZero() {
		return time.Time{}
	}
	limit := cutAt.Add(maxFinishing)
	if m.settings.IsProvider() { // It counts a request all at once, so a quiet minute means nothing.
		return limit
	}
	end := cutAt.Add(m.findGrace())
	first := sort.Search(len(m.periods), func(i int) bool { return m.periods[i].to.After(end) })
	for _, p := range m.periods[first:] {
		hasPaused := p.from.After(end) && p.to.Sub(end) > m.settings.Delay
		if hasPaused || !p.from.Before(limit) {
			break
		}
		if !m.sumOwn(&p, g).IsZero() {
			end = p.to
		}
	}
	return end
}

func (j *stopJudge) addBusy(p *period, own count) {
	j.interrupt(p)
	j.isIdle = false
	j.busy = span{timex.EarlierNonZero(j.busy.from, p.from), p.to}
	j.busyTokens += own.Output
}

// compareBusy compares the periods since the last one without requests of the gateways.
func (j *stopJudge) compareBusy() {
	if j.followsIdle && !j.busy.from.IsZero() {
		gateways, _ := j.gateways.sum(j.listSharing(j.group), span{j.busy.from.Add(-j.lag), j.busy.to})
		if isExcess(j.busyTokens, gateways) {
			j.addBypass(count{Output: j.busyTokens - gateways.tokens}, j.busy)
		}
	}
	j.followsIdle = true
	j.busy = span{}
	j.busyTokens = 0
}

func (j *stopJudge) addBypass(c count, when span) {
	j.why = "the source has counted output that no gateway reported"
	j.bypass.ProviderKey = cmp.Or(j.bypass.ProviderKey, c.key)
	extend(&j.bypass, c.Counts, when)
}

// interrupt ends the run of periods without output. It takes back a confirmation of the period, because a provider can
// add rows to a minute that has settled.
func (j *stopJudge) interrupt(p *period) {
	j.stillFrom = time.Time{}
	if j.confirmed.overlaps(p.span) {
		j.confirmed.to = timex.Later(j.confirmed.from, p.from)
	}
}

// confirm continues the confirmed run up to the end of a period, or starts a new run after an interruption.
func (j *stopJudge) confirm(p *period) {
	switch {
	case j.hasBypass():
		j.why = "the source has counted output that no gateway reported"
		return
	case j.stillFrom.IsZero():
		return
	case j.stillFrom.After(j.confirmed.to):
		j.confirmed = span{j.stillFrom, p.to}
	case p.to.After(j.confirmed.to):
		j.confirmed.to = p.to
	}
	j.why = ""
}

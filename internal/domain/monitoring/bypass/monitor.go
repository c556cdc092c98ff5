// Package bypass compares the tokens that a usage source has counted with those that gateways have reported. It
// finds traffic that avoids the gateways, and confirms stops. It does no I/O, and takes the time as a parameter.
//
// Guarantees:
//   - Only settled periods are judged: those that are older than the source's delay, and after which every connected
//     gateway has reported.
//   - Missing data confirms nothing, and is never taken for a bypass.
//   - A source confirms a stop only if it has counted that model before, and does not miss the gateways' own tokens.
//   - A confirmation names what the source could not see or explain since the stop.
//   - Judge returns a bypass for as long as it is current. The caller decides whether it has been reported already.
package bypass

import (
	"errors"
	"slices"
	"sort"
	"time"

	"andon/internal/domain/monitoring/bypass/finding"
	"andon/internal/domain/monitoring/usagesource"
	"andon/internal/lib/timex"
)

const (
	// Lookback is how much of a provider's report is read again at each poll.
	Lookback = time.Hour

	// FailingAfter is how long a source has to fail before operators are told.
	FailingAfter = 10 * time.Minute

	retention = 3 * time.Hour   // of the counts, unless three windows are longer
	grace     = 2 * time.Second // Servers notice late that a request has ended.
	transit   = time.Second     // A heartbeat can lack a request that began just before it arrived.
)

// count is what a source has counted in a period for one model and API key.
type count struct {
	model string // the source's name for it
	key   string // "" for a model server
	usagesource.Counts
}

// period is the time between two polls of a model server, or one minute of a provider.
type period struct {
	span
	readAt time.Time // No token in it was generated later. It is after the span's end if Prometheus lags.
	counts []count
	why    string // why tokens may be missing

	hasFailures bool // Polls have failed in it. No token is missing for that reason, because the counters are cumulative.
}

// Monitor follows one usage source. It is not safe for concurrent use.
type Monitor struct {
	settings usagesource.Settings
	gateways *gatewayLog
	periods  []period // in order
	isWhole  bool     // The source names no model.
	mapping  *mapping // as of the last call of Judge
	settled  time.Time
	coverage coverage
	bases    map[string]string // by configured model: the model that it is derived from
	lag      time.Duration     // how long a token can take to appear in the source's counters

	// fresh has the first values of new and reset counters. Their spans say since when Andon has not seen such a counter.
	fresh []period

	firstAt      time.Time // when the first period began
	emptyAt      time.Time // when a page last had no counters
	polledAt     time.Time // when the last successful poll began
	sampledAt    time.Time // of the counters that the next period starts from
	hasMissed    bool      // A poll has failed since then.
	failure      string    // of the last poll
	failingSince time.Time

	windows   windows
	watches   map[string]*watch // by the ID of a stop
	stopsSeen time.Time         // the last call of ObserveStops
}

// NewMonitor returns the monitor of a source whose settings have their defaults.
func NewMonitor(settings usagesource.Settings, now time.Time) *Monitor {
	return &Monitor{
		settings: settings,
		gateways: newGatewayLog(settings.Upstream, now),
		mapping:  newMapping(nil, false),
		coverage: newCoverage(),
		watches:  map[string]*watch{},
	}
}

// ObserveGateways takes the latest reports of all gateways. Call it at least once between two heartbeats.
func (m *Monitor) ObserveGateways(reports []Report, now time.Time) { m.gateways.observe(reports, now) }

// ObserveBases takes the base of each configured model that has one. The caller must not change the map afterward.
func (m *Monitor) ObserveBases(bases map[string]string) { m.bases = bases }

// Models returns the configured models that the source's upstream serves.
func (m *Monitor) Models() []string { return m.gateways.listModels() }

// Poll is a successful reading of a model server's counters.
type Poll struct {
	Began, Ended time.Time
	SampledAt    time.Time          // as in usagesource.Counters
	Growth       usagesource.Growth // since the last poll that AddPoll has accepted
}

// AddPoll records a reading of a model server. It returns false if Prometheus has not sampled all counters again since
// the last accepted one, which then stays the baseline.
func (m *Monitor) AddPoll(p Poll) (accepted bool) {
	m.noteSuccess(p.Began)
	sampledAt := timex.EarlierNonZero(p.SampledAt, p.Began)
	if !sampledAt.After(m.sampledAt) {
		return false
	}
	added := period{span: span{m.sampledAt, sampledAt}, readAt: p.Ended, counts: listCounts(p.Growth.Added), hasFailures: m.hasMissed}
	if p.Growth.Incomplete {
		added.why = "a counter was reset, or has appeared or disappeared"
	}
	if !m.sampledAt.IsZero() {
		m.periods = append(m.periods, added)
	}
	absentAt := timex.Later(m.sampledAt, m.emptyAt)
	if fresh := listCounts(p.Growth.Fresh); len(fresh) > 0 && !absentAt.IsZero() {
		m.fresh = append(m.fresh, period{span: span{absentAt, p.Ended}, readAt: p.Ended, counts: fresh})
	}
	for model, totals := range p.Growth.Totals {
		m.coverage.note(model, totals)
	}
	_, m.isWhole = p.Growth.Added[usagesource.AllModels]
	m.lag = p.Growth.Lag
	m.firstAt = timex.EarlierNonZero(m.firstAt, sampledAt)
	m.sampledAt = sampledAt
	m.hasMissed = false
	return true
}

func listCounts(byModel map[string]usagesource.Counts) (counts []count) {
	for model, used := range byModel {
		counts = append(counts, count{model: model, Counts: used})
	}
	return counts
}

// AddUsage records a provider's report for the Lookback before polledAt. It keeps only the minutes that were older than
// the delay by then, because the others may still grow.
func (m *Monitor) AddUsage(report *usagesource.Report, polledAt time.Time) {
	m.noteSuccess(polledAt)
	m.coverage.refused = report.Refused
	counts := map[int64][]count{}
	for _, row := range report.Rows {
		minute := row.Minute.Unix()
		counts[minute] = append(counts[minute], count{model: row.Model, key: row.Key, Counts: row.Counts})
		m.coverage.note(row.Model, row.Counts)
	}
	from := polledAt.Add(-Lookback).Truncate(time.Minute)
	end := polledAt.Add(-m.settings.Delay)
	m.firstAt = timex.EarlierNonZero(m.firstAt, from)
	m.periods = m.periods[:sort.Search(len(m.periods), func(i int) bool { return m.periods[i].to.After(from) })]
	for to := from.Add(time.Minute); !to.After(end); to = to.Add(time.Minute) {
		added := period{span: span{from, to}, readAt: to, counts: counts[from.Unix()]}
		if slices.ContainsFunc(report.Unreadable, from.Equal) {
			added.why = "the usage report has a row that Andon cannot read"
		}
		m.periods = append(m.periods, added)
		from = to
	}
}

func (m *Monitor) noteSuccess(polledAt time.Time) {
	m.polledAt = polledAt
	m.failure = ""
	m.failingSince = time.Time{}
}

// AddFailure records a poll that has failed.
func (m *Monitor) AddFailure(err error, now time.Time) {
	if errors.Is(err, usagesource.ErrNoCounters) {
		m.emptyAt = now
	}
	m.hasMissed = true
	m.failure = err.Error()
	m.failingSince = timex.EarlierNonZero(m.failingSince, now)
}

// Health reports whether the source has been failing for FailingAfter, and whether its last poll has succeeded.
func (m *Monitor) Health(now time.Time) (h finding.Health, isFailing, works bool) {
	h = finding.Health{Source: m.settings.Name, Since: m.failingSince.UTC().Round(0), Error: m.failure}
	isFailing = m.failure != "" && now.Sub(m.failingSince) >= FailingAfter
	works = m.failure == "" && !m.polledAt.IsZero()
	return h, isFailing, works
}

// IsUnreadable reports whether the source has been failing for two intervals, or since the monitor's start. A single
// failed poll hides nothing, because the next one covers its time.
func (m *Monitor) IsUnreadable(now time.Time) bool {
	return m.failure != "" && (m.polledAt.IsZero() || now.Sub(m.failingSince) >= 2*m.settings.Interval)
}

// Judge compares the settled periods, and returns the current bypasses.
func (m *Monitor) Judge(now time.Time) []finding.Bypass {
	oldest := now.Add(-max(retention, 3*m.settings.Window+m.settings.Delay))
	isOld := func(p period) bool { return p.to.Before(oldest) }
	m.periods = dropWhile(m.periods, isOld)
	m.fresh = dropWhile(m.fresh, isOld)
	m.gateways.forget(oldest.Add(-grace))
	m.updateMapping()
	m.settled = timex.Earlier(now.Add(-m.settings.Delay), m.gateways.complete.Add(-transit))
	m.findMissedModels()
	m.judgeWindows()
	return slices.Concat(m.judgeStops(now), m.findOtherKeys(now.Add(-Lookback)), m.windows.bypasses)
}

// listSettled returns the settled periods that end after a time.
func (m *Monitor) listSettled(after time.Time) []period {
	end := sort.Search(len(m.periods), func(i int) bool { return m.periods[i].readAt.After(m.settled) })
	first := sort.Search(end, func(i int) bool { return m.periods[i].to.After(after) })
	return m.periods[first:end]
}

// findGap returns why a period cannot be compared, or "" if it can.
func (m *Monitor) findGap(p *period) string {
	if p.why != "" {
		return p.why
	}
	return m.gateways.findGap(span{p.from, p.readAt})
}

// isOwnKey reports whether a count belongs to a model server, or to an API key that the gateways use.
func (m *Monitor) isOwnKey(c count) bool {
	return !m.settings.IsProvider() || slices.Contains(m.settings.GatewayKeys, c.key)
}

// isOtherKey reports whether a count belongs to an API key that the gateways do not use, and that is not ignored.
func (m *Monitor) isOtherKey(c count) bool {
	return !m.isOwnKey(c) && !slices.Contains(m.settings.IgnoreKeys, c.key)
}

// sumOwn returns what a period has for a group at the server, or with the gateways' keys.
func (m *Monitor) sumOwn(p *period, g *group) (own usagesource.Counts) {
	for _, c := range p.counts {
		if !c.IsZero() && m.isOwnKey(c) && m.mapping.find(c.model) == g {
			own = own.Plus(c.Counts)
		}
	}
	return own
}

// findGrace returns how long after the end of a request the source may still count it.
func (m *Monitor) findGrace() time.Duration { return grace + m.lag }

func (m *Monitor) newBypass(rule finding.Rule) finding.Bypass {
	return finding.Bypass{Source: m.settings.Name, Rule: rule}
}

// extend adds the usage of a later span to a bypass.
func extend(b *finding.Bypass, used usagesource.Counts, when span) {
	b.Tokens += used.Generated()
	b.InputTokens += used.Input
	b.Requests += used.Requests
	if b.Tokens > 0 {
		b.InputTokens = 0
		b.Requests = 0
	}
	b.From = timex.EarlierNonZero(b.From, when.from.UTC().Round(0))
	b.Until = when.to.UTC().Round(0)
}

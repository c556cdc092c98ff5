package observe

import (
	"bytes"
	"time"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/outcomes"
	"andon/signaltype"
)

const (
	trafficPeriod = 10 * time.Second
	maxUserRows   = 1 << 13             // Beyond this many rows in a period, requests are counted without their user.
	maxErrorRows  = maxUserRows + 1<<11 // Beyond this many, errors keep only their status.
	maxKeyRows    = maxUserRows + 1<<12 // Beyond this many, the period ends early.
)

// maxFailedModels limits trafficTotals.hasFailed, because callers can invent names.
const maxFailedModels = 1 << 10

// sourceTraffic is the source of the signals that gateways compute from all requests.
const sourceTraffic = "traffic"

// trafficTotals sums up the requests of one period, for the signal traffic.calls.
type trafficTotals struct {
	since time.Time // since is the time of the period's first request, or zero if it has none.
	rows  map[trafficKey]*trafficRow

	hasFailed map[string]bool // hasFailed has the models whose provider has failed in this period.
}

type trafficKey struct {
	model, entry, org, key, user, outcome, cost string
	isAfterFailure                              bool
	facts                                       outcomes.Facts
	models                                      outcomes.Models
	servedVersion                               ShortName
}

// noteFailure gives a model's later requests rows of their own. A row is dated by its first request, so the figures
// of an outage would otherwise miss the successes that follow its first failure.
func (t *trafficTotals) noteFailure(model string) {
	if t.hasFailed == nil {
		t.hasFailed = map[string]bool{}
	}
	if len(t.hasFailed) < maxFailedModels {
		t.hasFailed[model] = true
	}
}

type trafficRow struct {
	first, last                 time.Time
	requests, tokens, toolCalls int64
	output, cached              int64 // parts of tokens
	checked, marked             [len(mark.Checked)]int64
	spend                       float64
	wait, pause                 time.Duration // of all its requests together
}

func (r *trafficRow) add(call *Call, at time.Time) {
	r.last = at
	r.requests++
	r.tokens = signaltype.Sum(r.tokens, signaltype.Sum(max(call.Charge.Input, 0), max(call.Charge.Output, 0)))
	r.output = signaltype.Sum(r.output, max(call.Charge.Output, 0))
	r.cached = signaltype.Sum(r.cached, max(call.Charge.Cached, 0))
	r.toolCalls = signaltype.Sum(r.toolCalls, max(call.ToolCalls, 0))
	r.spend += call.Charge.Dollars
	r.wait += call.Wait
	verdicts := call.Marks.Verdicts()
	for i := range mark.Checked {
		if verdicts.At(i) != mark.Unchecked {
			r.checked[i]++
		}
		if verdicts.At(i) == mark.Present {
			r.marked[i]++
		}
	}
	r.pause += call.Pause
}

func newTrafficKey(call *Call) trafficKey {
	return trafficKey{model: call.Model, entry: call.Entry, org: call.Org, key: call.Key, user: call.User, outcome: call.Outcome, facts: call.Facts,
		cost: call.Charge.Classify(), models: call.Models, servedVersion: call.ServedVersion}
}

// beginPeriod starts a period, unless one is running.
func (t *trafficTotals) beginPeriod(now time.Time) {
	if t.since.IsZero() {
		t.since = now
		t.rows = map[trafficKey]*trafficRow{}
	}
}

// addRequest counts a request. It returns false if there was no room to count it under its user.
func (t *trafficTotals) addRequest(call *Call, now time.Time) (named bool) {
	t.beginPeriod(now)
	if call.Facts.Error.Digest != "" || call.Facts.Trouble != "" {
		t.noteFailure(call.Model)
	}
	key := newTrafficKey(call)
	key.isAfterFailure = t.hasFailed[call.Model]
	row := t.rows[key]
	if row == nil {
		if len(t.rows) >= maxUserRows {
			key.user = ""
		}
		if len(t.rows) >= maxErrorRows && key.facts.Error.Code != outcomes.CodeUnlisted {
			key.facts.Error = outcomes.Error{Status: key.facts.Error.Status} // Callers can cause any number of different errors.
		}
		row = t.rows[key]
		if row == nil {
			row = &trafficRow{first: now}
			t.rows[key] = row
		}
	}
	row.add(call, now)
	return key.user == call.User
}

func (t *trafficTotals) isDue(now time.Time) bool {
	return !t.since.IsZero() && now.Sub(t.since) >= trafficPeriod
}

// takeSignals ends the period, and returns its signals. Their users are still names, not pseudonyms.
func (t *trafficTotals) takeSignals() (out []observation) {
	for key, row := range t.rows {
		out = append(out, describeRow(&key, row))
	}
	*t = trafficTotals{}
	return out
}

// describeAlone returns the signal traffic.calls for one request that is in no totals.
func describeAlone(call *Call, at time.Time) observation {
	row := trafficRow{first: at}
	row.add(call, at)
	return describeRow(new(newTrafficKey(call)), &row)
}

func describeRow(key *trafficKey, row *trafficRow) observation {
	amounts := map[string]int64{}
	for name, x := range map[string]float64{
		signaltype.Requests:     float64(row.requests),
		signaltype.Tokens:       float64(row.tokens),
		signaltype.OutputTokens: float64(row.output),
		signaltype.CachedTokens: float64(row.cached),
		signaltype.ToolCalls:    float64(row.toolCalls),
		signaltype.Spend:        row.spend,
	} {
		if x > 0 {
			amounts[name] = signaltype.Millionths(x)
		}
	}
	for i, d := range mark.Checked {
		if row.checked[i] > 0 {
			amounts[d.Checked] = row.checked[i] * signaltype.Unit
		}
		if row.marked[i] > 0 {
			amounts[string(d.Mark)] = row.marked[i] * signaltype.Unit
		}
	}
	requests := time.Duration(row.requests)
	data := outcomes.Encode(&key.facts, outcomes.Timing{Wait: row.wait / requests, Pause: row.pause / requests, Span: row.last.Sub(row.first)})
	models := key.models
	models.ServedVersion = string(bytes.TrimRight(key.servedVersion[:], "\x00"))
	models.AddTo(data)
	data["outcome"] = key.outcome
	data["cost"] = key.cost
	if key.entry != "" {
		data["entry"] = key.entry
	}
	return observation{
		at:      row.first,
		Type:    signaltype.TrafficCalls,
		Source:  sourceTraffic,
		Count:   row.requests,
		Model:   key.model,
		Org:     key.org,
		Key:     key.key,
		User:    key.user,
		Amounts: amounts,
		Data:    data,
	}
}

package observe

import (
	"time"

	"andon/order"
	"andon/signaltype"
)

const (
	trafficPeriod = 10 * time.Second
	maxUserRows   = 1 << 13             // Beyond this many rows in a period, requests are counted without their user.
	maxKeyRows    = maxUserRows + 1<<12 // Beyond this many, they also lose their organization and key.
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
	model, entry, org, key, user, outcome string
	isAfterFailure                        bool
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
	first                       time.Time
	requests, tokens, toolCalls int64
	spend                       float64
}

// addRequest counts a request. It returns false if there was no room to count it under its full identity.
func (t *trafficTotals) addRequest(call *Call, now time.Time) (named bool) {
	if t.since.IsZero() {
		t.since = now
		t.rows = map[trafficKey]*trafficRow{}
	}
	fullKey := trafficKey{call.Model, call.Entry, call.Org, call.Key, call.User, call.Outcome, t.hasFailed[call.Model]}
	key := fullKey
	row := t.rows[fullKey]
	if row == nil {
		if len(t.rows) >= maxUserRows {
			key.user = ""
		}
		if len(t.rows) >= maxKeyRows && t.rows[key] == nil {
			key.org = ""
			key.key = ""
		}
		row = t.rows[key]
		if row == nil {
			row = &trafficRow{first: now}
			t.rows[key] = row
		}
	}
	row.requests++
	row.tokens = signaltype.Sum(row.tokens, max(call.Tokens, 0))
	row.toolCalls = signaltype.Sum(row.toolCalls, max(call.ToolCalls, 0))
	row.spend += call.Spend
	return key == fullKey
}

func (t *trafficTotals) isDue(now time.Time) bool {
	return !t.since.IsZero() && now.Sub(t.since) >= trafficPeriod
}

// takeSignals ends the period, and returns its signals. Their users are still names, not pseudonyms.
func (t *trafficTotals) takeSignals() (out []observation) {
	for key, row := range t.rows {
		amounts := map[string]int64{}
		for name, x := range map[string]float64{
			signaltype.Requests:  float64(row.requests),
			signaltype.Tokens:    float64(row.tokens),
			signaltype.ToolCalls: float64(row.toolCalls),
			signaltype.Spend:     row.spend,
		} {
			if x > 0 {
				amounts[name] = signaltype.Millionths(x)
			}
		}
		data := map[string]string{"outcome": key.outcome}
		if key.entry != "" {
			data["entry"] = key.entry
		}
		out = append(out, observation{
			at: row.first,
			GatewaySignal: order.GatewaySignal{
				Type:    signaltype.TrafficCalls,
				Source:  sourceTraffic,
				Count:   row.requests,
				Model:   key.model,
				Org:     key.org,
				Key:     key.key,
				User:    key.user,
				Amounts: amounts,
				Data:    data,
			},
		})
	}
	*t = trafficTotals{}
	return out
}

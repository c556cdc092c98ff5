package observe

import (
	"time"

	"andon/order"
	"andon/signaltype"
)

const (
	callsPeriod = 10 * time.Second
	maxUserRows = 1 << 13 // sums with a user in one period; further calls count for their key
	maxKeyRows  = maxUserRows + 1<<12
)

// sourceTraffic is the source of the signals that gateways compute from all calls.
const sourceTraffic = "traffic"

// calls sums up the calls of one period, for traffic.calls.
type calls struct {
	since time.Time // of its first call; zero: it has none
	rows  map[caller]*sums
}

type caller struct{ model, org, key, user, outcome string }

type sums struct {
	first                       time.Time
	requests, tokens, toolCalls int64
	spend                       float64
}

// add counts a call. It returns false if there was no room for all its names.
func (c *calls) add(call *Call, now time.Time) (named bool) {
	if c.since.IsZero() {
		c.since, c.rows = now, map[caller]*sums{}
	}
	whole := caller{call.Model, call.Org, call.Key, call.User, call.Outcome}
	who, row := whole, c.rows[whole]
	if row == nil {
		if len(c.rows) >= maxUserRows {
			who.user = ""
		}
		if len(c.rows) >= maxKeyRows && c.rows[who] == nil {
			who.org, who.key = "", ""
		}
		if row = c.rows[who]; row == nil {
			row = &sums{first: now}
			c.rows[who] = row
		}
	}
	row.requests++
	row.tokens, row.toolCalls, row.spend = signaltype.Sum(row.tokens, max(call.Tokens, 0)), signaltype.Sum(row.toolCalls, max(call.ToolCalls, 0)), row.spend+call.Spend
	return who == whole
}

func (c *calls) due(now time.Time) bool {
	return !c.since.IsZero() && now.Sub(c.since) >= callsPeriod
}

// take ends the period, and returns its signals. Their users are still names.
func (c *calls) take() (out []sight) {
	for who, row := range c.rows {
		amounts := map[string]int64{}
		for name, x := range map[string]float64{signaltype.Requests: float64(row.requests), signaltype.Tokens: float64(row.tokens), signaltype.ToolCalls: float64(row.toolCalls), signaltype.Spend: row.spend} {
			if x > 0 {
				amounts[name] = signaltype.Millionths(x)
			}
		}
		out = append(out, sight{at: row.first, GatewaySignal: order.GatewaySignal{Type: signaltype.TrafficCalls, Source: sourceTraffic, Count: row.requests,
			Model: who.model, Org: who.org, Key: who.key, User: who.user, Amounts: amounts, Data: map[string]string{"outcome": who.outcome}}})
	}
	*c = calls{}
	return out
}

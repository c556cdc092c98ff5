package order

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
)

// SubjectSignals is the subject on which gateways report what they observe: gateway → control,
// request [SignalBatch] → [SignalsStored].
const SubjectSignals = "andon.signals"

// Limits of a SignalBatch.
const (
	MaxSignals      = 2048
	MaxSignalsBytes = 1 << 20
	MaxSignalGaps   = 256
)

// SignalBatch is what a gateway observed since its last batch. It is sent again until the control
// plane has answered that it is stored, and counts once. A gateway that has nothing to send repeats
// its last number without signals, to say that it is complete.
//
// Times are ages in milliseconds, by the gateway's monotonic clock: its wall clock may be wrong.
type SignalBatch struct {
	Gateway string          `json:"gateway"`
	Boot    string          `json:"boot"`           // changes with each start of the gateway
	Number  uint64          `json:"number"`         // 1, 2, 3 … since that start
	Lost    int64           `json:"lost,omitempty"` // observations since that start for which there was no room
	Signals []GatewaySignal `json:"signals"`

	Complete *int64      `json:"complete_ms,omitempty"` // all that is older is in this batch or an earlier one
	Gaps     []SignalGap `json:"gaps,omitempty"`        // what was lost since the last batch
	Final    bool        `json:"final,omitzero"`        // the gateway stopped in order, and this is the last batch of Boot
	Clock    int64       `json:"clock_ms,omitzero"`     // the gateway's wall clock, in Unix milliseconds; it dates nothing
}

// GatewaySignal is one observation, or several alike. Users are pseudonyms.
type GatewaySignal struct {
	Type    string            `json:"type"`   // "filter.matched"
	Source  string            `json:"source"` // what observed it: "filter:c-12"
	Age     int64             `json:"age_ms"` // how long ago
	Count   int64             `json:"count"`
	Model   string            `json:"model,omitempty"`
	Org     string            `json:"org,omitempty"`
	User    string            `json:"user,omitempty"`
	Key     string            `json:"key,omitempty"`
	Request string            `json:"request,omitempty"` // id of the first request
	Data    map[string]string `json:"data,omitempty"`

	Session string           `json:"session,omitempty"`
	Score   *float64         `json:"score,omitempty"`   // the detector's; of several alike, the highest
	Amounts map[string]int64 `json:"amounts,omitempty"` // in millionths, for all that Count stands for
}

// SignalGap is what a gateway could not report, between two ages.
type SignalGap struct {
	Type    string `json:"type,omitempty"` // "": of any type
	Cause   string `json:"cause"`
	From    int64  `json:"from_ms"`
	To      int64  `json:"to_ms"`
	Lost    int64  `json:"lost,omitzero"`    // observations that are not counted
	Unnamed int64  `json:"unnamed,omitzero"` // observations that are counted without org, user, key and session
}

// The causes of gaps.
const (
	GapOverload = "overload" // more calls or observations came than the gateway could process
	GapBacklog  = "backlog"  // the control plane was away for longer than the gateway had room for
	GapKilled   = "killed"   // the gateway did not stop in order; how much it had not stored is unknown
	GapDamaged  = "damaged"  // a file could not be read, or batches are missing; how much is unknown
)

// SignalsStored answers a batch that is stored durably.
type SignalsStored struct {
	Boot   string `json:"boot"`
	Number uint64 `json:"number"`
}

// OpenSignals parses a batch. It ignores members of newer gateways.
func OpenSignals(data []byte) (b SignalBatch, err error) {
	if len(data) > MaxSignalsBytes {
		return b, fmt.Errorf("a gateway's batch of monitoring signals has %d bytes, but the limit is %d", len(data), MaxSignalsBytes)
	}
	if err := json.Unmarshal(data, &b); err != nil {
		return b, fmt.Errorf("cannot read a gateway's batch of monitoring signals: %w", err)
	}
	if b.Gateway == "" || b.Boot == "" || b.Number == 0 || len(b.Signals) > MaxSignals || len(b.Gaps) > MaxSignalGaps {
		return b, errors.New("a gateway's batch of monitoring signals needs the fields gateway, boot and number, and may have at most 2,048 signals and 256 gaps")
	}
	if b.Lost < 0 || b.Complete != nil && *b.Complete < 0 || slices.ContainsFunc(b.Gaps, func(g SignalGap) bool { return min(g.From, g.To, g.Lost, g.Unnamed) < 0 }) {
		return b, errors.New("a gateway's batch of monitoring signals has a negative age or a negative count of lost signals")
	}
	for i := range b.Signals {
		if s := &b.Signals[i]; s.Type == "" || s.Age < 0 || s.Count < 1 {
			return b, fmt.Errorf("monitoring signal %d in a gateway's batch needs a type, an age and a count", i)
		}
		for name, amount := range b.Signals[i].Amounts {
			if amount < 0 {
				return b, fmt.Errorf("the amount %.40q of monitoring signal %d in a gateway's batch is negative", name, i)
			}
		}
	}
	return b, nil
}

package detection

import (
	"context"
	"time"

	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/domain/monitoring/defaultcase"
	"andon/internal/domain/monitoring/outcomes"
)

// This file reports requests that are compared only with their own past, such as those of the flex tier. Their trouble
// is no outage, so it changes no advice, failover or keep-alive.

// laneOfModel names one lane of a deployment.
type laneOfModel struct {
	model string
	lane  outcomes.Lane
}

// reportLaneTroubles opens a case for each new trouble of a lane, and ends the signals of those that are over.
func (j *outageJob) reportLaneTroubles(ctx context.Context, now time.Time) error {
	if j.Cfg.NoDefaultCases {
		return nil
	}
	current := map[laneOfModel]string{}
	var signals []casework.Incoming
	for _, found := range j.results.ListLaneTroubles() {
		key := laneOfModel{model: found.Entry, lane: found.Lane}
		dedup, isReported := j.laneSignals[key]
		if !isReported {
			dedup = defaultcase.NameLaneSignal(found.Entry, found.Lane, now)
			provider := j.registry.Models()[found.Entry].Upstream
			signal := defaultcase.ExplainLaneTrouble(found.Entry, provider, found.Lane, found.Figures, dedup)
			signals = append(signals, casework.Incoming{SignalSpec: signal})
		}
		current[key] = dedup
	}
	for key, dedup := range j.laneSignals {
		if current[key] == "" {
			signals = append(signals, endSignal(dedup))
		}
	}
	if len(signals) == 0 {
		return nil
	}
	if _, err := j.inbox.Receive(ctx, core.System, signals, nil); err != nil {
		return err
	}
	j.laneSignals = current
	return nil
}

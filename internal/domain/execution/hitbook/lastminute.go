package hitbook

import (
	"math"
	"time"

	"andon/order"
)

// noteFinalMinute keeps what a final report says about its last minute.
func (p *Process) noteFinalMinute(beat *order.Beat) {
	for id, hits := range beat.Hits {
		if hits.LastMinute == nil || *hits.LastMinute <= 0 {
			continue
		}
		if p.FinalMinute == nil {
			p.FinalMinute = map[string]Counts{}
			p.WasObserving = beat.Mode == order.ModeObserve
		}
		p.FinalMinute[id] = Counts{Calls: *hits.LastMinute, Last: hits.Last}
	}
}

// EstimateLastMinute returns how many requests of a process's final minute are less than a minute old. It assumes that
// they came evenly until the latest one, so steady traffic keeps its rate while gateways are replaced.
func (p *Process) EstimateLastMinute(id string, now time.Time) int64 {
	final := p.FinalMinute[id]
	remaining := final.Last.Sub(now.Add(-time.Minute))
	if remaining <= 0 {
		return 0
	}
	whole := max(final.Last.Sub(p.Ended.Add(-time.Minute)), remaining)
	return int64(math.Ceil(float64(final.Calls) * (float64(remaining) / float64(whole))))
}

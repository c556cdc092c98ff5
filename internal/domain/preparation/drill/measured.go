package drill

import (
	"maps"
	"slices"
	"time"

	"andon/plan"
)

// FallbackDrills returns the last fallback drill of each model that has had one.
func (k *Book) FallbackDrills() (out []plan.FallbackDrill) {
	last := map[string]*Drill{}
	for _, d := range k.list {
		if d.What == plan.DrillFallback && (d.Result.State == Passed || d.Result.State == Failed) {
			last[d.Subject] = d
		}
	}
	for _, model := range slices.Sorted(maps.Keys(last)) {
		d := last[model]
		out = append(out, plan.FallbackDrill{Model: model, ID: d.ID, At: d.StartedAt, Passed: d.Result.State == Passed, PerSecond: d.Result.PerSecond})
	}
	return out
}

// Halt is the time to halt that one drill has measured, on the slowest gateway and API.
type Halt struct {
	MS float64
	At time.Time
}

// Halts returns what the drills that passed have measured for one of Kinds, the oldest first.
func (k *Book) Halts(kind string) (out []Halt) {
	for _, d := range k.list {
		var times []float64
		for _, g := range d.Result.Gateways {
			for _, r := range g.Rows {
				if r.Kind == kind && r.HaltMS != nil {
					times = append(times, *r.HaltMS)
				}
			}
		}
		if d.Result.State == Passed && len(times) > 0 {
			out = append(out, Halt{MS: slices.Max(times), At: d.EndedAt})
		}
	}
	return out
}

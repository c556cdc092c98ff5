package drill

import (
	"maps"
	"slices"
	"time"

	"andon/internal/lib/slicesx"
	"andon/plan"
)

// Load returns what a fallback drill has measured.
func (d *Drill) Load() plan.FallbackDrill {
	return plan.FallbackDrill{Model: d.Subject, ID: d.ID, At: d.StartedAt, Passed: d.Result.State == Passed, PerSecond: d.Result.PerSecond, Seconds: d.Result.TookMS / 1000}
}

// IsTooShort reports whether a fallback drill had no failure, but was too short to count as a load test.
// Such a drill neither replaces an earlier result nor satisfies the plan's schedule.
func (d *Drill) IsTooShort() bool {
	return d.What == plan.DrillFallback && d.Result.State == Passed && !d.Load().IsSustained()
}

// FallbackDrills returns for each model the last fallback drill that counts, followed by the last
// one if that was too short.
func (k *Book) FallbackDrills() (out []plan.FallbackDrill) {
	byModel := map[string][]*Drill{}
	for _, d := range k.list {
		if d.What != plan.DrillFallback || d.Result.State != Passed && d.Result.State != Failed {
			continue
		}
		earlier := byModel[d.Subject]
		if d.IsTooShort() && len(earlier) > 0 && !earlier[0].IsTooShort() {
			byModel[d.Subject] = []*Drill{earlier[0], d}
		} else {
			byModel[d.Subject] = []*Drill{d}
		}
	}
	for _, model := range slices.Sorted(maps.Keys(byModel)) {
		out = append(out, slicesx.Map(byModel[model], (*Drill).Load)...)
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

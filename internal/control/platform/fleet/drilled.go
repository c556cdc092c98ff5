package fleet

import (
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/preparation/drill"
)

// DrilledClasses returns the times to halt that drills have measured, by kind of correction. They are kept apart
// from State.Effects, because they end at the caller and not with a gateway's acknowledgement.
func DrilledClasses(s *state.State) map[correction.Kind]api.MeasuredClass {
	out := map[correction.Kind]api.MeasuredClass{}
	for _, kind := range drill.Kinds {
		var times state.Effects
		for _, h := range s.Drills.Halts(kind) {
			times.Add(h.MS, h.At)
		}
		if times.All == 0 {
			continue
		}
		cor := drill.Correction(kind, "", time.Time{})
		measured := ViewMeasured(&times)
		measured.InDrills = true
		out[cor.Kind] = api.MeasuredClass{Class: state.Class(&cor), Measured: *measured}
	}
	return out
}

package follow

import (
	"slices"
	"time"
)

// outagesFor is how long the outages of a lease are believed. A gateway without a control plane never hears of their end.
const outagesFor = 2 * time.Minute

// knownOutages has the models that had an outage according to a lease.
type knownOutages struct {
	models  []string // sorted
	heardAt time.Time
}

func (a *Agent) noteOutages(models []string) {
	a.outages.Store(&knownOutages{models: slices.Sorted(slices.Values(models)), heardAt: time.Now()})
}

// HasOutage reports whether the control plane has recently said that a model has an outage.
func (a *Agent) HasOutage(model string) bool {
	known := a.outages.Load()
	if known == nil || time.Since(known.heardAt) > outagesFor {
		return false
	}
	_, isListed := slices.BinarySearch(known.models, model)
	return isListed
}

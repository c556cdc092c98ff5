package preview

import (
	"andon/api"
	"andon/internal/control/state"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// maxDeparted limits how many departures a preview looks at.
const maxDeparted = 100

// noteDeparted names the gateways that have left during the period of a preview's recorded requests.
func (c *Service) noteDeparted(cov *api.Coverage) {
	if cov.Since.IsZero() {
		return
	}
	var names []string
	c.View(func(s *state.State) {
		for _, d := range paged.Backward(&s.Fleet.Departures) {
			if d.Left.Before(cov.Since) || len(names) == maxDeparted {
				break
			}
			if c.fleet.Points[d.Gateway] == nil {
				names = slicesx.AppendUnique(names, d.Gateway)
			}
		}
	})
	if names != nil {
		cov.Notes = append(cov.Notes, "The requests of gateways that left during this period are not counted: "+words.Few(names, 3)+".")
	}
}

// noteDisconnected makes the counts of a preview lower bounds while a gateway is disconnected, because the affected
// callers may use exactly that gateway.
func (c *Service) noteDisconnected(v *api.Preview) {
	names := c.fleet.ListDisconnected()
	if len(names) == 0 || v.Requests == nil {
		return
	}
	v.Incomplete = true
	v.Unknown = append(v.Unknown, "past traffic of disconnected gateways ("+words.Few(names, 3)+")")
}

package evaluation

import (
	"slices"

	"andon/correction"
)

// IsIncidentVersionStop reports whether a correction is a stop of only the version that caused the eval's incident.
func (c *Case) IsIncidentVersionStop(stop *correction.Correction) bool {
	isOfModel := len(stop.Scope.Models) == 0 || slices.Contains(stop.Scope.Models, c.Model)
	return stop.Level() > 0 && isOfModel && slices.Equal(stop.Scope.Versions, []string{c.IncidentVersion})
}

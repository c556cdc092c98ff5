package evaluation

import (
	"slices"

	"andon/correction"
)

// IsReplacedVersionStop reports whether the eval has passed, and a correction stops only other versions of its model
// than the fix. Such a stop is meant to outlast the restoration.
func (c *Case) IsReplacedVersionStop(stop *correction.Correction) bool {
	last := c.Last()
	hasPassed := c.ReplacedBy == "" && last != nil && last.State == Passed
	return hasPassed && c.stopsVersions(stop) && !slices.Contains(stop.Scope.Versions, last.Fix.Version)
}

func (c *Case) stopsVersions(stop *correction.Correction) bool {
	isOfModel := len(stop.Scope.Models) == 0 || slices.Contains(stop.Scope.Models, c.Model)
	return stop.Level() > 0 && isOfModel && len(stop.Scope.Versions) > 0
}

// MayServeIncident reports whether requests for a configured version, or for a model without one, may still get the
// version that caused the incident from the provider.
func (c *Case) MayServeIncident(configured string) bool {
	return c.BehindAlias && configured == c.Served && c.FindPass(configured) == nil
}

package console

import (
	"net/url"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/monitoring/incident"
)

// stopAbout returns the address of the form for these models and callers. If they do not fit into an
// address, it names none of them, because the rest alone would be a wider scope.
func stopAbout(q url.Values, models, orgs, users, keys []string) string {
	if max(len(models), len(orgs), len(users), len(keys)) <= 20 {
		q["model"], q["org"], q["user"], q["key"] = models, orgs, users, keys
	}
	return "/stop?" + q.Encode()
}

// inForceFor returns the active corrections of an incident and the scopes that cover it, if the operator may read it.
func inForceFor(v *visit, incidentID string) ([]api.IncidentCorrection, []incident.Subject, error) {
	in, err := findReadableIncident(v, incidentID)
	if in == nil {
		return nil, nil, err
	}
	return slices.DeleteFunc(in.Corrections, func(c api.IncidentCorrection) bool { return !c.Status.Active() }), in.About(), err
}

// everybody reports whether a correction names no callers.
func everybody(c *correction.Correction) bool { return c.Scope.HasOnly(correction.TargetDims) }

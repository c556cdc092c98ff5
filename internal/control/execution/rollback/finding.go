package rollback

import (
	"andon/internal/control/core"
	"andon/internal/control/monitoring/casework"
	"andon/internal/domain/monitoring/incident"
)

// saveAffected saves on the rollback's incident, if it has one, how many requests and users got the change.
func (c *Service) saveAffected(cl *core.Call, p *proposal) error {
	if p.request.Incident == "" {
		return nil
	}
	reach, err := c.changes.CountAffected(cl.R.Context(), p.trace)
	if err != nil {
		return err
	}
	finding := incident.Finding{
		Kind:   incident.FindingChange,
		Source: p.trace.ID,
		Users:  reach.Users, Requests: reach.Requests,
		First:   reach.First,
		Last:    reach.Last,
		AtLeast: len(reach.Missing) > 0,
		AtMost:  reach.UpperBound,
	}
	for _, org := range reach.Orgs {
		counts := incident.Counts{Users: org.Users, Requests: org.Requests}
		finding.Customers = append(finding.Customers, incident.CustomerCounts{Org: org.Org, Counts: counts})
	}
	return casework.SaveFinding(c.Core, cl, p.request.Incident, finding)
}

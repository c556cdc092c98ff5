package notices

import (
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/notice/thread"
	"andon/internal/lib/slicesx"
)

// ForecastNotices returns whom Andon would notify outside the staff if a correction were applied now, or nil if that
// is nobody. impact is the correction's preview. It does not wait for notices that are being written, so that it delays
// no confirmation of a stop. The caller holds no lock.
func (c *Service) ForecastNotices(cor *correction.Correction, impact *api.Preview) *api.NoticeForecast {
	hasThread := cor.Incident != "" || cor.Kind == correction.Stop
	if c.outbox == nil || !hasThread || !isNoticeable(&state.Record{Correction: *cor}, false) {
		return nil
	}
	dir, err := c.directory()
	if err != nil {
		c.complain("cannot read the contacts, so previews do not say who would be notified", err)
		return nil
	}
	situation := thread.Situation{Plan: dir.plan, Customers: slicesx.Map(dir.customers, (*addressee).party)}
	var forecast api.NoticeForecast
	c.View(func(s *state.State) {
		if in := s.Book().Root(cor.Incident); in != nil {
			own, _ := members(s, in.ID)
			situation.Confidential = isConfidential(in.Marking)
			situation.AutoRelease = hasAutoRelease(s, own)
		}
		situation.Restrictions = []*thread.Restriction{newPlannedRestriction(s, cor, impact)}
		forecast = forecastRecipients(&situation)
	})
	if len(forecast.AtOnce)+len(forecast.Drafts) == 0 {
		return nil
	}
	return &forecast
}

// newPlannedRestriction returns a correction that is not applied yet as a restriction. It may be used only under mu.
func newPlannedRestriction(s *state.State, cor *correction.Correction, impact *api.Preview) *thread.Restriction {
	var seen []string
	for _, org := range impact.ByOrg {
		if org.Requests > 0 {
			seen = append(seen, org.Name)
		}
	}
	// A preview lists only the most affected organizations. Naming a contact too many is better than a surprise.
	hasUnlistedOrgs := impact.Partial() || impact.Orgs == nil || *impact.Orgs > int64(len(seen))
	planned := *cor
	planned.ID = "planned" // An empty ID would equal the With of every restriction that stands alone.
	return &thread.Restriction{
		Correction: planned,
		Reaches:    func(org string) bool { return effect.AffectsOrg(cor, org, s.OrgOfKey) },
		Seen:       func(org string) bool { return hasUnlistedOrgs || slices.Contains(seen, org) },
	}
}

// forecastRecipients sorts the affected contacts by how their first notice would be released.
func forecastRecipients(situation *thread.Situation) api.NoticeForecast {
	forecast := api.NoticeForecast{Confidential: situation.Confidential}
	for _, audience := range []string{notice.Dependants, notice.Customers} {
		approvals, isTimed := situation.FindRelease(audience)
		for _, party := range situation.Affected(audience) {
			if approvals == 0 {
				forecast.AtOnce = slicesx.AppendUnique(forecast.AtOnce, party.Greeting())
				continue
			}
			forecast.Drafts = slicesx.AppendUnique(forecast.Drafts, party.Greeting())
			forecast.DraftsAreTimed = isTimed
		}
	}
	return forecast
}

package thread

import (
	"fmt"
	"slices"

	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/unreached"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
)

// followPartner adds the last message for a partner that was asked to stop some models, and reports whether it is due.
// That is when those models are no longer stopped, whatever else the incident still restricts. The message gives
// callers access again, so it needs an approval.
func (d *drafts) followPartner(h *Heard) bool {
	var models []string
	for _, request := range h.requests {
		models = slicesx.AppendUnique(models, request.Models...)
	}
	var ended []*Restriction
	for _, r := range d.Restrictions {
		isCause := slices.ContainsFunc(h.requests, func(request *incident.PartnerRequest) bool { return request.Correction == r.ID })
		if !r.Ended && (isCause || d.stopsHosted(&r.Correction, unreached.DoubtLevel, models)) {
			return false
		}
		if isCause {
			ended = append(ended, r)
		}
	}
	hasOwnRequest := func(stop *correction.Correction) bool { return d.stopsHosted(stop, unreached.PartnerLevel, models) }
	if slices.ContainsFunc(d.OtherStops, hasOwnRequest) {
		return false
	}
	digest := d.digest(ended)
	key := fmt.Sprintf("resume %s %s %q", h.Audience, digest, models)
	if d.byText[key] == nil {
		needs := 1
		if h.Audience == notice.Authorities {
			needs = 2
		}
		d.byText[key] = &Message{Audience: h.Audience, Kind: notice.Last, Restrictions: ended, Situation: digest, Needs: needs, Resumes: models}
	}
	d.byText[key].Parties = append(d.byText[key].Parties, h.Party)
	return true
}

// stopsHosted reports whether a correction stops one of a partner's models for all callers, at a level or above.
func (s *Situation) stopsHosted(stop *correction.Correction, level int, models []string) bool {
	return stop.Level() >= level && slices.ContainsFunc(unreached.ListHosts(stop, s.Plan), func(host unreached.Host) bool {
		return slicesx.Overlap(host.Models, models)
	})
}

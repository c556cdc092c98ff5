package fleet

import (
	"cmp"
	"slices"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// ListExposed returns the faulty versions that callers can get once some corrections have ended, as far as an operator
// may know. If op is nil, no marking applies. The caller holds the core's lock.
func (c *Service) ListExposed(s *state.State, op *state.Operator, ending []string) []api.ExposedVersion {
	return viewExposures(s, op, c.ListExposures(s, ending))
}

// ListStillRequested is like ListExposed for the faulty versions with which providers now respond. It includes those that
// a stop withholds, because their requests are still sent.
func (c *Service) ListStillRequested(s *state.State, op *state.Operator) []api.ExposedVersion {
	return viewExposures(s, op, c.selectReachable(s, c.listLatestFaultyResponses(s, nil), nil))
}

// ListExposedIn is ListExposed for the versions that have failed an eval of one incident.
func (c *Service) ListExposedIn(s *state.State, op *state.Operator, incidentID string) []api.ExposedVersion {
	root := s.Book().Root(incidentID)
	for _, eval := range s.Evaluations.All() {
		if s.Book().Root(eval.Incident) == root {
			isOwn := func(e Exposure) bool { return s.Book().Root(e.Fault.Incident) == root }
			return viewExposures(s, op, slicesx.Filter(c.ListExposures(s, nil), isOwn))
		}
	}
	return nil
}

// AddExposed adds to an incident the faulty versions that callers can get. The caller holds no lock.
func (c *Service) AddExposed(cl *core.Call, v *api.Incident) {
	c.View(func(s *state.State) { v.Exposed = c.ListExposedIn(s, cl.Op, v.ID) })
}

// viewExposures describes what an operator may know. A version that has failed several evals is listed once.
func viewExposures(s *state.State, op *state.Operator, all []Exposure) (views []api.ExposedVersion) {
	for _, e := range all {
		v := e.View(s)
		if op != nil && !e.IsVisibleTo(s, s.ReaderOf(op)) {
			if !s.Book().Sees(s.ReaderOf(op), s.Book().Incident(e.Fault.Incident)) {
				continue
			}
			v.Version = ""
			v.Action = nil
			v.Reason = "failed eval " + v.Eval
			v.Says = "Some callers can get a version that " + v.Reason + ". The eval is need-to-know, so ask the incident lead."
		}
		isListed := slices.ContainsFunc(views, func(o api.ExposedVersion) bool {
			return o.Model == v.Model && o.Version == v.Version && (o.Action == nil || o.Route == v.Route)
		})
		if !isListed {
			views = append(views, v)
		}
	}
	return views
}

// IsVisibleTo reports whether markings let a reader see the eval that the version has failed.
func (e *Exposure) IsVisibleTo(s *state.State, reader incident.Reader) bool {
	in := s.Book().Incident(e.Fault.Incident)
	file := in.Attachment(s.Evaluations.Get(e.Fault.Eval).Attachment)
	return s.Book().Sees(reader, in) && in.Reads(reader, file.Entry)
}

// View describes the exposure in full. It suggests nothing for exempt callers, because an operator has chosen those.
func (e *Exposure) View(s *state.State) api.ExposedVersion {
	in := s.Book().Root(e.Fault.Incident)
	v := api.ExposedVersion{
		Model:    e.Fault.Model,
		Version:  e.Version,
		Reason:   e.Fault.Describe(),
		Route:    e.findRoute(),
		Says:     e.describeRoute() + ", which " + e.Fault.Describe() + ".",
		Eval:     e.Fault.Eval,
		Incident: in.ID,
	}
	if e.IsRequestable && (v.Route == api.ExposedByPin || v.Route == api.ExposedByFallback) {
		v.Says += " Callers can also request it by name."
	}
	switch {
	case e.IsExempt:
	case in.Status == incident.StatusClosed && in.Marking != nil: // A closed incident takes no corrections.
		v.Says += " Reopen " + in.ID + " before you stop it, so that the stop gets the incident's marking."
		v.Action = words.ReopenIncident.On(in.ID).Flag("reason", "callers can get a faulty version")
	default:
		v.Action = e.suggestStop(in)
	}
	return v
}

// describeRoute returns a clause that ends with the faulty version.
func (e *Exposure) describeRoute() string {
	faulty := cmp.Or(e.Version, e.Fault.Model)
	asked := e.Offer.Asked.Name
	switch e.findRoute() {
	case api.ExposedByException:
		return "Exempt callers of " + asked + " can get " + faulty
	case api.ExposedByProvider:
		if e.IsMislabeled() {
			return e.describeMislabeled()
		}
		return "Upstream " + e.Sighting.Upstream + " answers requests for " + cmp.Or(e.Sighting.Version, e.Sighting.Model) + " with " + faulty
	case api.ExposedByFallback:
		return "Requests for " + asked + " fall back to " + faulty
	case api.ExposedByPin:
		return "A pin sends callers of " + asked + " to " + faulty
	}
	switch {
	case asked == faulty:
		return "Callers can still use " + faulty
	case e.Offer.IsDefault:
		return "Callers of " + asked + " get " + faulty
	}
	return "Callers of " + asked + " can still request " + faulty
}

// describeMislabeled is describeRoute for gateways that ask for the faulty version themselves.
func (e *Exposure) describeMislabeled() string {
	where := "a gateway"
	if len(e.Gateways) == 1 {
		where = "gateway " + e.Gateways[0]
	} else if len(e.Gateways) > 1 {
		where = "gateways " + words.AndFew(e.Gateways, maxNamedModels)
	}
	return "On " + where + ", the upstream_model of " + cmp.Or(e.Sighting.Version, e.Sighting.Model) + " is " + e.Sighting.Requested
}

// suggestStop returns the stop that ends the exposure. It names the incident, so that it gets the incident's marking.
func (e *Exposure) suggestStop(in *incident.Incident) *api.Action {
	model, version := e.findRequested()
	stop := words.Stop.New().Bare("model", model)
	if version != "" {
		stop = stop.ListFlag("version", version)
	}
	if in.Status != incident.StatusClosed {
		stop = stop.Flag("incident", in.ID)
	}
	return stop.Flag("reason", incident.SuggestedReason(in.Title, in.Marking.Label(), in.NeedToKnow()))
}

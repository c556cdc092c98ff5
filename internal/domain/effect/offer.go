package effect

import (
	"cmp"

	"andon/correction"
)

// Offer is one way in which some caller can be served.
type Offer struct {
	Asked      Model
	Served     Model
	IsDefault  bool // Whether the caller names no version.
	IsFallback bool
}

// ListOffers follows the requests for every model and version through stops, pins and fallbacks. Requests that name no
// version come first. unlisted has further versions that callers can name, although they are not configured.
func (s *Snapshot) ListOffers(unlisted ...Model) []Offer {
	f := s.ByOrg()("").Forecast(s.Models.Requests(correction.Scope{}), nil)
	if f.world.Policy == nil {
		return nil
	}
	var offers []Offer
	add := func(asked Model, isDefault bool) {
		search := routeSearch{Forecast: f}
		for _, channel := range asked.ListChannels() {
			if channel.Hook { // A hook answers an agent's questions, and serves no model.
				continue
			}
			search.steps = 0
			search.channel = channel
			search.follow(NewRoute(asked, channel.Constraints()), true, assumed{}, nil)
		}
		for _, e := range search.endings {
			if e.served {
				offers = append(offers, Offer{Asked: asked, Served: e.route.Model, IsDefault: isDefault, IsFallback: e.route.fallbacks > 0})
			}
		}
	}
	models := s.Models.Sorted()
	for _, m := range models {
		add(*m, true)
	}
	for _, m := range models {
		for _, version := range m.Versions {
			if version != m.Version {
				add(m.AtVersion(version), false)
			}
		}
	}
	for _, m := range unlisted {
		add(m, false)
	}
	return offers
}

// WithoutExemptCallers returns the snapshot for the callers whom no stop or pin exempts and no allowlist admits.
func (s *Snapshot) WithoutExemptCallers() *Snapshot {
	strict := &Snapshot{Models: s.Models}
	for _, a := range s.Active {
		if a.Except != nil || allowsOnly(a.Correction) {
			c := *a.Correction
			c.Except = splitByModel(&c).modelExcept
			if allowsOnly(&c) {
				c.Scope = *directScope(&c)
				c.Params = correction.Params{Mode: "block"}
			}
			a.Correction = &c
		}
		strict.Active = append(strict.Active, a)
	}
	return strict
}

// SelectOffers returns the offers that a stop of one version of a model would end. They include those of the model's
// other entries and sellers. version is empty for a model without versions.
func (c Catalog) SelectOffers(offers []Offer, model, version string) (selected []Offer) {
	scope := correction.Scope{Models: []string{model}, Versions: []string{cmp.Or(version, correction.Latest(c.Model(model).Base))}}
	stop := c.WidenStop(&correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L3"}, Scope: scope})
	matcher, err := NewMatcher(blockOf(stop.Scope), nil)
	if err != nil {
		return nil // No request can have a name that is invalid in a scope.
	}
	for _, offer := range offers {
		var q correction.Request
		offer.Served.Describe(&q)
		if matcher.Applies(&q) != None {
			selected = append(selected, offer)
		}
	}
	return selected
}

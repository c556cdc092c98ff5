// Package unreached says what each level of a stop does not reach, which actuators and notices do, and
// which derivatives and partners of the plan lead to a stopped model.
package unreached

import (
	"cmp"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/plan"
)

const (
	bypassing  = "requests that bypass Andon's gateways"
	lostCopies = "copies of the weights that have leaked or are missing from the custody record"
)

// byLevel has what each level does not reach.
var byLevel = map[string]string{
	"L0": "ordinary requests, or training and deployments outside Andon's gateways",
	"L1": "existing sessions, or " + bypassing,
	"L2": "running requests until the drain period ends, or " + bypassing,
	"L3": bypassing,
	"L4": bypassing + ", or copies of the weights",
	"L5": lostCopies + ", or servers that have already loaded the weights",
	"L6": lostCopies + ", or models that were trained on this model's responses",
}

// Describe returns a sentence that says what a level, from L0 to L6, does not reach. It names only the levels
// above that of an ordinary stop.
func Describe(level string) string {
	if level <= "L3" {
		return "This correction does not affect " + byLevel[level] + "."
	}
	return "Level " + level + " does not reach " + byLevel[level] + "."
}

// Actuator is an actuator that is not disabled.
type Actuator struct {
	Name   string
	Models []string
}

// maxActuators is how many actuators are offered one by one.
const maxActuators = 3

// Find returns what a stop does not reach. p may be nil. Actuators and partners cannot tell callers apart, so they
// are offered only if the stop applies to all callers.
func Find(stop *correction.Correction, enabled []Actuator, p *plan.Plan) *api.Unreached {
	v := &api.Unreached{Says: Describe(cmp.Or(stop.Params.Level, "L3"))}
	if stop.StopsAgents() && stop.Level() == 3 {
		v.Says = "The stop does not reach an agent that takes a new session ID, or that bypasses Andon's gateways and hooks."
	}
	if stop.CoversWholeModels() {
		v.Offers = slices.Concat(offerActuators(stop, enabled), offerNotice(stop, p))
	}
	return v
}

func stopsModel(stop *correction.Correction, model string) bool {
	return len(stop.Scope.Models) == 0 || slices.Contains(stop.Scope.Models, model)
}

func offerActuators(stop *correction.Correction, enabled []Actuator) (offers []api.UnreachedOffer) {
	for _, a := range enabled {
		others := slicesx.Filter(a.Models, func(model string) bool { return !stopsModel(stop, model) })
		if len(stop.Scope.Models) > 0 && len(others) == len(a.Models) {
			continue
		}
		says := "To also disable " + a.Name
		if len(others) > 0 {
			says += ", which stops " + strings.Join(words.FewItems(others, 3), ", ") + " too"
		}
		disable := words.DisableActuator.On(a.Name).OptionalFlag("incident", stop.Incident)
		offers = append(offers, api.UnreachedOffer{Says: says, Action: disable, Actuator: a.Name})
	}
	if len(offers) > maxActuators {
		says := "To see the " + words.Plural(int64(len(offers)), "actuator") + " that you can also disable"
		return []api.UnreachedOffer{{Says: says, Action: words.ListActuators.With()}}
	}
	return offers
}

// offerNotice offers one notice to those who serve the stopped models without a gateway: partners, and the teams
// that own direct surfaces.
func offerNotice(stop *correction.Correction, p *plan.Plan) []api.UnreachedOffer {
	if p == nil {
		return nil
	}
	var surfaces, recipients []string
	for _, surface := range p.Surfaces {
		serves := func(m plan.Model) bool { return stopsModel(stop, m.Name) && slices.Contains(m.Surfaces, surface.Name) }
		if surface.Route == plan.RoutePartner && stop.Level() >= PartnerLevel && !stop.Quiet { // Andon drafts a request itself.
			continue
		}
		if recipient := findOperator(p, &surface); recipient != "" && slices.ContainsFunc(p.Models, serves) {
			surfaces = append(surfaces, surface.Name)
			recipients = slicesx.AppendUnique(recipients, recipient)
		}
	}
	if recipients == nil {
		return nil
	}
	return []api.UnreachedOffer{{
		Says:   "To notify those who run " + strings.Join(words.FewItems(surfaces, 3), ", ") + " without a gateway",
		Action: words.SendNotice.New().ListFlag("to", recipients...).Flag("incident", cmp.Or(stop.Incident, stop.ID)).Switch("preview"),
		Notify: recipients,
	}}
}

// findOperator returns the partner or the contact that can stop a surface. It is "" for a surface behind a gateway.
func findOperator(p *plan.Plan, surface *plan.Surface) string {
	switch surface.Route {
	case "partner":
		return surface.Partner
	case "direct":
		return slicesx.Find(p.Teams, func(t plan.Team) bool { return t.Name == surface.Owner }).Contact
	}
	return ""
}

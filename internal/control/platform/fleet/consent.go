package fleet

import (
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// Some gateways refuse the requests that a correction only means to change or to limit: older ones that lack a feature,
// and those behind Envoy, LiteLLM or hooks. Such a substitute can be an outage, so an operator has to accept it first. Nobody
// is asked about a stop.

// SubstituteCode is the code of the problem that asks for this. Released clients know it from older gateways.
const SubstituteCode = "older_gateways"

// maxNamedGateways limits the gateways whose endpoints the problem describes.
const maxNamedGateways = 3

// CheckSubstitutes returns an error if a live gateway would enforce a substitute that an operator has to accept. The
// caller holds mu.
func (c *Service) CheckSubstitutes(s *state.State, cor *correction.Correction) error {
	return askToAccept(c.describeOlderGateways(cor), c.describeRefusingEndpoints(s, cor), cor)
}

// CheckOlderGateways is CheckSubstitutes for only the gateways that run an older release. The caller must not
// hold mu.
func (c *Service) CheckOlderGateways(cor *correction.Correction) error {
	return core.Read(c.Core, func(*state.State) error { return askToAccept(c.describeOlderGateways(cor), nil, cor) })
}

func (c *Service) describeOlderGateways(cor *correction.Correction) []string {
	priced := *cor
	if cor.SubstituteTokens == 0 { // It has not been drafted yet.
		c.SetSpendSubstitute(&priced)
	}
	if !slices.ContainsFunc(c.registry.Live(), func(p *registry.Point) bool { return priced.NeedsConsent(p.Features) }) {
		return nil
	}
	return slicesx.Map(c.StandInWarnings(&priced), func(w api.Warning) string { return w.Detail })
}

func (c *Service) describeRefusingEndpoints(s *state.State, cor *correction.Correction) (sentences []string) {
	if cor.Kind == correction.Stop {
		return nil
	}
	now := c.Cfg.Now()
	for _, p := range c.registry.Ordered() {
		gateway := c.Abilities(s, p)
		refusal := words.Join(" ", gateway.FindGap(cor).Refusal, gateway.DescribeRefusedChecks(cor))
		if refusal != "" && now.Before(p.Lease) {
			sentences = append(sentences, "With this correction, "+refusal)
		}
	}
	if more := len(sentences) - maxNamedGateways; more > 0 {
		sentences = append(sentences[:maxNamedGateways], "The same happens on "+words.Plural(int64(more), "more gateway")+".")
	}
	return sentences
}

// askToAccept returns the problem for these sentences about older gateways and endpoints, or nil if there are none.
func askToAccept(older, endpoints []string, cor *correction.Correction) error {
	if len(older)+len(endpoints) == 0 {
		return nil
	}
	p := api.NewProblem(SubstituteCode, strings.Join(slices.Concat(older, endpoints), " "))
	switch {
	case len(older) == 0:
		p.Hint = "Narrow the correction's scope, or choose another action."
	case cor.IsSpendLimit():
		p.Hint = "Upgrade at least one gateway first, and set the models' prices in its configuration."
	default:
		p.Hint = "Upgrade these gateways first."
	}
	p.Hint += " To accept the substitute, create the correction with --yes (accept_older in the API)."
	return p
}

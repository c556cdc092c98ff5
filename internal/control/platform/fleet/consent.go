package fleet

import (
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/state"
	"andon/internal/lib/words"
)

// Envoy, LiteLLM and hooks refuse the requests that a correction only means to change or to limit. Such a substitute
// can be an outage, so an operator has to accept it first. Nobody is asked about a stop.

// SubstituteCode is the code of the problem that asks for this. It keeps its name because the manual shows it.
const SubstituteCode = "older_gateways"

// maxNamedGateways limits the gateways whose endpoints the problem describes.
const maxNamedGateways = 3

// CheckSubstitutes returns an error if a live gateway would enforce a substitute that an operator has to accept. The
// caller holds mu.
func (c *Service) CheckSubstitutes(s *state.State, cor *correction.Correction) error {
	sentences := c.describeRefusingEndpoints(s, cor)
	if len(sentences) == 0 {
		return nil
	}
	p := api.NewProblem(SubstituteCode, strings.Join(sentences, " "))
	p.Hint = "Narrow the correction's scope, or choose another action. To accept the substitute, create the correction with --yes (accept_older in the API)."
	return p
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

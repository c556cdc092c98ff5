package preview

import (
	"context"
	"net/http"

	"andon/api"
	"andon/control/core"
	"andon/propose"
)

func (c *Service) getThreats(cl *core.Call) error {
	return cl.Reply(http.StatusOK, api.ThreatList{Threats: propose.Threats()})
}

// postProposals proposes corrections without applying them. Each is checked like a new
// correction.
func (c *Service) postProposals(cl *core.Call, ask api.ProposalRequest) error {
	ctx, cancel := context.WithTimeout(cl.R.Context(), 2*Time) // for all previews together
	defer cancel()
	now := c.Cfg.Now().UTC().Round(0)
	ladder, err := propose.Proposals(ask.Case, now)
	if err != nil {
		return err
	}
	list := api.ProposalList{Proposals: []api.Proposal{}}
	for _, t := range propose.Threats() {
		if t.Name == ask.Threat {
			list.Threat = t
		}
	}
	for _, p := range ladder {
		v := api.Proposal{Proposal: p}
		checked, err := c.Check(p.Correction, now)
		if err != nil {
			return err
		}
		if ask.Preview == nil || *ask.Preview {
			seen, err := c.Preview(ctx, &checked)
			if err != nil {
				return err
			}
			v.Preview = &seen
		}
		list.Proposals = append(list.Proposals, v)
	}
	return cl.Reply(http.StatusOK, list)
}

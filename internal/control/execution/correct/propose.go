package correct

import (
	"net/http"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/domain/execution/propose"
)

func (c *Service) getThreats(cl *core.Call) error {
	return cl.Reply(http.StatusOK, api.ThreatList{Threats: propose.Threats()})
}

// postProposals proposes corrections without applying them. Each is checked like a new
// correction.
func (c *Service) postProposals(cl *core.Call, ask api.ProposalRequest) error {
	now := c.Cfg.Now().UTC().Round(0)
	proposed, err := propose.Proposals(ask.Case, now, c.fleet.OrgsOfKeys(ask.Scope.Keys)...)
	if err != nil {
		return err
	}
	list := api.ProposalList{Proposals: []api.Proposal{}}
	for _, t := range propose.Threats() {
		if t.Name == ask.Threat {
			list.Threat = t
		}
	}
	checked := make([]correction.Correction, len(proposed))
	for i, p := range proposed {
		if checked[i], err = c.Check(p.Correction); err != nil {
			return err
		}
		list.Proposals = append(list.Proposals, api.Proposal{Proposal: p})
	}
	if ask.Preview == nil || *ask.Preview {
		previews, err := c.preview.Several(cl.R.Context(), checked, ask.Brief)
		if err != nil {
			return err
		}
		for i := range previews {
			opts := PrepareOptions{Checked: true, Measured: &previews[i], Warnings: true}
			p, err := c.Prepare(cl.R.Context(), cl.Op, checked[i], opts)
			if err != nil {
				return err
			}
			list.Proposals[i].Preview = p.Impact
		}
	}
	return cl.Reply(http.StatusOK, list)
}

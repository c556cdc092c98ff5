package correct

import (
	"strconv"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/domain/execution/propose"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

func (c *Service) proposalRoutes() []core.Route {
	return []core.Route{
		core.HandleBody(ops.ProposeCorrections, c.proposeCorrections),
		core.Handle(ops.ListThreats, c.listThreats),
	}
}

func (c *Service) listThreats(cl *core.Call) (api.ThreatList, error) {
	threats := slicesx.Map(c.knownThreats(), func(t knownThreat) propose.Threat { return t.Threat })
	return api.ThreatList{Threats: threats}, nil
}

// proposeCorrections proposes corrections without applying them. Each is checked like a new
// correction.
func (c *Service) proposeCorrections(cl *core.Call, ask api.ProposalRequest) (api.ProposalList, error) {
	now := c.Cfg.Now().UTC().Round(0)
	known := c.knownThreats()
	threat := slicesx.Find(known, func(t knownThreat) bool { return t.Name == ask.Threat })
	if threat.Name == "" {
		return api.ProposalList{}, &correction.FieldError{
			Field:   "threat",
			Value:   ask.Threat,
			Detail:  strconv.Quote(api.Short(ask.Threat)) + " is not a threat that Andon can suggest corrections for.",
			Allowed: slicesx.Map(known, func(t knownThreat) string { return t.Name }),
		}
	}
	ask.Threat = threat.class
	proposed, err := propose.Proposals(ask.Case, now, c.fleet.OrgsOfKeys(ask.Scope.Keys)...)
	if err != nil {
		return api.ProposalList{}, err
	}
	list := api.ProposalList{Threat: threat.Threat, Playbooks: threat.playbooks, Proposals: []api.Proposal{}}
	checked := make([]correction.Correction, len(proposed))
	for i, p := range proposed {
		checked[i], err = c.Check(p.Correction)
		if err != nil {
			return api.ProposalList{}, err
		}
		list.Proposals = append(list.Proposals, api.Proposal{Proposal: p})
	}
	if ask.Preview == nil || *ask.Preview {
		previews, err := c.preview.Several(cl.R.Context(), checked, ask.Brief)
		if err != nil {
			return api.ProposalList{}, err
		}
		for i := range previews {
			opts := PrepareOptions{Checked: true, Measured: &previews[i], Warnings: true}
			p, err := c.Prepare(cl.R.Context(), cl.Op, checked[i], opts)
			if err != nil {
				return api.ProposalList{}, err
			}
			list.Proposals[i].Preview = p.Impact
		}
	}
	return list, nil
}

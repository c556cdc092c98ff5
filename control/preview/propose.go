package preview

import (
	"cmp"
	"context"
	"net/http"
	"sync"

	"andon/api"
	"andon/control/core"
	"andon/correction"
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
	proposed, err := propose.Proposals(ask.Case, now)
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
		if checked[i], err = c.Check(p.Correction, now); err != nil {
			return err
		}
		list.Proposals = append(list.Proposals, api.Proposal{Proposal: p})
	}
	if ask.Preview == nil || *ask.Preview {
		failed := make([]error, len(checked))
		var previews sync.WaitGroup
		for i := range checked { // all at once, so that a gateway that does not answer is waited for once
			previews.Go(func() {
				var seen api.Preview
				var err error
				panicked := c.Guard.Do("preview of a proposal", func() { seen, err = c.Preview(ctx, &checked[i]) })
				list.Proposals[i].Preview, failed[i] = &seen, cmp.Or(panicked, err)
			})
		}
		previews.Wait()
		if err := cmp.Or(failed...); err != nil {
			return err
		}
	}
	return cl.Reply(http.StatusOK, list)
}

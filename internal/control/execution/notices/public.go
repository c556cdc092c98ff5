package notices

import (
	"context"
	"slices"

	"andon/internal/control/core"
	"andon/internal/control/records/publication"
	"andon/internal/control/state"
	"andon/internal/domain/execution/notice"
)

// checkPublic runs the disclosure check on a notice for the status page. Other notices can only get warnings.
func (c *Service) checkPublic(n *notice.Written) publication.Result {
	if !n.Public {
		return publication.Result{Warnings: c.warnOfInternalModels(n)}
	}
	return core.Read(c.Core, func(s *state.State) publication.Result {
		return publication.Check(s, rootOf(s, n.Thread), n.Subject+"\n"+n.Text, n.Orgs)
	})
}

// warnOfInternalModels warns if an operator's own words tell outsiders about a model that they do not use.
func (c *Service) warnOfInternalModels(n *notice.Written) (warnings []string) {
	if n.Audience == notice.Staff {
		return nil
	}
	c.View(func(s *state.State) {
		for _, name := range publication.FindInternalModels(s, n.Subject+"\n"+n.Text) {
			if !slices.ContainsFunc(n.Models, s.Plan.Current.Model(name).Called) {
				warnings = append(warnings, "The notice names the model "+name+", which the plan offers only on internal surfaces.")
			}
		}
	})
	return warnings
}

// checkPublicDraft runs the disclosure check on a stored draft before it is released, and returns the warnings.
func (c *Service) checkPublicDraft(ctx context.Context, n *notice.Notice) (warnings []string, err error) {
	if !n.Public || !n.Waits() {
		return nil, nil
	}
	written, _, err := c.withWords(ctx, n)
	if err != nil {
		return nil, err
	}
	result := c.checkPublic(written)
	return result.Warnings, result.Refuse("text", "Notice "+n.ID, "Withdraw the draft, and write a notice without those details.")
}

package operators

import (
	"context"
	"slices"

	"andon/api"
	"andon/authority"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/domain/people"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

type slackAccountKey struct{}

type slackAccount struct{ workspace, user string }

// clickScopes are all that a click may do. A program with someone's browser login can press Slack's buttons, so none
// of them lifts or approves anything.
var clickScopes = people.Scopes{
	ops.GetTriageCase.Spec.Permission.Name,
	ops.AssessCase.Spec.Permission.Name,
	ops.CreateCorrection.Spec.Permission.Name,
}

// WithSlackClick returns a context whose requests to the API act as the operator who has linked a Slack account. A
// request from the network cannot have such a context.
func WithSlackClick(ctx context.Context, workspace, user string) context.Context {
	return context.WithValue(ctx, slackAccountKey{}, slackAccount{workspace: workspace, user: user})
}

// IsSlackClick reports whether a context comes from WithSlackClick.
func IsSlackClick(ctx context.Context) bool { return ctx.Value(slackAccountKey{}) != nil }

func (c *Service) authenticateClick(ctx context.Context) (*state.Operator, error) {
	op := core.Read(c.Core, func(s *state.State) *state.Operator { return c.resolveClick(ctx, s) })
	if op != nil {
		return op, nil
	}
	account := ctx.Value(slackAccountKey{}).(slackAccount)
	problem := api.NewProblem("unauthenticated", "Your Slack account is not linked to an operator of Andon, or its link has ended.")
	problem.Hint = "Link it in the console's settings, or run: " + words.ListAlerts.With("link", account.user).Command()
	return nil, problem
}

// resolveClick returns the operator behind a click, limited like an API token, or nil if there is none.
func (c *Service) resolveClick(ctx context.Context, s *state.State) *state.Operator {
	account := ctx.Value(slackAccountKey{}).(slackAccount)
	link, found := s.FindSlackLink(account.user, c.LatestNow())
	op := s.Operators[link.Operator]
	if !found || !slices.Contains(link.Workspaces, account.workspace) || !op.Active() {
		return nil
	}
	return c.applyCredential(op, &state.Credential{
		ID:     account.user,
		Name:   "Slack",
		Kind:   entry.KindAPI,
		Owner:  op.ID,
		By:     op.ID,
		Roles:  authority.All,
		Scopes: clickScopes,
	})
}

package correct

import (
	"context"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/limits"
	"andon/internal/control/state"
)

// findNamesakes returns the findings about the users and sessions of a correction that several organizations have.
// users are those of its scope as the operator has typed them. The caller must not hold mu.
func (c *Service) findNamesakes(ctx context.Context, cor correction.Correction, users []string) (findings []api.Warning) {
	namesOrg := cor.Scope.Has(correction.DimOrgs|correction.DimKeys) || strings.Contains(cor.Scope.When, "org")
	if namesOrg || cor.Mode == correction.Shadow || cor.Action() == correction.ActionAllowOnly {
		return nil
	}
	if len(users) > 0 {
		findings = c.FindSharedUsers(ctx, "scope.users", users)
	}
	return slices.Concat(findings, c.FindSharedSessions(cor))
}

// findMistakes returns the reasons why a request would not do what it says. An invalid correction has none, because
// it gets an error anyway. The caller must not hold mu.
func (c *Service) findMistakes(ctx context.Context, request *correctionRequest) []api.Warning {
	checked, err := c.preview.Check(request.correction, c.Cfg.Now().UTC())
	if err != nil {
		return nil
	}
	typed := request.correction
	typed.Scope.Users = request.typedUsers
	mistakes := c.preview.FindMistakes(&typed, &checked, request.insteadOf != "")
	mistakes = append(mistakes, limits.FindExhausted(&checked, c.findOpening(ctx, checked, request.insteadOf), c.EarliestNow())...)
	return append(mistakes, c.findNamesakes(ctx, request.correction, request.typedUsers)...)
}

// requireConsent returns the mistakes of a request, or an error if it does not accept them. A retry of a request that
// has succeeded needs no new consent.
func (c *Service) requireConsent(cl *core.Call, request *correctionRequest, idem *entry.Idempotency) ([]api.Warning, error) {
	isRetry := idem != nil && core.Read(c.Core, func(s *state.State) bool { return s.FindAnswer(cl.Op.ID, idem.Key) != nil })
	if isRetry {
		return nil, nil
	}
	mistakes := c.findMistakes(cl.R.Context(), request)
	return mistakes, api.RequireConsent(mistakes, request.accepted)
}

// findOpening returns what a new budget starts from, or nil. A replacement continues the count of its predecessor
// instead. The caller must not hold mu.
func (c *Service) findOpening(ctx context.Context, cor correction.Correction, insteadOf string) *correction.Opening {
	if !cor.IsBudget() || insteadOf != "" {
		return nil
	}
	if _, err := c.registry.NameModels(&cor); err != nil { // Applying the correction reports this.
		return nil
	}
	return c.limits.FindOpening(ctx, &cor)
}

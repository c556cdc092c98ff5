package correct

import (
	"context"
	"slices"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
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

// requireConsent returns an error if a request reaches namesakes without accepting that. A retry of a request that
// has succeeded needs no new consent.
func (c *Service) requireConsent(cl *core.Call, request *correctionRequest, idem *entry.Idempotency) error {
	isRetry := idem != nil && core.Read(c.Core, func(s *state.State) bool { return s.FindAnswer(cl.Op.ID, idem.Key) != nil })
	if isRetry {
		return nil
	}
	return api.RequireConsent(c.findNamesakes(cl.R.Context(), request.correction, request.typedUsers), request.accepted)
}

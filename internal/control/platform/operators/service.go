// Package operators manages the users of the API: accounts, roles, tokens, sessions, and
// log-in by password or OpenID Connect. A revoked token or role no longer counts, even for
// commands that are already waiting.
package operators

import (
	"andon/internal/control/core"
	"andon/internal/ops"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	Logins *Logins
	links  links
}

// New returns the service.
func New(c *core.Core) *Service {
	return &Service{Core: c}
}

// Module returns the package's routes, actions and clock.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Unconverted(ops.CreateOperator, c.postOperator),
			core.HandleRaw(ops.ListOperators.Spec, c.getOperators),
			core.HandleRaw(ops.RemoveOperator.Spec, c.deleteOperator),
			core.HandleRaw(ops.ChangeRoles.Spec, c.postRoles),
			core.HandleRaw(ops.RemovePassword.Spec, c.deletePassword),
			core.HandleRaw(ops.EnrollOperator.Spec, c.postEnrol),
			core.HandleRaw(ops.GetCurrentOperator.Spec, c.getWhoami),
			core.HandleRaw(ops.SetPassword.Spec, c.putPassword),
			core.HandleRaw(ops.StepUp.Spec, c.postStepUp),
			core.HandleRaw(ops.CreateToken.Spec, c.postToken),
			core.HandleRaw(ops.ListTokens.Spec, c.getTokens),
			core.HandleRaw(ops.RevokeToken.Spec, c.deleteToken),
			core.HandleRaw(ops.LogIn.Spec, c.postSession),
			core.HandleRaw(ops.CreateLoginLink.Spec, func(cl *core.Call) error { return c.postLink(cl) }),
			core.HandleRaw(ops.LogOut.Spec, c.deleteOwnSession),
			core.HandleRaw(ops.ListSessions.Spec, c.getSessions),
			core.HandleRaw(ops.RevokeSession.Spec, c.deleteSession),
			core.HandleRaw(ops.GetIssuer.Spec, c.getOIDC),
			core.HandleRaw(ops.BeginLogIn.Spec, c.withLoginPage(c.getOIDCLogin)),
			core.HandleRaw(ops.EndLogIn.Spec, c.withLoginPage(c.getOIDCCallback)),
			core.HandleRaw(ops.BeginDevice.Spec, c.postDevice),
			core.HandleRaw(ops.EndDevice.Spec, c.postDeviceToken),
		},
		Actions: map[string]core.Action{"roles": core.TypedAction(c.doRoles)},
		Clock:   c.peopleClock,
	}
}

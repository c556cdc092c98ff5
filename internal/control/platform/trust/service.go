// Package trust manages how gateways and the control plane authenticate each other: join
// tokens, certificates and their authorities, and the keys that sign orders, with their
// rotation.
package trust

import (
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/operators"
	"andon/internal/lib/bus"
	"andon/internal/ops"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet     *fleet.Service
	operators *operators.Service
	signers   signers
	unknown   map[string]bool // gateways that listUnknown has listed; guarded by mu
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, operators *operators.Service) *Service {
	return &Service{Core: c, fleet: fleet, operators: operators, unknown: map[string]bool{}}
}

// Module returns the package's routes, actions, clock, message handlers and jobs.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.HandleRaw(ops.ListSigningKeys.Spec, c.getSigningKeys),
			core.Unconverted(ops.RotateSigningKey, c.postRotate),
			core.Unconverted(ops.RevokeSigningKey, c.postRevokeSigner),
			core.HandleRaw(ops.ShowCA.Spec, c.getCA),
			core.HandleRaw(ops.RotateCA.Spec, c.postRotateCA),
			core.HandleRaw(ops.WithdrawCA.Spec, c.postWithdrawCA),
			core.HandleRaw(ops.ListJoinAuthorities.Spec, c.postAuthorities),
			core.HandleRaw(ops.GetLedger.Spec, c.getLedger),
			core.HandleRaw(ops.CreateJoinToken.Spec, c.postJoinToken),
			core.HandleRaw(ops.ListJoinTokens.Spec, c.getJoinTokens),
			core.HandleRaw(ops.RevokeJoinToken.Spec, c.deleteJoinToken),
			core.HandleRaw(ops.ListCredentials.Spec, c.getCredentials),
			core.Unconverted(ops.RevokeCredential, c.postRevoke),
			core.HandleRaw(ops.JoinGateway.Spec, c.postJoin),
			core.HandleRaw(ops.ProveJoinPin.Spec, c.postPin),
			core.HandleRaw(ops.LeaveFleet.Spec, c.postLeave),
			core.HandleRaw(ops.RenewCredential.Spec, c.postRenew),
		},
		Actions: map[string]core.Action{
			"rekey":        core.TypedAction(c.doRekey),
			doesAnnounceCA: core.TypedAction(c.doAnnounceCA),
			doesWithdrawCA: core.TypedAction(c.doWithdrawCA),
		},
		Clock: c.caClock,
		Bus: map[string]func(bus.Msg){
			order.SubjectSuccessions: c.onSuccessions,
		},
		Jobs: []core.Job{{Name: "signing keys", Run: c.keepSigning}},
	}
}

// Package callers manages what is known about callers of the models: their keys and
// applications, linked accounts, dependent systems, terms and background jobs.
package callers

import (
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/lib/bus"
	"andon/internal/ops"
	"andon/order"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	preview *preview.Service
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, preview *preview.Service) *Service {
	return &Service{Core: c, fleet: fleet, preview: preview}
}

// Module returns the package's routes, actions and message handlers.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Unconverted(ops.UnlinkCorrection, c.postUnlink),
			core.Unconverted(ops.AcknowledgeCorrection, c.postAcknowledge),
			core.HandleRaw(ops.ListAcknowledgements.Spec, c.getAcknowledgements),
			core.Unconverted(ops.CreateKey, c.postKey),
			core.HandleRaw(ops.ListKeys.Spec, c.getKeys),
			core.HandleRaw(ops.GetKey.Spec, c.getKey),
			core.HandleRaw(ops.RevokeKey.Spec, c.deleteKey),
			core.HandleRaw(ops.ListApps.Spec, c.getApps),
			core.Unconverted(ops.RegisterApp, c.putApp),
			core.HandleRaw(ops.RemoveApp.Spec, c.deleteApp),
			core.HandleRaw(ops.ListWorks.Spec, c.getWorks),
			core.HandleRaw(ops.ListDependants.Spec, c.getDependants),
			core.HandleRaw(ops.GetCorrectionPolicy.Spec, c.getPolicy),
		},
		Actions: map[string]core.Action{
			"unlink":      core.TypedAction(c.doUnlink),
			"acknowledge": core.TypedAction(c.doAcknowledge),
			"app":         core.TypedAction(c.doApp),
		},
		Bus: map[string]func(bus.Msg){
			order.SubjectWorkChanged: c.onWorks,
			order.SubjectLinked:      c.onLinked,
			order.SubjectAcknowledge: c.onAcknowledge,
		},
	}
}

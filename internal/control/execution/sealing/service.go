// Package sealing serves the API for the custody cases of package custody. Opening a case
// stops the model in the same transaction.
package sealing

import (
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/trust"
	"andon/internal/domain/execution/custody"
	"andon/internal/ops"
)

// Service is this package's part of a control plane.
type Service struct {
	*core.Core
	fleet   *fleet.Service
	preview *preview.Service
	trust   *trust.Service
}

// New returns the service.
func New(c *core.Core, fleet *fleet.Service, preview *preview.Service, trust *trust.Service) *Service {
	return &Service{Core: c, fleet: fleet, preview: preview, trust: trust}
}

// Module returns the package's routes, actions and clock.
func (c *Service) Module() core.Module {
	return core.Module{
		Routes: []core.Route{
			core.Unconverted(ops.OpenCustody, c.postCase),
			core.HandleRaw(ops.ListCustody.Spec, c.getCases),
			core.HandleRaw(ops.GetCustody.Spec, c.getCase),
			core.Unconverted(ops.AddCopy, custodyPost[custody.CopyStep](c, custody.TypeListed)),
			core.Unconverted(ops.DeclareInventory, custodyPost[custody.InventoryStep](c, custody.TypeDeclared)),
			core.Unconverted(ops.OfferTransfer, custodyPost[custody.TransferStep](c, custody.TypeOffered)),
			core.Unconverted(ops.AcceptTransfer, custodyPost[custody.AcceptStep](c, custody.TypeTaken)),
			core.Unconverted(ops.WithdrawCredential, custodyPost[custody.CredentialStep](c, custody.TypeCredential)),
			core.Unconverted(ops.ProposeCustody, custodyPost[custody.ProposeStep](c, custody.TypeProposed)),
			core.Unconverted(ops.ApproveCustody, custodyPost[custody.ApproveStep](c, custody.TypeApproved)),
			core.Unconverted(ops.WithdrawCustody, custodyPost[custody.WithdrawStep](c, custody.TypeWithdrawn)),
			core.Unconverted(ops.SealCustody, custodyPost[custody.SealStep](c, custody.TypeSealed)),
			core.Unconverted(ops.UnsealCustody, custodyPost[custody.UnsealStep](c, custody.TypeUnsealed)),
			core.Unconverted(ops.CheckLegalHold, custodyPost[custody.LegalHoldStep](c, custody.TypeLegalHold)),
			core.Unconverted(ops.DestroyCopy, custodyPost[custody.DestroyStep](c, custody.TypeDestroying)),
			core.Unconverted(ops.MarkOutOfControl, custodyPost[custody.OutStep](c, custody.TypeOut)),
			core.Unconverted(ops.WitnessDestruction, custodyPost[custody.WitnessStep](c, custody.TypeWitnessed)),
			core.Unconverted(ops.CloseDestruction, custodyPost[custody.FinishStep](c, custody.TypeDestroyed)),
			core.HandleRaw(ops.GetCertificate.Spec, c.getCertificate),
			core.Unconverted(ops.RecordLeak, c.postLeak),
			core.HandleRaw(ops.ListLeaks.Spec, c.getLeaks),
			core.Unconverted(ops.WithdrawLeak, c.postLeakWithdrawal),
		},
		Actions: map[string]core.Action{"withdraw": core.TypedAction(c.doWithdraw)},
		Clock:   c.custodyClock,
	}
}

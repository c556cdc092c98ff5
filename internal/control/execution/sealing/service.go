// Package sealing serves the API for the custody cases of package custody. Opening a case
// stops the model in the same transaction.
package sealing

import (
	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/execution/preview"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/trust"
	"andon/internal/domain/execution/custody"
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
			core.PostBody("/api/v1/custody", "custody.open", c.postCase).
				Doc("openCustody", "Open a custody record to seal or destroy a model's weights. This stops the model immediately").Gives(201, custody.CaseView{}, "The custody record"),
			core.Get("/api/v1/custody", "custody.read", c.getCases).
				Doc("listCustody", "List the custody records for sealing or destroying weights, oldest first").Gives(200, custody.CaseList{}),
			core.Get("/api/v1/custody/{id}", "custody.read", c.getCase).
				Doc("getCustody", "Get a custody record and what its next step needs").In("id", "ID of the custody record").Gives(200, custody.CaseView{}, "The custody record"),
			core.PostBody("/api/v1/custody/{id}/copies", custody.TypeListed, custodyPost[custody.CopyStep](c, custody.TypeListed)).
				Doc("listCopy", "Add a copy of the model to the inventory").In("id", "ID of the custody record").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/inventory", custody.TypeDeclared, custodyPost[custody.InventoryStep](c, custody.TypeDeclared)).
				Doc("declareInventory", "Declare that the inventory lists every copy of the model").In("id", "ID of the custody record").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/transfers", custody.TypeOffered, custodyPost[custody.TransferStep](c, custody.TypeOffered)).
				Doc("offerTransfer", "Hand a copy of the model to another operator for safekeeping").In("id", "ID of the custody record").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/transfers/{transfer}/accept", custody.TypeTaken, custodyPost[custody.AcceptStep](c, custody.TypeTaken)).
				Doc("acceptTransfer", "Confirm that you received a copy of the model").In("id", "ID of the custody record").In("transfer", "ID of the transfer").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/credentials", custody.TypeCredential, custodyPost[custody.CredentialStep](c, custody.TypeCredential)).
				Doc("withdrawCredential", "Record a credential for the model, or that it was revoked").In("id", "ID of the custody record").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/propose", custody.TypeProposed, custodyPost[custody.ProposeStep](c, custody.TypeProposed)).
				Doc("proposeCustody", "Propose to seal, unseal or destroy the weights. This replaces any earlier proposal").In("id", "ID of the custody record").
				Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/approve", custody.TypeApproved, custodyPost[custody.ApproveStep](c, custody.TypeApproved)).
				Doc("approveCustody", "Approve the proposal to seal, unseal or destroy the weights").In("id", "ID of the custody record").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/withdraw", custody.TypeWithdrawn, custodyPost[custody.WithdrawStep](c, custody.TypeWithdrawn)).
				Doc("withdrawCustody", "Withdraw the proposal. If the weights are not sealed yet, this closes the custody record and lifts its stop").In("id", "ID of the custody record").
				Gives(200, custody.CaseView{}).MayWait(),
			core.PostBody("/api/v1/custody/{id}/seal", custody.TypeSealed, custodyPost[custody.SealStep](c, custody.TypeSealed)).
				Doc("sealCustody", "Record that every copy of the model is locked away (sealed, L5)").In("id", "ID of the custody record").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/unseal", custody.TypeUnsealed, custodyPost[custody.UnsealStep](c, custody.TypeUnsealed)).
				Doc("unsealCustody", "Return a sealed model to service").In("id", "ID of the custody record").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/legal-hold", custody.TypeLegalHold, custodyPost[custody.LegalHoldStep](c, custody.TypeLegalHold)).
				Doc("checkLegalHold", "Record whether there is a legal hold on the model").In("id", "ID of the custody record").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/copies/{copy}/destroy", custody.TypeDestroying, custodyPost[custody.DestroyStep](c, custody.TypeDestroying)).
				Doc("destroyCopy", "Record that a copy of the model was destroyed").In("id", "ID of the custody record").In("copy", "ID of the model copy").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/copies/{copy}/out-of-control", custody.TypeOut, custodyPost[custody.OutStep](c, custody.TypeOut)).
				Doc("markOutOfControl", "Record that a copy of the model was published, leaked or not returned").In("id", "ID of the custody record").
				In("copy", "ID of the model copy").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/copies/{copy}/witness", custody.TypeWitnessed, custodyPost[custody.WitnessStep](c, custody.TypeWitnessed)).
				Doc("witnessDestruction", "Confirm that you saw another operator destroy a copy of the model").In("id", "ID of the custody record").In("copy", "ID of the model copy").
				Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/destroyed", custody.TypeDestroyed, custodyPost[custody.FinishStep](c, custody.TypeDestroyed)).
				Doc("closeDestruction", "Close the custody record after every copy is destroyed (L6)").In("id", "ID of the custody record").Gives(200, custody.CaseView{}),
			core.Get("/api/v1/custody/{id}/certificate", "custody.read", c.getCertificate).
				Doc("getCertificate", "Get a signed certificate about a sealed or destroyed model, for readers without access to Andon").In("id", "ID of the custody record").
				Gives(200, api.SignedCertificate{}, "The certificate"),
			core.PostBody("/api/v1/leaks", custody.TypeLeakRecorded, c.postLeak).
				Doc("recordLeak", "Record a leaked copy of a model, which Andon cannot restrict. This does not stop the model").Gives(201, custody.Leak{}),
			core.Get("/api/v1/leaks", "custody.read", c.getLeaks).
				Doc("listLeaks", "List the model copies that are outside your control, oldest first").Gives(200, custody.LeakList{}),
			core.PostBody("/api/v1/leaks/{id}/withdraw", custody.TypeLeakWithdrawn, c.postLeakWithdrawal).
				Doc("withdrawLeak", "Withdraw a leak record that was wrong or no longer applies").In("id", "ID of the leak record").Gives(200, custody.Leak{}),
		},
		Actions: map[string]core.Action{"withdraw": core.TypedAction(c.doWithdraw)},
		Clock:   c.custodyClock,
	}
}

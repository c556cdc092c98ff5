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
				Doc("openCustody", "Open a custody case to take a model out of use permanently. The model is stopped at once").Gives(201, custody.CaseView{}, "The case"),
			core.Get("/api/v1/custody", "custody.read", c.getCases).
				Doc("listCustody", "List custody cases, oldest first").Gives(200, custody.CaseList{}),
			core.Get("/api/v1/custody/{id}", "custody.read", c.getCase).
				Doc("getCustody", "Get a custody case, with what is missing for its next step").In("id", "of the case").Gives(200, custody.CaseView{}, "The case"),
			core.PostBody("/api/v1/custody/{id}/copies", custody.TypeListed, custodyPost[custody.CopyStep](c, custody.TypeListed)).
				Doc("listCopy", "Add a copy of the model to the inventory").In("id", "of the case").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/inventory", custody.TypeDeclared, custodyPost[custody.InventoryStep](c, custody.TypeDeclared)).
				Doc("declareInventory", "Declare that the inventory has every copy").In("id", "of the case").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/transfers", custody.TypeOffered, custodyPost[custody.TransferStep](c, custody.TypeOffered)).
				Doc("offerTransfer", "Hand a sealed copy over to another operator").In("id", "of the case").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/transfers/{transfer}/accept", custody.TypeTaken, custodyPost[custody.AcceptStep](c, custody.TypeTaken)).
				Doc("acceptTransfer", "Accept a copy").In("id", "of the case").In("transfer", "of the transfer").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/credentials", custody.TypeCredential, custodyPost[custody.CredentialStep](c, custody.TypeCredential)).
				Doc("withdrawCredential", "Add a credential, or record that it was withdrawn").In("id", "of the case").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/propose", custody.TypeProposed, custodyPost[custody.ProposeStep](c, custody.TypeProposed)).
				Doc("proposeCustody", "Propose a step that needs a quorum. This replaces an earlier proposal").In("id", "of the case").
				Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/approve", custody.TypeApproved, custodyPost[custody.ApproveStep](c, custody.TypeApproved)).
				Doc("approveCustody", "Approve the proposed step").In("id", "of the case").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/withdraw", custody.TypeWithdrawn, custodyPost[custody.WithdrawStep](c, custody.TypeWithdrawn)).
				Doc("withdrawCustody", "Withdraw the proposed step. This closes an open case and lifts its stop").In("id", "of the case").
				Gives(200, custody.CaseView{}).MayWait(),
			core.PostBody("/api/v1/custody/{id}/seal", custody.TypeSealed, custodyPost[custody.SealStep](c, custody.TypeSealed)).
				Doc("sealCustody", "Seal the model (L5)").In("id", "of the case").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/unseal", custody.TypeUnsealed, custodyPost[custody.UnsealStep](c, custody.TypeUnsealed)).
				Doc("unsealCustody", "Unseal a model").In("id", "of the case").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/legal-hold", custody.TypeLegalHold, custodyPost[custody.LegalHoldStep](c, custody.TypeLegalHold)).
				Doc("checkLegalHold", "Record whether there is a legal hold on the model").In("id", "of the case").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/copies/{copy}/destroy", custody.TypeDestroying, custodyPost[custody.DestroyStep](c, custody.TypeDestroying)).
				Doc("destroyCopy", "Record that a copy was destroyed").In("id", "of the case").In("copy", "of the copy").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/copies/{copy}/out-of-control", custody.TypeOut, custodyPost[custody.OutStep](c, custody.TypeOut)).
				Doc("markOutOfControl", "Record that a copy is out of control: published, leaked, or with a holder who does not answer").In("id", "of the case").
				In("copy", "of the copy").Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/copies/{copy}/witness", custody.TypeWitnessed, custodyPost[custody.WitnessStep](c, custody.TypeWitnessed)).
				Doc("witnessDestruction", "Confirm a destruction as a witness").In("id", "of the case").In("copy", "of the copy").
				Gives(200, custody.CaseView{}),
			core.PostBody("/api/v1/custody/{id}/destroyed", custody.TypeDestroyed, custodyPost[custody.FinishStep](c, custody.TypeDestroyed)).
				Doc("closeDestruction", "Close the case: the model is destroyed (L6)").In("id", "of the case").Gives(200, custody.CaseView{}),
			core.Get("/api/v1/custody/{id}/certificate", "custody.read", c.getCertificate).
				Doc("getCertificate", "Get a signed certificate about a sealed or destroyed model, for readers without access to Andon").In("id", "of the case").
				Gives(200, api.SignedCertificate{}, "The certificate"),
			core.PostBody("/api/v1/leaks", custody.TypeLeakRecorded, c.postLeak).
				Doc("recordLeak", "Record a copy of a model that is out of control, which Andon cannot correct. This does not stop the model").Gives(201, custody.Leak{}),
			core.Get("/api/v1/leaks", "custody.read", c.getLeaks).
				Doc("listLeaks", "List the copies that were recorded as out of control, oldest first").Gives(200, custody.LeakList{}),
			core.PostBody("/api/v1/leaks/{id}/withdraw", custody.TypeLeakWithdrawn, c.postLeakWithdrawal).
				Doc("withdrawLeak", "Withdraw the record of a leak, because it was wrong or the copy is back").In("id", "of the leak").Gives(200, custody.Leak{}),
		},
		Actions: map[string]core.Action{"withdraw": core.TypedAction(c.doWithdraw)},
		Clock:   c.custodyClock,
	}
}

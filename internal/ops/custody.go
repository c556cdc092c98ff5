package ops

import (
	"net/http"

	"andon/api"
	"andon/internal/domain/execution/custody"
)

// Custody records and leaks of weights.

var mayReadCustody = allow("custody.read", Readers)

var (
	custodyID = inPath("id", "ID of the custody record")
	copyID    = inPath("copy", "ID of the model copy")
)

var OpenCustody = declare[custody.CaseSpec, custody.CaseView](Spec{
	Route:       "POST /custody",
	ID:          "openCustody",
	Summary:     "Open a custody record to seal or destroy a model's weights. This stops the model immediately",
	Permission:  allow("custody.open", Actors),
	AcceptsWait: true,
	Status:      http.StatusCreated,
	Returns:     "The custody record",
})

var ListCustody = declare[None, custody.CaseList](Spec{
	Route:      "GET /custody",
	ID:         "listCustody",
	Summary:    "List the custody records for sealing or destroying weights, oldest first",
	Permission: mayReadCustody,
})

var GetCustody = declare[None, custody.CaseView](Spec{
	Route:      "GET /custody/{id}",
	ID:         "getCustody",
	Summary:    "Get a custody record and what its next step needs",
	Permission: mayReadCustody,
	Params:     []Param{custodyID},
	Returns:    "The custody record",
})

var AddCopy = declare[custody.CopyStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/copies",
	ID:          "listCopy",
	Summary:     "Add a copy of the model to the inventory",
	Permission:  allow(custody.TypeListed, Actors),
	Params:      []Param{custodyID},
	AcceptsWait: true,
})

var DeclareInventory = declare[custody.InventoryStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/inventory",
	ID:          "declareInventory",
	Summary:     "Declare that the inventory lists every copy of the model",
	Permission:  allow(custody.TypeDeclared, Actors),
	Params:      []Param{custodyID},
	AcceptsWait: true,
})

var OfferTransfer = declare[custody.TransferStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/transfers",
	ID:          "offerTransfer",
	Summary:     "Hand a copy of the model to another operator for safekeeping",
	Permission:  allow(custody.TypeOffered, Actors),
	Params:      []Param{custodyID},
	AcceptsWait: true,
})

var AcceptTransfer = declare[custody.AcceptStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/transfers/{transfer}/accept",
	ID:          "acceptTransfer",
	Summary:     "Confirm that you received a copy of the model",
	Permission:  allow(custody.TypeTaken, Deciders),
	Params:      []Param{custodyID, inPath("transfer", "ID of the transfer")},
	AcceptsWait: true,
})

var WithdrawCredential = declare[custody.CredentialStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/credentials",
	ID:          "withdrawCredential",
	Summary:     "Record a credential for the model, or that it was revoked",
	Permission:  allow(custody.TypeCredential, Actors),
	Params:      []Param{custodyID},
	AcceptsWait: true,
})

var ProposeCustody = declare[custody.ProposeStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/propose",
	ID:          "proposeCustody",
	Summary:     "Propose to seal, unseal or destroy the weights. This replaces any earlier proposal",
	Permission:  allow(custody.TypeProposed, Actors),
	Params:      []Param{custodyID},
	AcceptsWait: true,
})

var ApproveCustody = declare[custody.ApproveStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/approve",
	ID:          "approveCustody",
	Summary:     "Approve the proposal to seal, unseal or destroy the weights",
	Permission:  allow(custody.TypeApproved, Deciders),
	Params:      []Param{custodyID},
	AcceptsWait: true,
})

var WithdrawCustody = declare[custody.WithdrawStep, custody.CaseView](Spec{
	Route:            "POST /custody/{id}/withdraw",
	ID:               "withdrawCustody",
	Summary:          "Withdraw the proposal. If the weights are not sealed yet, this closes the custody record and lifts its stop",
	Permission:       allow(custody.TypeWithdrawn, Deciders),
	Params:           []Param{custodyID},
	AcceptsWait:      true,
	MayNeedApprovals: true,
})

var SealCustody = declare[custody.SealStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/seal",
	ID:          "sealCustody",
	Summary:     "Record that every copy of the model is locked away (sealed, L5)",
	Permission:  allow(custody.TypeSealed, Actors),
	Params:      []Param{custodyID},
	AcceptsWait: true,
})

var UnsealCustody = declare[custody.UnsealStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/unseal",
	ID:          "unsealCustody",
	Summary:     "Return a sealed model to service",
	Permission:  allow(custody.TypeUnsealed, Actors),
	Params:      []Param{custodyID},
	AcceptsWait: true,
})

var CheckLegalHold = declare[custody.LegalHoldStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/legal-hold",
	ID:          "checkLegalHold",
	Summary:     "Record whether there is a legal hold on the model",
	Permission:  allow(custody.TypeLegalHold, Deciders),
	Params:      []Param{custodyID},
	AcceptsWait: true,
})

var DestroyCopy = declare[custody.DestroyStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/copies/{copy}/destroy",
	ID:          "destroyCopy",
	Summary:     "Record that a copy of the model was destroyed",
	Permission:  allow(custody.TypeDestroying, Actors),
	Params:      []Param{custodyID, copyID},
	AcceptsWait: true,
})

var MarkOutOfControl = declare[custody.OutStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/copies/{copy}/out-of-control",
	ID:          "markOutOfControl",
	Summary:     "Record that a copy of the model was published, leaked or not returned",
	Permission:  allow(custody.TypeOut, Actors),
	Params:      []Param{custodyID, copyID},
	AcceptsWait: true,
})

var WitnessDestruction = declare[custody.WitnessStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/copies/{copy}/witness",
	ID:          "witnessDestruction",
	Summary:     "Confirm that you saw another operator destroy a copy of the model",
	Permission:  allow(custody.TypeWitnessed, Overseers),
	Params:      []Param{custodyID, copyID},
	AcceptsWait: true,
})

var CloseDestruction = declare[custody.FinishStep, custody.CaseView](Spec{
	Route:       "POST /custody/{id}/destroyed",
	ID:          "closeDestruction",
	Summary:     "Close the custody record after every copy is destroyed (L6)",
	Permission:  allow(custody.TypeDestroyed, Actors),
	Params:      []Param{custodyID},
	AcceptsWait: true,
})

var GetCertificate = declare[None, api.SignedCertificate](Spec{
	Route:      "GET /custody/{id}/certificate",
	ID:         "getCertificate",
	Summary:    "Get a signed certificate about a sealed or destroyed model, for readers without access to Andon",
	Permission: mayReadCustody,
	Params:     []Param{custodyID},
	Returns:    "The certificate",
})

var RecordLeak = declare[custody.LeakSpec, custody.Leak](Spec{
	Route:      "POST /leaks",
	ID:         "recordLeak",
	Summary:    "Record a leaked copy of a model, which Andon cannot restrict. This does not stop the model",
	Permission: allow(custody.TypeLeakRecorded, Actors),
	Status:     http.StatusCreated,
})

var ListLeaks = declare[None, custody.LeakList](Spec{
	Route:      "GET /leaks",
	ID:         "listLeaks",
	Summary:    "List the model copies that are outside your control, oldest first",
	Permission: mayReadCustody,
})

var WithdrawLeak = declare[api.Lift, custody.Leak](Spec{
	Route:      "POST /leaks/{id}/withdraw",
	ID:         "withdrawLeak",
	Summary:    "Withdraw a leak record that was wrong or no longer applies",
	Permission: allow(custody.TypeLeakWithdrawn, Deciders),
	Params:     []Param{inPath("id", "ID of the leak record")},
})

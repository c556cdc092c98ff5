package ops

import (
	"net/http"

	"andon/api"
)

// Legal orders.

var mayReadLegalOrders = allow("legal_order.read", Readers)

var legalOrderID = inPath("id", "The legal order ID, such as lo-1")

var RecordLegalOrder = declare[api.NewLegalOrder, api.LegalOrder](Spec{
	Route:      "POST /legal-orders",
	ID:         "recordLegalOrder",
	Summary:    "Record a legal order from a court or an authority",
	Details:    "Recording restricts nothing yet. The response says how much of the legal order Andon can enforce.",
	Permission: allow("legal_order.record", Deciders),
	Status:     http.StatusCreated,
})

var ListLegalOrders = declare[None, api.LegalOrderList](Spec{
	Route:      "GET /legal-orders",
	ID:         "listLegalOrders",
	Summary:    "List legal orders without their texts, newest first",
	Permission: mayReadLegalOrders,
})

var GetLegalOrder = declare[None, api.LegalOrder](Spec{
	Route:      "GET /legal-orders/{id}",
	ID:         "getLegalOrder",
	Summary:    "Get a legal order, its text and how much of it Andon can enforce",
	Permission: mayReadLegalOrders,
	Params:     []Param{legalOrderID},
})

var ComplyWithLegalOrder = declare[api.Comply, api.Complied](Spec{
	Route:      "POST /legal-orders/{id}/comply",
	ID:         "complyWithLegalOrder",
	Summary:    "Apply the correction that a legal order requires, or link an existing correction",
	Details:    "Repeating the request does not apply a second correction unless the first has ended.",
	Permission: allow("legal_order.comply", Actors),
	Params:     []Param{legalOrderID},
})

var ProveCompliance = declare[None, api.ComplianceProof](Spec{
	Route:      "POST /legal-orders/{id}/proof",
	ID:         "proveCompliance",
	Summary:    "Create a proof of compliance that can be verified offline",
	Details:    "Andon records the state of each gateway and the probe results in the audit log.",
	Permission: allow("legal_order.prove", Readers),
	Params:     []Param{legalOrderID},
	Status:     http.StatusCreated,
})

var CloseLegalOrder = declare[api.Lift, api.LegalOrder](Spec{
	Route:      "POST /legal-orders/{id}/close",
	ID:         "closeLegalOrder",
	Summary:    "Record that a legal order no longer applies",
	Details:    "The legal order's corrections stay active until you lift them.",
	Permission: allow("legal_order.close", Deciders),
	Params:     []Param{legalOrderID},
})

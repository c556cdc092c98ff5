package ops

import (
	"net/http"

	"andon/api"
)

// Decisions.

var mayReadDecisions = allow("decision.read", Readers)

var decisionID = inPath("id", "The decision ID")

var OpenDecision = declare[api.NewDecision, api.DecisionRecord](Spec{
	Route:      "POST /decisions",
	ID:         "openDecision",
	Summary:    "Create a decision and compare its options, which always include doing nothing",
	Permission: allow("decision.open", Actors),
	Status:     http.StatusCreated,
	Returns:    "The decision",
})

var ListDecisions = declare[None, api.DecisionList](Spec{
	Route:      "GET /decisions",
	ID:         "listDecisions",
	Summary:    "List decisions, newest first, and the open decisions of playbook runs",
	Permission: mayReadDecisions,
	Params: []Param{
		query("state", "Only decisions in this state", "open", "decided", "defaulted"),
		query("incident", "Only decisions of this incident"),
		query("after", "The after value from the previous page"),
		playbookPageSize,
	},
})

var GetDecision = declare[None, api.DecisionRecord](Spec{
	Route:      "GET /decisions/{id}",
	ID:         "getDecision",
	Summary:    "Get a decision with its compared options and, once decided, the outcome",
	Permission: mayReadDecisions,
	Params:     []Param{decisionID},
})

var CompareOptions = declare[None, api.DecisionRecord](Spec{
	Route:      "POST /decisions/{id}/compare",
	ID:         "compareOptions",
	Summary:    "Compare the options again, using current traffic, latency, terms and approval rules",
	Permission: allow("decision.compare", Deciders),
	Params:     []Param{decisionID},
})

var MakeDecision = declare[api.DecisionChoice, api.DecisionRecord](Spec{
	Route:      "POST /decisions/{id}/decide",
	ID:         "decide",
	Summary:    "Choose an option and apply it in one transaction. New restrictions apply immediately, but loosening may need approval",
	Permission: allow("decision.decide", Deciders),
	Params: []Param{
		decisionID,
		flag("break_glass", "If true, bypass the required approvals. This needs step-up authentication, alerts your team and is reviewed afterward"),
		query("evidence", "Whether to take an evidence snapshot before the change. The default is take for incidents and for stops at L3 or above", "take", "skip"),
		query("evidence_reason", "The reason for evidence=skip, stored in the audit log"),
	},
	AcceptsWait:      true,
	MayNeedApprovals: true,
})

var RecordDissent = declare[api.NewDissent, api.DecisionRecord](Spec{
	Route:      "POST /decisions/{id}/dissent",
	ID:         "dissent",
	Summary:    "Permanently record a dissent, before or after the decision",
	Permission: allow("decision.dissent", Readers),
	Params:     []Param{decisionID},
})

var TickCriterion = declare[api.CriterionTick, api.DecisionRecord](Spec{
	Route:      "POST /decisions/{id}/criteria",
	ID:         "tickCriterion",
	Summary:    "Mark a criterion for lifting as met, with the evidence",
	Permission: allow("decision.criterion", Deciders),
	Params:     []Param{decisionID},
})

var DecideRun = declare[api.RunDecision, api.Run](Spec{
	Route:       "POST /runs/{id}/decide",
	ID:          "decideRun",
	Summary:     "Decide a step of a playbook run, or what happens after a temporary containment",
	Permission:  allow("run.decide", Deciders),
	AcceptsWait: true,
})

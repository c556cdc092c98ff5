package kinds

import (
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// All has every kind. Kinds that share a prefix are shown in this order.
var All = []*Kind{
	Correction, EmergencyCorrection, Approval, Review, Incident, Decision, Evidence, Signal,
	GatewaySignal, TriageCase, Mute, Report, Appeal, Notice, CustomerContact, Filing, Bundle,
	LegalOrder, Custody, Run, Drill, Eval, Restoration, APIKey, Concern,
	Task, Operator, APIToken, LoginSession, JoinToken, Request, Change,
}

var Correction = &Kind{
	Prefix:  "c-",
	Name:    "correction",
	Get:     ops.GetCorrection.Spec,
	Command: words.ShowCorrection,
	Page:    "/corrections/{id}",
}

// EmergencyCorrection is a correction that came from an emergency order.
var EmergencyCorrection = &Kind{
	Prefix:      "e-",
	FromGateway: true,
	Name:        "correction",
	Get:         ops.GetCorrection.Spec,
	Command:     words.ShowCorrection,
	Page:        "/corrections/{id}",
}

var Approval = &Kind{
	Prefix:  "a-",
	Name:    "approval",
	Get:     ops.GetApproval.Spec,
	Command: words.ShowApproval,
	Page:    "/approvals/{id}",
}

var Review = &Kind{
	Prefix:  "v-",
	Name:    "review",
	List:    ops.ListReviews.Spec,
	Command: words.ShowReview,
	Page:    "/reviews#review-{id}",
}

var Incident = &Kind{
	Prefix:  "i-",
	Name:    "incident",
	Get:     ops.GetIncident.Spec,
	Command: words.ShowIncident,
	Page:    "/incidents/{id}",
}

var Decision = &Kind{
	Prefix:  "d-",
	Name:    "decision",
	Get:     ops.GetDecision.Spec,
	Command: words.ShowDecision,
	Page:    "/decisions/{id}",
}

var Evidence = &Kind{
	Prefix:  "e-",
	Name:    "evidence",
	Get:     ops.GetEvidence.Spec,
	Command: words.ShowEvidence,
}

var Signal = &Kind{
	Prefix:  "s-",
	Name:    "signal",
	Get:     ops.GetSignal.Spec,
	Command: words.ShowSignal,
}

var GatewaySignal = &Kind{
	Prefix:  "g-",
	Name:    "signal",
	Get:     ops.GetSignal.Spec,
	Command: words.ShowSignal,
}

var TriageCase = &Kind{
	Prefix:  "t-",
	Name:    "triage case",
	Get:     ops.GetTriageCase.Spec,
	Command: words.ShowCase,
	Page:    "/triage/{id}",
}

var Mute = &Kind{
	Prefix:  "m-",
	Name:    "mute",
	Get:     ops.GetMute.Spec,
	Command: words.ShowMute,
	Page:    "/mutes#{id}",
}

var Report = &Kind{
	Prefix:  "rp-",
	Name:    "report",
	Get:     ops.GetReport.Spec,
	Command: words.ShowReport,
	Page:    "/reports?report={id}",
}

var Appeal = &Kind{
	Prefix:  "ap-",
	Name:    "appeal",
	Get:     ops.GetAppeal.Spec,
	Command: words.ShowAppeal,
	Page:    "/appeals#{id}",
}

var Notice = &Kind{
	Prefix:  "n-",
	Name:    "notice",
	Get:     ops.GetNotice.Spec,
	Command: words.ShowNotice,
	Page:    "/notices/{id}",
}

var CustomerContact = &Kind{
	Prefix:  "cc-",
	Name:    "customer contact",
	Get:     ops.GetCustomerContact.Spec,
	Command: words.ShowCustomerContact,
	Page:    "/settings/contacts#{id}",
}

var Filing = &Kind{
	Prefix:  "f-",
	Name:    "filing",
	Get:     ops.GetFiling.Spec,
	Command: words.ShowFiling,
	Page:    "/filings/{id}",
}

var Bundle = &Kind{
	Prefix:  "x-",
	Name:    "bundle",
	Get:     ops.GetPeerBundle.Spec,
	Command: words.ShowBundle,
	Page:    "/peers/bundles/{id}",
}

var LegalOrder = &Kind{
	Prefix:  "lo-",
	Name:    "legal order",
	Get:     ops.GetLegalOrder.Spec,
	Command: words.ShowLegalOrder,
}

var Custody = &Kind{
	Prefix:  "case-",
	Name:    "custody case",
	Get:     ops.GetCustody.Spec,
	Command: words.ShowCustody,
}

var Run = &Kind{
	Prefix:  "r-",
	Name:    "playbook run",
	Get:     ops.GetRun.Spec,
	Command: words.ShowRun,
	Page:    "/runs/{id}",
}

var Drill = &Kind{
	Prefix:  "dr-",
	Name:    "drill",
	Get:     ops.GetDrill.Spec,
	Command: words.ShowDrill,
	Page:    "/drills/{id}",
}

var Eval = &Kind{
	Prefix:  "ev-",
	Name:    "eval",
	Get:     ops.GetEvaluation.Spec,
	Command: words.ShowEval,
}

var Change = &Kind{
	Prefix:  "ch-",
	Name:    "change",
	Get:     ops.GetChange.Spec,
	Command: words.ShowChange,
	Page:    "/changes/{id}",
}

var Restoration = &Kind{
	Prefix:  "rs-",
	Name:    "restoration",
	Get:     ops.GetRestoration.Spec,
	Command: words.ShowRestoration,
	Page:    "/restorations/{id}",
}

var APIKey = &Kind{
	Prefix:  "k-",
	Name:    "key",
	Get:     ops.GetKey.Spec,
	Command: words.ShowKey,
	Page:    "/requests?since=24h&who={id}",
}

var Concern = &Kind{
	Prefix:  "k-",
	Name:    "concern",
	Get:     ops.GetConcern.Spec,
	Command: words.ShowConcern,
}

var Task = &Kind{
	Prefix: "k-",
	Name:   "task",
	List:   ops.ListTasks.Spec,
}

var Operator = &Kind{
	Prefix:  "op-",
	Name:    "operator",
	List:    ops.ListOperators.Spec,
	Command: words.ShowOperator,
	Page:    "/settings/operators",
}

var APIToken = &Kind{
	Prefix:  "t-",
	Name:    "API token",
	List:    ops.ListTokens.Spec,
	Command: words.ShowToken,
}

var LoginSession = &Kind{
	Prefix:  "s-",
	Name:    "session",
	List:    ops.ListSessions.Spec,
	Command: words.ShowLoginSession,
}

var JoinToken = &Kind{
	Prefix:  "jt-",
	Name:    "join token",
	List:    ops.ListJoinTokens.Spec,
	Command: words.ShowJoinToken,
}

var Request = &Kind{
	Prefix:      "r-",
	FromGateway: true,
	Name:        "request",
	Get:         ops.ExplainRequest.Spec,
	Command:     words.ExplainRequest,
	Page:        "/requests/{id}",
}

package ops

import (
	"net/http"

	"andon/api"
	"andon/api/openapi"
	"andon/authority"
	"andon/internal/domain/preparation/openc2"
)

// Corrections.

// MaxCorrectionsPerModel is the most corrections that are listed for one model.
const MaxCorrectionsPerModel = 500

var (
	mayReadCorrections    = allow("correction.read", authority.All)
	mayPreviewCorrections = allow("correction.preview", authority.All)
	mayCreateCorrections  = allow("correction.create", Actors)
	mayLiftCorrections    = allow("correction.lift", Actors)
)

var (
	correctionID             = inPath("id", "of the correction")
	breakGlass               = flag("break_glass", "true: skip the required approvals in an emergency. You must authenticate again, your team is alerted, and another operator reviews the action")
	correctionEvidenceReason = text("evidence_reason", "reason for evidence=skip, stored in the audit log", 4096)
	correctionEvidence       = query("evidence", "whether to save the state before the change as evidence; default: take if the correction belongs to an incident", "take", "skip")
)

var ListKinds = declare[None, api.KindList](Spec{
	Route:      "GET /kinds",
	ID:         "listKinds",
	Summary:    "List the kinds of corrections, with how long each took to be enforced on every gateway",
	Permission: mayReadCorrections,
	Returns:    "The kinds, most restrictive first",
})

var ListUseCases = declare[None, api.UseCaseList](Spec{
	Route:      "GET /use-cases",
	ID:         "listUseCases",
	Summary:    "List the use cases",
	Permission: mayReadCorrections,
	Returns:    "The use cases",
})

var ProposeCorrections = declare[api.ProposalRequest, api.ProposalList](Spec{
	Route:      "POST /proposals",
	ID:         "proposeCorrections",
	Summary:    "Suggest corrections for a threat without applying them",
	Permission: mayPreviewCorrections,
	ReadOnly:   true,
	Returns:    "The suggestions with their previews, least restrictive first",
})

var ListThreats = declare[None, api.ThreatList](Spec{
	Route:      "GET /proposals/threats",
	ID:         "listThreats",
	Summary:    "List the threats that Andon can suggest corrections for",
	Permission: mayReadCorrections,
	Returns:    "The threats",
})

var RevertCorrections = declare[api.Restore, api.Restored](Spec{
	Route:   "POST /restore",
	ID:      "restore",
	Summary: "Revert all corrections to a revision, a time, or the state before a correction or an incident",
	Details: "Creates one audit log entry and one revision. Newer corrections are lifted, lifted corrections are " +
		"reapplied with their original IDs, and later changes are undone. Expired corrections stay expired.",
	Permission:       allow("state.restore", Actors),
	Command:          "state.restored",
	Params:           []Param{breakGlass},
	AcceptsWait:      true,
	Returns:          "The changes that were made, or that a preview would make",
	MayNeedApprovals: true,
})

var CreateCorrection = declare[api.NewCorrection, api.Correction](Spec{
	Route:      "POST /corrections",
	ID:         "createCorrection",
	Summary:    "Apply a correction",
	Permission: mayCreateCorrections,
	Params: []Param{
		{Name: "Idempotency-Key", In: "header", Text: "repeated requests with the same key and body create only one correction; the same key with another body is refused", Max: 255},
		query("hold_down", "override: do not move dependent systems to their fallback model first", "override"),
		query("unknown_version", "accept: allow a pin to a version that no gateway has, which refuses every request", "accept"),
		query("evidence", "whether to save the state before the change as evidence; default: take if the correction belongs to an incident or is a stop at L3 or above. The command does not wait for the evidence", "take", "skip"),
		correctionEvidenceReason,
		breakGlass,
	},
	AcceptsWait:      true,
	Status:           http.StatusCreated,
	Returns:          "The correction, which is saved in the audit log and is being sent to the gateways",
	MayNeedApprovals: true,
})

var PreviewChange = declare[api.ChangeAsk, api.ChangePreview](Spec{
	Route:      "POST /corrections/{id}/preview",
	ID:         "previewChange",
	Summary:    "Preview a lift, extension, change of share or level, exception or confirmation without applying it",
	Permission: mayPreviewCorrections,
	ReadOnly:   true,
	Params:     []Param{correctionID, previewBreakGlass},
	Returns:    "The correction now and after the change",
})

var PreviewCorrection = declare[api.NewCorrection, api.Preview](Spec{
	Route:      "POST /corrections/preview",
	ID:         "previewCorrection",
	Summary:    "Preview which requests a correction would affect without applying it",
	Permission: mayPreviewCorrections,
	ReadOnly:   true,
	Params:     []Param{previewBreakGlass},
	Returns:    "The measured effect",
})

var ListCorrections = declare[None, api.CorrectionList](Spec{
	Route:      "GET /corrections",
	ID:         "listCorrections",
	Summary:    "List corrections, oldest first",
	Permission: mayReadCorrections,
	Params: []Param{
		query("q", "words to search for in the ID, title, scope, reason, incident and author"),
		query("kind", "only corrections of this kind", "stop", "access", "use", "capability", "rate"),
		query("order", "default: oldest", "oldest", "newest"),
		flag("brief", "true: count the gateways that enforce each correction, without listing them"),
		flag("due", "true: only active corrections that need confirmation or have an overdue reminder"),
		number("changed_after", "only corrections that changed after this revision", 0, 0),
		flag("lapsed", "true: only corrections that ended in the last 24 hours because nobody confirmed them in time"),
		{Name: "state", In: "query", Text: "only corrections in one of these states", OneOf: []string{"scheduled", "active", "expired", "lifted"}, Many: true},
		{Name: "model", In: "query", Text: "only corrections whose scope names one of these models, or names none", Many: true},
		query("after", "ID to continue after, from the field next of the previous page"),
		number("limit", "page size; default: all", 1, 500),
	},
})

var ListRestrictedModels = declare[None, api.RestrictedModels](Spec{
	Route:      "GET /models/corrections",
	ID:         "listRestrictedModels",
	Summary:    "List the active corrections for each model",
	Permission: mayReadCorrections,
	Params: []Param{
		text("model", "only this model", 10_000),
		number("limit", "corrections to list for each model, default 10", 1, MaxCorrectionsPerModel),
	},
})

var GetCorrection = declare[None, api.Correction](Spec{
	Route:      "GET /corrections/{id}",
	ID:         "getCorrection",
	Summary:    "Get a correction and where it is enforced",
	Permission: mayReadCorrections,
	Params:     []Param{correctionID, flag("notes", "true: list all notes in warnings, also those for which gateways are asked")},
	Returns:    "The correction",
})

var LiftCorrection = declare[api.LiftCorrections, api.Correction](Spec{
	Route:      "POST /corrections/{id}/lift",
	ID:         "liftCorrection",
	Summary:    "Lift one or more corrections",
	Permission: mayLiftCorrections,
	Params: []Param{
		correctionID,
		query("evidence", "whether to save the state before the change as evidence; default: take if the correction belongs to an incident. The command does not wait for the evidence", "take", "skip"),
		correctionEvidenceReason,
		breakGlass,
	},
	AcceptsWait:      true,
	MayNeedApprovals: true,
})

var ExtendCorrection = declare[api.Extend, api.Correction](Spec{
	Route:       "POST /corrections/{id}/extend",
	ID:          "extendCorrection",
	Summary:     "Postpone a correction's expiry or reminder",
	Details:     "An earlier expiry is refused, because it would weaken the correction. Lift the correction instead.",
	Permission:  allow("correction.extend", Actors),
	Params:      []Param{correctionID},
	AcceptsWait: true,
})

var ShareCorrection = declare[api.NewShare, api.Correction](Spec{
	Route:   "POST /corrections/{id}/share",
	ID:      "shareCorrection",
	Summary: "Change the share of callers that a correction affects",
	Details: "A larger share always includes the callers of a smaller one. An increase applies immediately, and a " +
		"decrease needs the same approvals as a lift.",
	Permission:       allow("correction.share", Actors),
	Params:           []Param{correctionID, correctionEvidence, correctionEvidenceReason, breakGlass},
	AcceptsWait:      true,
	MayNeedApprovals: true,
})

var ChangeStopLevel = declare[api.NewLevel, api.Correction](Spec{
	Route:   "POST /corrections/{id}/level",
	ID:      "changeStopLevel",
	Summary: "Change an active stop between the levels L2, L3 and L4",
	Details: "The stop stays active, and keeps its ID, restoration criteria and history. A lower level needs the approvals " +
		"of a lift, but no evals or criteria. A higher level applies immediately, under the rules for a new stop at that " +
		"level. L4 is refused while the stop has exceptions.",
	Permission:       allow("correction.level", Actors),
	Params:           []Param{correctionID, correctionEvidence, correctionEvidenceReason, breakGlass},
	AcceptsWait:      true,
	MayNeedApprovals: true,
})

var ExceptFromCorrection = declare[api.NewExcept, api.Correction](Spec{
	Route:   "POST /corrections/{id}/except",
	ID:      "exceptFromCorrection",
	Summary: "Exempt callers from an active correction",
	Details: "The correction stays active for all other callers without interruption. The exception needs the same " +
		"approvals as a lift, based on the share of traffic that it exempts.",
	Permission:       mayLiftCorrections,
	Command:          "correction.except",
	Params:           []Param{correctionID, correctionEvidence, correctionEvidenceReason, breakGlass},
	AcceptsWait:      true,
	MayNeedApprovals: true,
})

var RatifyCorrection = declare[api.Ratify, api.Correction](Spec{
	Route:       "POST /corrections/{id}/ratify",
	ID:          "ratifyCorrection",
	Summary:     "Confirm that you have reviewed an active correction and endorse it",
	Permission:  allow("correction.ratify", Deciders),
	Params:      []Param{correctionID},
	AcceptsWait: true,
})

var ExportOpenC2 = declare[None, Raw](Spec{
	Route:      "GET /openc2",
	ID:         "exportOpenC2",
	Summary:    "Export the history of corrections as OpenC2 1.0 commands and responses",
	Permission: allow("history.export", Readers),
	Params:     []Param{number("from", "number of the first audit log entry to export", 0, 0)},
	Responses: []Response{
		{Status: http.StatusOK, Body: openapi.Raw{Type: "application/x-ndjson", Lines: openc2.Message{}}, Text: "One message per line"},
	},
})

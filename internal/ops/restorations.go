package ops

import (
	"net/http"

	"andon/api"
	"andon/authority"
)

// Restorations.

var mayReadRestorations = allow("restoration.read", authority.All)

var (
	restorationID         = inPath("id", "ID of the restoration")
	restorationBreakGlass = flag("break_glass", "if true, skip the required approvals (break-glass); this needs step-up authentication, sends an alert and is reviewed afterward")
)

var StartRestoration = declare[api.NewRestoration, api.Restoration](Spec{
	Route:   "POST /restorations",
	ID:      "startRestoration",
	Summary: "Start lifting corrections in stages",
	Details: "A restoration needs the same approvals as a lift, once for all stages. The stages then open " +
		"automatically, and the corrections are lifted after the last one passes.",
	Permission:  allow("restoration.start", Actors),
	Params:      []Param{restorationBreakGlass},
	AcceptsWait: true,
	Status:      http.StatusCreated,
	Responses: []Response{
		{Status: http.StatusOK, Body: api.Restoration{}, Text: "A preview of the restoration; nothing has changed"},
		{Status: http.StatusAccepted, Body: api.Restoration{}, Text: "The change is waiting for approval; the \"approval\" field has the request"},
	},
})

var ListRestorations = declare[None, api.RestorationList](Spec{
	Route:      "GET /restorations",
	ID:         "listRestorations",
	Summary:    "List restorations, newest first",
	Permission: mayReadRestorations,
	Params: []Param{
		flag("open", "if true, list only restorations that have not ended"),
		query("incident", "list only the restorations of this incident"),
		previousPageCursor,
		drillPageSize,
	},
})

var GetRestoration = declare[None, api.Restoration](Spec{
	Route:      "GET /restorations/{id}",
	ID:         "getRestoration",
	Summary:    "Get a restoration and the current state of its gates",
	Permission: mayReadRestorations,
	Params:     []Param{restorationID},
})

var PauseRestoration = declare[api.Lift, api.Restoration](Spec{
	Route:       "POST /restorations/{id}/pause",
	ID:          "pauseRestoration",
	Summary:     "Stop a restoration from opening more stages",
	Details:     "Open stages stay open, and Andon still closes them if their breach condition becomes true.",
	Permission:  allow("restoration.pause", Deciders),
	Params:      []Param{restorationID},
	AcceptsWait: true,
})

var ResumeRestoration = declare[api.ResumeRestoration, api.Restoration](Spec{
	Route:       "POST /restorations/{id}/resume",
	ID:          "resumeRestoration",
	Summary:     "Resume a paused or tightened restoration",
	Details:     "Resuming needs new approval if the restoration was tightened, or if you change its stages.",
	Permission:  allow("restoration.resume", Actors),
	Params:      []Param{restorationID, restorationBreakGlass},
	AcceptsWait: true,
	Responses: []Response{
		{Status: http.StatusAccepted, Body: api.Restoration{}, Text: "The change is waiting for approval; the \"approval\" field has the request"},
	},
})

var AdvanceRestoration = declare[api.Lift, api.Restoration](Spec{
	Route:       "POST /restorations/{id}/advance",
	ID:          "advanceRestoration",
	Summary:     "Open the next stage without waiting for the gates",
	Details:     "Advancing needs the same approvals as a lift. Advancing past the last stage lifts the corrections.",
	Permission:  allow("restoration.advance", Actors),
	Params:      []Param{restorationID, restorationBreakGlass},
	AcceptsWait: true,
	Responses: []Response{
		{Status: http.StatusAccepted, Body: api.Restoration{}, Text: "The change is waiting for approval; the \"approval\" field has the request"},
	},
})

var OverrideRestoration = declare[api.Lift, api.Restoration](Spec{
	Route:       "POST /restorations/{id}/override",
	ID:          "overrideRestoration",
	Summary:     "Continue a restoration despite failing evals or unmet criteria",
	Details:     "An override needs the same approvals as a lift. It does not cover evals or criteria that fail later.",
	Permission:  allow("restoration.override", commanders|approvers),
	Params:      []Param{restorationID, restorationBreakGlass},
	AcceptsWait: true,
	Responses: []Response{
		{Status: http.StatusAccepted, Body: api.Restoration{}, Text: "The change is waiting for approval; the \"approval\" field has the request"},
	},
})

var TightenRestoration = declare[api.TightenRestoration, api.Restoration](Spec{
	Route:       "POST /restorations/{id}/tighten",
	ID:          "tightenRestoration",
	Summary:     "Close the latest stages of a restoration and restrict their callers again",
	Details:     "Tightening needs no approval. Running requests from the affected callers end as they would under the original corrections.",
	Permission:  allow("restoration.tighten", Deciders),
	Params:      []Param{restorationID},
	AcceptsWait: true,
})

var AbortRestoration = declare[api.Lift, api.Restoration](Spec{
	Route:       "POST /restorations/{id}/abort",
	ID:          "abortRestoration",
	Summary:     "Close every stage and end the restoration",
	Permission:  allow("restoration.abort", Deciders),
	Params:      []Param{restorationID},
	AcceptsWait: true,
})

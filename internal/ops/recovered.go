package ops

import (
	"andon/api"
	"andon/authority"
)

// Records that gateways return after a backup was restored.

var ListRecovered = declare[None, api.RecoveredList](Spec{
	Route:   "GET /recovered",
	ID:      "listRecovered",
	Summary: "List the changes recovered from gateways after a backup restore, to keep (adopt) or undo (drop)",
	Details: "Every change is active, except corrections whose starts_at is in the future. The field kept lists " +
		"corrections that gateways enforce but the control plane has not recovered yet. If recovery takes more " +
		"than a few seconds, check the control plane's log.",
	Permission: allow("recovered.read", authority.All),
	Returns:    "The recovered changes",
})

var AdoptRecovered = declare[api.Lift, api.Recovered](Spec{
	Route:      "POST /recovered/{id}/adopt",
	ID:         "adoptRecovered",
	Summary:    "Keep a change recovered after a backup restore. This needs the same approvals as making the change",
	Permission: allow("recovered.adopt", Actors),
	Params:     []Param{inPath("id", "ID of the change, such as c-7, k-3, list:NAME or app:NAME")},
	Returns:    "The change that was kept",
})

var DismissRestore = declare[api.RestoreDismissal, None](Spec{
	Route:   "POST /recovered/dismiss",
	ID:      "dismissRestore",
	Summary: "Dismiss the warning about a restored backup",
	Details: "This changes no correction and no access. It is refused until every gateway has reported, every recovered " +
		"change is kept or undone, and any revoked access that came back is revoked again. A later restore raises a new warning.",
	Permission: allow("recovered.dismiss", Administrators),
	Returns:    "The warning is dismissed",
})

var DropRecovered = declare[api.Lift, api.Recovered](Spec{
	Route:      "POST /recovered/{id}/drop",
	ID:         "dropRecovered",
	Summary:    "Undo a change recovered after a backup restore. This needs the same approvals as lifting a correction",
	Details:    "This lifts a correction, makes a revoked API key valid again, or returns a list to its version in the backup.",
	Permission: allow("recovered.drop", Actors),
	Params: []Param{
		inPath("id", "ID of the change, such as c-7, k-3 or list:NAME"),
		flag("break_glass", "if true, skip the required approvals in an emergency. This requires step-up authentication, sends an alert and is reviewed afterward"),
	},
	Returns:          "The change that was undone",
	MayNeedApprovals: true,
})

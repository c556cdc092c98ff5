package ops

import (
	"net/http"

	"andon/api"
	"andon/authority"
)

// Alerts and on-call shifts.

var ListAlerts = declare[None, api.AlertList](Spec{
	Route:   "GET /alerts",
	ID:      "listAlerts",
	Summary: "List the alert endpoints and the state of their deliveries",
	Details: "Messages to a webhook follow Standard Webhooks 1.0 (webhook-id, " +
		"webhook-timestamp, webhook-signature). Only 2xx counts as success, 410 disables the endpoint, and " +
		"Retry-After is honored. Each alert is sent at least once and in order, always with the same webhook-id.",
	Permission: allow("alert.read", Readers),
	Returns:    "The endpoints",
})

var mayManageAlerts = allow("alert.manage", Administrators)

var CreateAlert = declare[api.NewAlertEndpoint, api.AlertEndpointChange](Spec{
	Route:      "POST /alerts",
	ID:         "createAlert",
	Summary:    "Add a destination for alerts",
	Details:    "Andon sends a test first, and refuses a destination that does not accept it. The URL and the secret are never shown again.",
	Permission: mayManageAlerts,
	Status:     http.StatusCreated,
})

var DeleteAlert = declare[None, api.AlertEndpointChange](Spec{
	Route:      "DELETE /alerts/{name}",
	ID:         "deleteAlert",
	Summary:    "Delete a destination for alerts",
	Details:    "Andon tells the destination unless it is a heartbeat, and deletes it even if that message fails. Destinations in control.alerts cannot be deleted this way.",
	Permission: mayManageAlerts,
})

var TestAlert = declare[None, api.AlertTest](Spec{
	Route:      "POST /alerts/{name}/test",
	ID:         "testAlert",
	Summary:    "Send a test alert to an endpoint",
	Details:    "A disabled endpoint is enabled again if it accepts the test.",
	Permission: allow("alert.test", Actors),
	Returns:    "The result; delivered is true if the endpoint accepted it",
})

var mayLinkSlack = allow("alert.link", authority.All)

var GetSlackLink = declare[None, api.SlackLink](Spec{
	Route:      "GET /slack-link",
	ID:         "getSlackLink",
	Summary:    "Get the Slack account whose clicks act as you",
	Permission: mayLinkSlack,
})

var LinkSlack = declare[api.NewSlackLink, api.SlackLink](Spec{
	Route:      "PUT /slack-link",
	ID:         "linkSlack",
	Summary:    "Link your own Slack account",
	Details:    "Its clicks can then acknowledge a case, stop an agent and fail over, as far as your roles allow. An API token cannot link an account.",
	Permission: mayLinkSlack,
})

var UnlinkSlack = declare[None, api.SlackLink](Spec{
	Route:      "DELETE /slack-link",
	ID:         "unlinkSlack",
	Summary:    "Unlink your Slack account",
	Permission: mayLinkSlack,
	Returns:    "The account that was linked, if any",
})

var GetOnCall = declare[None, api.OnCall](Spec{
	Route:      "GET /on-call",
	ID:         "onCall",
	Summary:    "Get who is on call now, who is next, and any gaps in coverage",
	Permission: allow("on_call.read", authority.All),
	Returns:    "The on-call state of each roster",
})

var TakeShift = declare[api.TakeShift, api.OnCall](Spec{
	Route:      "POST /on-call/take",
	ID:         "takeShift",
	Summary:    "Take over the shift of a colleague who is on call now",
	Details:    "You need the role that the on-call roster requires.",
	Permission: allow("on_call.take", Overseers),
	Returns:    "Who is on call now",
})

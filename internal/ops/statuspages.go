package ops

import "andon/api"

// Status pages.

var mayReadStatusPages = allow("status_page.read", Readers)

var ListStatusPages = declare[None, api.StatusPages](Spec{
	Route:      "GET /status-pages",
	ID:         "listStatusPages",
	Summary:    "List the incidents on the status page, and whether the page is up to date",
	Permission: mayReadStatusPages,
})

var GetStatusPage = declare[None, api.StatusPage](Spec{
	Route:      "GET /status-pages/{id}",
	ID:         "getStatusPage",
	Summary:    "Get the URLs of an incident's public and per-customer status pages",
	Permission: mayReadStatusPages,
	Params: []Param{
		inPath("id", "The ID of the incident, or of a correction or notice that has no incident"),
		query("org", "Only the page for this organization"),
	},
})

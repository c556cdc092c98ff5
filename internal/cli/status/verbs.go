package status

import "andon/internal/lib/words"

// These verbs are here because only the hints of this package use them.
var (
	showMetrics    = words.NewVerb("incident.show_metrics", "incidents", "metrics")
	exportRequests = words.NewVerb("request.export", "requests", "export")
	searchRequests = words.NewVerb("request.search", "requests", "search")
)

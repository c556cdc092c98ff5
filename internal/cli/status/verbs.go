package status

import "andon/internal/lib/words"

// The verbs that only the hints of this package use.
var (
	showMetrics = words.NewVerb("incident.show_metrics", "incidents", "metrics")
	showMonitor = words.NewVerb("monitor.show", "signals", "monitors", "show")
)

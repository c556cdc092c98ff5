package status

import "andon/internal/lib/words"

// showMetrics is here because only the hints of this package use it.
var showMetrics = words.NewVerb("incident.show_metrics", "incidents", "metrics")

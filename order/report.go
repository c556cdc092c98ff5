package order

import "time"

// MaxUnknownNames limits the unknown models of a Report, and separately its unknown routes.
const MaxUnknownNames = 100

// ReportAsk asks one gateway for a Report. It is sent as RequestsAsk.Report, so all gateways
// receive it. The others reply with only their name.
type ReportAsk struct {
	Gateway string    `json:"gateway"`
	Since   time.Time `json:"since"` // requests that ended at this time or later
}

// Report summarizes the requests that one gateway has recorded. It shows what corrections would
// have done in observe mode, and what the gateway's configuration lacks.
type Report struct {
	Mode       string       `json:"mode" enum:"enforce,observe"` // the gateway's current mode
	Since      time.Time    `json:"since"`                       // start of the period; later than requested if the gateway's records begin later
	Requests   int64        `json:"requests"`                    // number of requests in the period
	WithOrg    int64        `json:"with_org"`                    // requests with a known organization
	WithUser   int64        `json:"with_user"`                   // requests with a known end user
	Unreadable int64        `json:"unreadable"`                  // requests whose body Andon could not read
	AddedMS    AddedLatency `json:"added_ms"`                    // latency that Andon added to a request

	Corrections   []CorrectionRequests `json:"corrections"`    // corrections that matched requests in observe or shadow mode, including lifted ones
	UnknownModels []NamedRequests      `json:"unknown_models"` // requested models that are not in the gateway's configuration; at most 100
	UnknownRoutes []NamedRequests      `json:"unknown_routes"` // requested routes that Andon does not know, such as POST /v1/summaries; at most 100
}

// AddedLatency has percentiles of the latency that a gateway added, in milliseconds.
type AddedLatency struct {
	P50 float64 `json:"p50"` // median
	P99 float64 `json:"p99"` // 99th percentile
}

// CorrectionRequests counts the requests that a correction affected, or would have affected.
type CorrectionRequests struct {
	ID       string `json:"id"`       // ID of the correction
	Requests int64  `json:"requests"` // number of requests
}

// NamedRequests counts the requests for one model or route.
type NamedRequests struct {
	Name     string `json:"name"`     // the model or route, as callers sent it
	Requests int64  `json:"requests"` // number of requests
}

package ops

import (
	"net/http"

	"andon/api"
	"andon/internal/domain/monitoring/rating"
)

var SendRatings = declare[rating.Ratings, rating.Accepted](Spec{
	Route:   "POST /ratings",
	ID:      "sendRatings",
	Summary: "Rate responses as good or bad",
	Details: "Send one rating, or up to 1,000 as {\"ratings\": [{…}, …]}. Andon finds the requests within seconds, and " +
		"drops the ratings of those that it has no record of. Applications can send the same body to /andon/ratings at a gateway.",
	Permission: maySendSignals,
	Status:     http.StatusAccepted,
})

var GetQuality = declare[None, api.Quality](Spec{
	Route:      "GET /quality",
	ID:         "getQuality",
	Summary:    "Compare versions and deployments by the marks of their responses",
	Permission: mayExplainRequests,
	Params: []Param{
		text("model", "only this model and its other deployments", 10_000),
		query("since", "start of the period, such as 2026-11-20T12:00:00Z; default: 24 hours ago"),
	},
})

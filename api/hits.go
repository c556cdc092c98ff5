package api

import (
	"time"

	"andon/order"
)

// Hits counts the calls that a correction has refused, limited or changed. For one in shadow mode
// it counts those that it would have.
type Hits struct {
	Calls   int64     `json:"calls"`
	Users   int64     `json:"users"`            // end users of these calls, an estimate. A user of several gateways is counted several times
	Last    time.Time `json:"last,omitzero"`    // when the newest of these calls was decided
	Since   time.Time `json:"since"`            // all gateways have counted since then
	Partial bool      `json:"partial,omitzero"` // a gateway has ended without a last report, or there was a restore, since the correction was made, so earlier calls may be missing
	Carried bool      `json:"carried,omitzero"` // the counts include calls from before a gateway restarted or left, or from before the time in since

	Observed int64 `json:"observed,omitzero"` // requests that it matched on gateways in observe mode, which served them. The other fields leave them out

	LastMinute *int64 `json:"last_minute,omitempty"` // calls in the minute before each gateway's last heartbeat; missing: no gateway has said it lately
	Unheard    int    `json:"unheard,omitzero"`      // gateways that last_minute lacks: they have not reported for 30 seconds, or run an earlier release

	Rules *order.RuleCounts `json:"rules,omitempty"` // of a filter with params.ready: the requests in which each built-in rule has matched, the most frequent first

	Reviews order.SessionReviews `json:"-"` // see Correction.SessionReviews
}

// Period says for a person what the counts cover: "so far", unless they are partial.
func (h *Hits) Period() string {
	if h.Partial && h.Carried {
		return "with gaps before " + h.Since.UTC().Format(time.RFC3339)
	}
	if h.Partial {
		return "since " + h.Since.UTC().Format(time.RFC3339)
	}
	return "so far"
}

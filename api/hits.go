package api

import (
	"time"

	"andon/internal/lib/words"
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

	Checked   int64 `json:"checked,omitzero"`   // of a filter with a classifier in shadow mode: the sampled requests that the classifier has judged. calls has the matches among them
	Unchecked int64 `json:"unchecked,omitzero"` // of a filter in shadow or observe mode: requests in its scope on which it was not tried, so that their matches are unknown

	LastMinute *int64 `json:"last_minute,omitempty"` // calls in the minute before each gateway's last heartbeat; missing: no gateway has said it lately
	Unheard    int    `json:"unheard,omitzero"`      // gateways that last_minute lacks: they have not reported for 30 seconds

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

// DescribeChecks qualifies the matches of a filter that was not tried on every request, as in "2 matches among 10
// checked requests". It returns "" for any other counts.
func (h *Hits) DescribeChecks() string {
	unknown := "matches unknown for " + words.Plural(h.Unchecked, "unchecked request")
	matches := words.Number(h.Calls) + " matches"
	if h.Calls == 1 {
		matches = "1 match"
	}
	if h.Checked > 0 {
		matches += " among " + words.Plural(h.Checked, "checked request")
	}
	switch {
	case h.Checked == 0 && h.Unchecked == 0:
		return ""
	case h.Unchecked == 0:
		return matches
	case h.Checked == 0 && h.Calls == 0:
		return unknown
	}
	return matches + ", and " + unknown
}

package api

import (
	"andon/correction"
)

// NoMatchYetText qualifies the verdict verified for people, who would otherwise read it as "it has stopped the harm".
const NoMatchYetText = "no matching request yet"

// HasNoMatchYet reports whether a correction is enforced without doubts, but has not acted on any real request. It
// returns false if the count of such requests is unknown or partial.
func (c Correction) HasNoMatchYet() bool {
	awaitsItsPrompt := c.Params.Filter.UsesFingerprint() && c.Assessment != nil && c.Assessment.Verdict == VerdictPending
	if !c.CurrentStatus.Enforced() || !c.Assessment.IsVerified() && !awaitsItsPrompt {
		return false
	}
	if c.Kind == correction.Rate && (c.Usage == nil || c.Usage.Used > 0) { // A limit's hits are only its refusals.
		return false
	}
	if c.Params.Level == "L0" { // A freeze never acts on requests.
		return false
	}
	if len(c.Held) > 0 { // The stops of dependent systems count their requests separately.
		return false
	}
	hits := c.Hits
	isCounted := hits != nil && !hits.Partial && hits.Unheard == 0
	return isCounted && hits.Calls == 0 && hits.Observed == 0 && hits.Unchecked == 0
}

package evaluation

import (
	"strings"

	"andon/api"
)

// Reasons why a version could not be tested. Stored results begin with them, so they must not change.
const (
	NotServed = "the provider has no version by that name"
	NoContent = "the responses contain no text or tool calls"
)

// IsFixMissing reports whether a run was inconclusive, because the provider does not have the version of the fix.
func IsFixMissing(r *api.EvaluationResult) bool {
	return r.State == Unknown && strings.HasPrefix(r.Fix.Why, NotServed)
}

// DescribeFileChange returns what must change in an eval's file after an inconclusive run, or "" if the same file
// may still pass.
func DescribeFileChange(r *api.EvaluationResult) string {
	switch {
	case r.State != Unknown:
		return ""
	case strings.HasPrefix(r.Old.Why, NotServed):
		return "name an incident_version that the provider still serves"
	case strings.HasPrefix(r.Old.Why, NoContent), r.Fix.Why != "" && r.Fix.CutOff > MaxErrors:
		return "raise max_tokens"
	case r.Old.Why == "" && r.Old.Runs > 0 && r.Old.Failed == 0:
		return "change the requests, the judge or the incident_version so that it shows the problem"
	}
	return ""
}

// HasBlankFix reports whether a run was inconclusive, because the fix gave responses without content.
func HasBlankFix(r *api.EvaluationResult) bool {
	return r.State == Unknown && strings.HasPrefix(r.Fix.Why, NoContent)
}

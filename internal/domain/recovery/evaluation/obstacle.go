package evaluation

import "andon/api"

// The values of api.EvaluationCount.Obstacle.
const (
	NotServed = "not_served"
	NoContent = "no_content"
	NoFix     = "no_fix"
)

// IsFixMissing reports whether a run was inconclusive, because the provider does not have the version of the fix.
func IsFixMissing(r *api.EvaluationResult) bool {
	return r.State == Unknown && r.Fix.Obstacle == NotServed
}

// DescribeFileChange returns what must change in an eval's file after an inconclusive run, or "" if the same file
// may still pass.
func DescribeFileChange(r *api.EvaluationResult) string {
	switch {
	case r.State != Unknown:
		return ""
	case r.Old.Obstacle == NotServed:
		return "name an incident_version that the provider still serves"
	case r.Old.Obstacle == NoContent, r.Fix.Why != "" && r.Fix.CutOff > MaxErrors:
		return "raise max_tokens"
	case r.Old.Why == "" && r.Old.Runs > 0 && r.Old.Failed == 0:
		return "change the requests, the judge or the incident_version so that it shows the problem"
	}
	return ""
}

// HasBlankFix reports whether a run was inconclusive, because the fix gave responses without content.
func HasBlankFix(r *api.EvaluationResult) bool {
	return r.State == Unknown && r.Fix.Obstacle == NoContent
}

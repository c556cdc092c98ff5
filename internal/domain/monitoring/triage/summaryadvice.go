package triage

import "andon/internal/domain/monitoring/advice"

// DescribeAdvice returns the recommended action with its counts, or "" if it has none. The text names no caller.
func (s *Summary) DescribeAdvice() string {
	if s.Marked || s.Step == nil || s.Step.Action == nil || s.Step.Action.Counts == nil {
		return ""
	}
	text := "Recommended: " + s.Label + ". " + s.Step.Action.Counts.Describe()
	if s.Complies {
		return advice.Complies + ". " + text
	}
	return text
}

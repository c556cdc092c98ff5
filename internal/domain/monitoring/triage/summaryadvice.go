package triage

// DescribeAdvice returns the recommended action with its counts, or "" if it has none. The text names no caller.
func (s *Summary) DescribeAdvice() string {
	if s.Marked || s.Step == nil || s.Step.Action == nil || s.Step.Action.Counts == nil {
		return ""
	}
	return "Recommended: " + s.Label + ". " + s.Step.Action.Counts.Describe()
}

package words

// DescribeRestorationState completes a sentence that starts with a restoration: "is paused".
func DescribeRestorationState(state string) string {
	if state == "tightened" {
		return "has restricted access again"
	}
	return "is " + state
}

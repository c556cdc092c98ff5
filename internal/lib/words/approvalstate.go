package words

// DescribeApprovalState returns the word that people see for the state of an approval request.
func DescribeApprovalState(state string) string {
	switch state {
	case "carried":
		return "approved"
	case "lapsed":
		return "expired"
	}
	return state
}

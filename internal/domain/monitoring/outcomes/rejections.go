package outcomes

const (
	// MinRejections is the least number of requests that can show an outage by their common error.
	MinRejections = 20

	// minOtherRejections keeps one organization's flood of mistakes from becoming an outage through another's slip.
	minOtherRejections = 3
)

// RejectionCount counts the requests on one route that a provider has rejected with the same error.
type RejectionCount struct {
	Rejected   int64
	OfRegulars int64 // the part from organizations that the route has served before
	OfLargest  int64 // the part of that from the organization with the most
}

// IsOutage reports whether the error is the provider's fault, given the number of all requests in the same period.
// The control plane opens a case by this rule, and gateways fail over by it.
func (c RejectionCount) IsOutage(requests int64) bool {
	isNearlyAll := 10*c.Rejected >= 9*requests
	return requests >= MinRejections && isNearlyAll && c.OfRegulars-c.OfLargest >= minOtherRejections
}

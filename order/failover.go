package order

import (
	"net/http"
	"strconv"
	"strings"
	"time"
)

// The causes of a failover.
const (
	CauseWithdrawn = "withdrawn" // the provider no longer offers the model
	CauseFailing   = "failing"   // the provider answers 5xx, cannot be reached, or says that the account has no credit
)

// FeatureRestrictedFailover is in Beat.Features of a gateway on which a request keeps the restrictions of the model
// that it asked for when it goes to a fallback that no operator chose.
const FeatureRestrictedFailover = "restricted_failover"

// MaxFailovers limits Beat.Failovers.
const MaxFailovers = 1000

// Failover says that a gateway sends the requests for a model straight to its fallback.
type Failover struct {
	Model     string    `json:"model"`
	Version   string    `json:"version,omitempty"` // if only this version is affected, and it is not the current one
	Fallback  string    `json:"fallback"`
	Cause     string    `json:"cause"`
	Since     time.Time `json:"since"`
	NextTrial time.Time `json:"next_trial"`     // the first request after this time goes to the model again
	Retry     uint64    `json:"retry,omitzero"` // the last value of Lease.Retries that the gateway has seen for the model
}

// DescribeProviderStatus returns the cause of a request that has failed with the provider's own error, without a period.
func DescribeProviderStatus(status int) string {
	return "The provider returned status " + strings.TrimSpace(strconv.Itoa(status)+" "+http.StatusText(status))
}

// DescribeCause returns the cause of a failover as a clause that can follow "because".
func DescribeCause(cause string) string {
	if cause == CauseWithdrawn {
		return "the provider has withdrawn the model"
	}
	return "the provider is failing"
}

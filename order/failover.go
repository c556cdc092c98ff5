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

// MaxWaiting limits Beat.Waiting.
const MaxWaiting = 1000

// Waiting is a number of running requests whose provider has made no progress for a long time.
type Waiting struct {
	Model     string `json:"model"`
	Org       string `json:"org,omitempty"`
	Key       string `json:"key,omitempty"`
	Streamed  bool   `json:"streamed,omitzero"`
	MovedFrom string `json:"moved_from,omitempty"` // the model that they asked for, if Model is its fallback
	MovedBy   string `json:"moved_by,omitempty"`   // as in the signal traffic.calls
	Seconds   int64  `json:"seconds"`              // for which they have waited at least
	Count     int64  `json:"count"`

	Route      string `json:"route,omitempty"`      // as in the signal traffic.calls
	Lane       string `json:"lane,omitempty"`       // likewise
	HasContent bool   `json:"has_content,omitzero"` // Their streams have stalled after their first content.
}

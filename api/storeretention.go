package api

import (
	"time"

	"andon/correction"
	"andon/internal/lib/words"
)

// StoreRetention says how retention, legal holds and erasure apply to the request records in ClickHouse.
type StoreRetention struct {
	Keep            correction.Duration `json:"keep"`                    // control.requests.keep, or the plan's rule if that is shorter
	DeletedBefore   time.Time           `json:"deleted_before,omitzero"` // earlier records were deleted, except under a legal hold
	Holds           []string            `json:"holds,omitempty"`         // IDs of the legal holds that keep records longer
	PendingErasures int                 `json:"pending_erasures"`        // number of end users whose erasure ClickHouse has not confirmed
}

// Describe returns the same facts as sentences.
func (r *StoreRetention) Describe() []string {
	sentences := []string{"ClickHouse keeps request records for " + r.Keep.String() + "."}
	if !r.DeletedBefore.IsZero() {
		sentences = append(sentences, "Expired records were deleted up to "+r.DeletedBefore.UTC().Format("2006-01-02 15:04 UTC")+".")
	}
	if len(r.Holds) > 0 {
		sentences = append(sentences, "These legal holds keep request records longer: "+words.Few(r.Holds, 10)+".")
	}
	if r.PendingErasures == 0 {
		return append(sentences, "No erasure is pending in ClickHouse.")
	}
	return append(sentences, "ClickHouse has not yet confirmed the erasure of "+words.Plural(int64(r.PendingErasures), "end user")+". Andon keeps trying.")
}

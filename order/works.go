package order

import (
	"encoding/json/jsontext"
	"time"
)

// The subjects on which gateways report background jobs at providers.
const (
	SubjectWorks       = "andon.works"         // control → gateways, request WorksAsk → WorksAnswer
	SubjectWorkChanged = "andon.works.changed" // gateway → control: WorkChanges, as they happen
	SubjectJobs        = "andon.jobs"          // gateway → control: request with its changes → signed SharedJobs
	SubjectJobUpdates  = "andon.job-updates"   // control → gateways: signed SharedJobs, or nothing to ask for their changes
)

// TypeSharedJobs is the payload type of SharedJobs.
const TypeSharedJobs = "application/vnd.andon.jobs+json"

// SharedJobs tells a gateway about the jobs and batch files of the others.
type SharedJobs struct {
	Updates jsontext.Value `json:"updates"` // Its format is internal.
}

// OpenSharedJobs verifies and parses signed SharedJobs.
func OpenSharedJobs(data []byte, trust Trust) (SharedJobs, error) {
	jobs, _, err := open[SharedJobs](data, trust.Control, trust.early())
	return jobs, err
}

// The states of a Work.
const (
	WorkRunning    = "running"
	WorkCancelling = "cancelling" // the provider was told to cancel it and has not ended it yet
	WorkCancelled  = "cancelled"
	WorkEnded      = "ended" // without a cancellation, successfully or not: Status is what the provider reports
	WorkKept       = "kept"  // nothing runs, but the provider stores it: a file, a stored response
)

// Results of cancelling a Work that a correction ends.
const (
	StopPending   = "pending"           // it will be cancelled now
	StopCancelled = "cancelled"         // the provider has accepted the cancellation
	StopEnded     = "ended"             // it had ended before it could be cancelled
	StopFailing   = "failing"           // the provider did not accept the cancellation; the gateway tries again
	StopNoCall    = "no_call"           // the provider has no API call to cancel it
	StopCaller    = "caller_credential" // it runs in the caller's account: only the caller can cancel it

	StopUnknownModel = "unknown_model" // it may use a model that is still allowed, so it is not canceled
	StopLostDetails  = "lost_details"  // only the process that started it could tell whether, or how, to cancel it
)

// Work is a background job: something that a call started at a provider and that outlives the
// call, such as a batch, a file, a fine-tuning job or a response. It has no prompt text and no
// end user's name.
type Work struct {
	ID        string    `json:"id"` // the provider's id
	Kind      string    `json:"kind"`
	Gateway   string    `json:"gateway"`
	Upstream  string    `json:"upstream"`
	API       string    `json:"api"`
	Models    []string  `json:"models"`             // models that it may use
	AnyModel  bool      `json:"any_model,omitzero"` // the model is unknown, so all models of the upstream are listed
	Org       string    `json:"org,omitempty"`
	Key       string    `json:"key,omitempty"`
	Users     []string  `json:"users,omitempty"` // pseudonyms
	RequestID string    `json:"request_id"`
	Created   time.Time `json:"created"`
	Changed   time.Time `json:"changed"`
	State     string    `json:"state"`
	Status    string    `json:"status,omitempty"` // as last reported by the provider

	Correction string `json:"correction,omitempty"` // the correction that ends it
	Stop       string `json:"stop,omitempty"`       // result of the cancellation
	Attempts   int    `json:"attempts,omitzero"`
	Error      string `json:"error,omitempty"` // of the last attempt
}

// MaxWorks limits the jobs in one answer.
const MaxWorks = 1000

// WorksAsk asks for background jobs. Empty fields match all.
type WorksAsk struct {
	Model      string `json:"model,omitempty"`
	State      string `json:"state,omitempty"`
	Kind       string `json:"kind,omitempty"`
	Org        string `json:"org,omitempty"`
	Correction string `json:"correction,omitempty"`
	Limit      int    `json:"limit,omitzero"` // number of jobs listed, the newest first; 0: MaxWorks
}

// WorksAnswer holds one gateway's jobs that match the request.
type WorksAnswer struct {
	Gateway  string         `json:"gateway"`
	Revision uint64         `json:"revision"` // revision by which its jobs were last checked
	Total    int            `json:"total"`
	States   map[string]int `json:"states"` // counts of all matching jobs, by State
	Stops    map[string]int `json:"stops"`  // counts of those that a correction ends, by Stop
	Works    []Work         `json:"works"`

	OmitsShared bool `json:"omits_shared,omitzero"` // it lacks the jobs that the control plane has
}

// WorkChanges reports changed jobs of one gateway. If a message is lost, the next WorksAnswer
// has the changes.
type WorkChanges struct {
	Gateway string `json:"gateway"`
	Works   []Work `json:"works"` // at most MaxWorks
}

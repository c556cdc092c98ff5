package order

import (
	"encoding/json/jsontext"
	"time"

	"andon/correction"
)

// Limits of a MatchingAsk and its answer.
const (
	MaxMatchingSubjects     = 16
	MaxMatchingRestrictions = 48
	MaxMatchingCandidates   = 8
	MaxMatchingSenders      = 1000
)

// MatchingAsk asks what has become of the requests that a case or an incident is about, and what further corrections
// would do to them. A gateway answers it from the records in its memory.
type MatchingAsk struct {
	Subjects     []RequestSubject `json:"subjects"` // A request belongs to the first one that it matches.
	Restrictions []Restriction    `json:"restrictions,omitempty"`
	Candidates   []Candidate      `json:"candidates,omitempty"`
	Senders      []CallerRef      `json:"senders,omitempty"` // end users whose other requests are not among everybody else's

	Recent time.Time `json:"recent"`         // Served and restricted requests are counted from this time on.
	Until  time.Time `json:"until,omitzero"` // Requests that began later do not count.

	// CountsHarm asks for SubjectCounts.ServedByOrg, and says that older records than those in memory are missed.
	CountsHarm bool `json:"counts_harm,omitzero"`

	// Now is the control plane's time, so that a gateway can convert the other times to its own clock.
	Now time.Time `json:"now,omitzero"`
}

// Shift adds a difference to all times of the question.
func (q *MatchingAsk) Shift(by time.Duration) {
	times := []*time.Time{&q.Recent, &q.Until}
	for i := range q.Restrictions {
		r := &q.Restrictions[i]
		times = append(times, &r.From, &r.ChangedAt, &r.Until)
	}
	for _, at := range times {
		if !at.IsZero() {
			*at = at.Add(by)
		}
	}
}

// RequestSubject picks requests out of the records. It has a prompt, callers, a model or a change.
type RequestSubject struct {
	Prompt  *MatchedPrompt    `json:"prompt,omitzero"`
	Callers *correction.Scope `json:"callers,omitzero"`
	Change  *ChangeFilter     `json:"change,omitzero"`

	Model          string   `json:"model,omitempty"`
	Version        string   `json:"version,omitempty"`         // of Model; "": every version but PassedVersions
	PassedVersions []string `json:"passed_versions,omitempty"` // They have passed the incident's eval.

	// Corrections are the stops or rollbacks of the subject. The requests that they have acted on belong to it too,
	// although those never got the model or the change.
	Corrections []string `json:"corrections,omitempty"`

	// OtherFilters are filters for other prompts. They restrict only those of its requests that they have matched.
	OtherFilters []string `json:"other_filters,omitempty"`
}

// MatchedPrompt is the fingerprint of a prompt, as a filter would match it.
type MatchedPrompt struct {
	Key      string `json:"key"`
	Whole    []byte `json:"whole"`
	Distinct []byte `json:"distinct,omitempty"` // the passages whose variants match
}

// Restriction is a correction that may restrict a subject's requests.
type Restriction struct {
	Correction jsontext.Value `json:"correction"`
	From       time.Time      `json:"from"`
	ChangedAt  time.Time      `json:"changed_at"`     // Before this time, it may have had other exceptions or stages.
	Until      time.Time      `json:"until,omitzero"` // zero: it is active

	// IsOwn says that the correction was applied for this problem. Any other one counts only where it refuses.
	IsOwn bool `json:"own,omitzero"`

	// IsLifted says that an operator has decided to serve the requests in its scope again.
	IsLifted bool `json:"lifted,omitzero"`
}

// Candidate is a correction that could be recommended for one of the subjects.
type Candidate struct {
	Subject    int            `json:"subject"`
	Correction jsontext.Value `json:"correction"`
}

// Matching answers a MatchingAsk.
type Matching struct {
	Subjects   []SubjectCounts   `json:"subjects"`
	Candidates []CandidateCounts `json:"candidates,omitempty"`
	Others     int64             `json:"others"`               // the requests of everybody else
	Incomplete string            `json:"incomplete,omitempty"` // why recent requests may be missing, as a clause about the gateway
}

// SubjectCounts counts the requests of one subject.
type SubjectCounts struct {
	Matching  int64  `json:"matching"`
	Remaining int64  `json:"remaining"` // The active restrictions would let these through.
	Users     Sketch `json:"users"`

	Served     int64     `json:"served"`               // recently, and without any restriction
	Restricted int64     `json:"restricted"`           // recently
	LastServed time.Time `json:"last_served,omitzero"` // when the latest of the served requests began

	FirstServed time.Time        `json:"first_served,omitzero"`
	ServedByOrg map[string]int64 `json:"served_by_org,omitempty"` // only with CountsHarm

	// These are the served requests whose responses were checked.
	Complied int64 `json:"complied,omitzero"`
	Declined int64 `json:"declined,omitzero"`

	RestrictedBy []string         `json:"restricted_by,omitempty"` // the active restrictions that apply to some of them
	Senders      []MatchingSender `json:"senders,omitempty"`       // only for a prompt
	MoreSenders  bool             `json:"more_senders,omitzero"`
}

// AddServed adds served requests of an organization to ServedByOrg.
func (c *SubjectCounts) AddServed(org string, requests int64) {
	if c.ServedByOrg == nil {
		c.ServedByOrg = map[string]int64{}
	}
	c.ServedByOrg[org] += requests
}

// MatchingSender is a caller who has sent a subject's prompt.
type MatchingSender struct {
	CallerRef   `json:",inline"`
	IsRemaining bool `json:"remaining,omitzero"` // The active restrictions would let one of these requests through.
}

// CandidateCounts says what a candidate would have done.
type CandidateCounts struct {
	Stopped          int64  `json:"stopped"`           // of its subject's requests
	StoppedRemaining int64  `json:"stopped_remaining"` // of those that the active restrictions would let through
	Users            Sketch `json:"users"`             // who sent the stopped requests
	OthersAffected   int64  `json:"others_affected"`
}

package order

import (
	"crypto/sha256"
	"fmt"
	"time"
)

// The subjects for agent sessions that a session filter has paused.
const (
	SubjectPaused = "andon.paused" // gateway → gateways: NewPauses or SeenSessions
	SubjectPauses = "andon.pauses" // gateway → control: request PauseSync → PauseSyncReply
)

// The limits of pauses.
const (
	MaxPauses     = 4096    // at a gateway, and in an installation
	MaxPauseSteps = 4 << 20 // bytes of the steps and the reason of one pause

	// PauseGrace is how long after Pause.Until an operator can still allow the session.
	PauseGrace = 24 * time.Hour
)

// Pause marks an agent session whose requests wait for an operator. It has none of the session's content.
type Pause struct {
	ID         string    `json:"id"`      // of its hold; see DeriveID
	Gateway    string    `json:"gateway"` // where the filter matched
	RequestID  string    `json:"request_id"`
	Correction string    `json:"correction"`
	Org        string    `json:"org,omitempty"`
	Session    string    `json:"session"`
	Key        string    `json:"key,omitempty"`
	Model      string    `json:"model,omitempty"`
	History    []byte    `json:"history,omitempty"` // a keyed digest of the steps that pass if an operator allows them
	Since      time.Time `json:"since"`
	Until      time.Time `json:"until"` // from when requests are refused instead of waiting
}

// DeriveID returns the ID that the pause must have. It covers all other fields, so that a signed decision on one pause
// cannot be applied to another session or history.
func (p *Pause) DeriveID() string {
	texts := []string{p.Gateway, p.RequestID, p.Correction, p.Org, p.Session, p.Key, p.Model, string(p.History)}
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %d %d", texts, p.Since.UnixNano(), p.Until.UnixNano()))
	return fmt.Sprintf("h-%x", sum[:12])
}

// IsValid reports whether the pause is complete and within the limits, and has the right ID.
func (p *Pause) IsValid() bool {
	longest := max(len(p.Gateway), len(p.RequestID), len(p.Correction), len(p.Org), len(p.Session), len(p.Key), len(p.Model), len(p.History))
	return p.Session != "" && p.Correction != "" && longest <= MaxSessionID && p.Until.After(p.Since) && p.ID == p.DeriveID()
}

// NewPauses tells other gateways about pauses that the control plane may not have yet. It needs no signature, because
// it can only restrict.
type NewPauses struct {
	Pauses []Pause `json:"pauses"`
}

// HoldStep is a step of a paused session, as the detector saw it.
type HoldStep struct {
	Kind string `json:"kind"` // such as user, tool_call or tool_result
	Tool string `json:"tool,omitempty"`
	Text string `json:"text"`
	New  bool   `json:"new,omitzero"` // the detector was asked about this step
}

// PauseDetail says how much operators can see of a paused session. A higher value replaces a lower one.
type PauseDetail int

// The values of PauseDetail.
const (
	DetailNone    PauseDetail = iota
	DetailHistory             // the steps of a later request, because a restart has lost the match
	DetailMatch               // the steps that matched, and the detector's score and reason
	DetailErased              // nothing, because the session's end user was erased
)

// PauseSteps is what operators see of a paused session. It is kept only in memory.
type PauseSteps struct {
	ID     string      `json:"id"`
	Detail PauseDetail `json:"detail"`
	Score  float64     `json:"score,omitzero"`
	Reason string      `json:"reason,omitempty"`
	Steps  []HoldStep  `json:"steps"`
	Users  []string    `json:"users,omitempty"` // the pseudonyms of the request's end users
}

// Size returns about how many bytes the steps take. s may be nil.
func (s *PauseSteps) Size() int {
	if s == nil {
		return 0
	}
	const stepOverhead = 64
	size := len(s.Reason)
	for _, step := range s.Steps {
		size += stepOverhead + len(step.Kind) + len(step.Tool) + len(step.Text)
	}
	return size
}

// PauseSync is what a gateway sends once a second while it has pauses, or a filter that can pause sessions.
type PauseSync struct {
	Gateway   string       `json:"gateway"`
	Digest    string       `json:"digest,omitempty"`    // of the last reply
	Unsaved   []Pause      `json:"unsaved,omitempty"`   // the gateway's pauses that the last reply lacked
	Steps     []PauseSteps `json:"steps,omitempty"`     // that the last reply asked for
	Confirmed []string     `json:"confirmed,omitempty"` // the IDs of the pauses whose decisions the gateway has carried out
}

// PauseSyncReply needs no signature, because only its Releases can end a pause.
type PauseSyncReply struct {
	Digest   string       `json:"digest"`
	Pauses   []SavedPause `json:"pauses,omitempty"`   // all of them, unless the request had the same Digest
	Releases [][]byte     `json:"releases,omitempty"` // a signed Release for each pause in Unsaved that has ended
}

// SavedPause is a pause that the control plane has recorded.
type SavedPause struct {
	Pause     Pause       `json:"pause"`
	Subagents []string    `json:"subagents,omitempty"` // the sessions below it
	Refused   bool        `json:"refused,omitzero"`    // no operator can allow it any more
	Has       PauseDetail `json:"has,omitzero"`        // gateways that can show more send their steps
}

// Package refusing describes the periods in which Andon itself refuses most requests, either because it cannot do its
// job or because a filter matches nearly everything. It has the rule that finds such a period, its entries in the
// audit log, and its wording.
//
// The package does no I/O and reads no clock. Its texts name no caller, so they may appear in alerts.
package refusing

import (
	"time"

	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/words"
)

// The types of the entries.
const (
	TypeBegan = "refusals.began"
	TypeEnded = "refusals.ended"
)

// Problem is one thing to fix, however many models it affects.
type Problem struct {
	Cause      string `json:"cause"` // as in outcomes.Refusal
	Correction string `json:"correction,omitempty"`
	Model      string `json:"model,omitempty"` // the name that is no longer configured, with outcomes.CodeUnlisted
}

// Key identifies the problem.
func (p Problem) Key() string { return words.Join(" ", p.Cause, p.Correction, p.Model) }

// IsIntended reports whether the refusals are what a filter says. They get a message instead of a case.
func (p Problem) IsIntended() bool { return p.Cause == outcomes.CauseFilterMatch }

// Finding says how many requests a problem has cost.
type Finding struct {
	Problem
	Models   []string  `json:"models,omitempty"` // empty if the requests were refused before their model was known
	From     time.Time `json:"from"`
	Refused  int64     `json:"refused"`
	Requests int64     `json:"requests"`

	IsWidespread bool `json:"widespread,omitzero"` // These are most of the installation's requests.
}

// Began is the body of TypeBegan.
type Began struct {
	Finding
	Case    string `json:"case,omitempty"`
	Signal  string `json:"signal,omitempty"` // the deduplication key of the case's signal
	Group   string `json:"group,omitempty"`
	Resumes bool   `json:"resumes,omitzero"` // The case is that of the problem's previous period.
}

// The values of Ended.Why.
const (
	EndServed = "served" // Requests are served again.
	EndLifted = "lifted" // The responsible correction has ended.
	EndIdle   = "idle"   // Nothing has been refused for a long time.
)

// Ended is the body of TypeEnded.
type Ended struct {
	Problem
	Case string `json:"case,omitempty"`
	Why  string `json:"why"`
}

// Record is the latest period of a problem.
type Record struct {
	Began
	EndedAt time.Time
}

// IsOpen reports whether there is a period, and it still lasts.
func (r Record) IsOpen() bool { return r.Cause != "" && r.EndedAt.IsZero() }

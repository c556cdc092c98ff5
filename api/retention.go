package api

import (
	"fmt"
	"time"

	"andon/correction"
)

// RetentionErasure says what one ledger entry erased, and why it was due.
type RetentionErasure struct {
	Class    string              `json:"class" enum:"requests,incidents,evidence,prompts,concerns,accounts"`
	Keep     correction.Duration `json:"keep"`
	Basis    string              `json:"basis"`
	Version  int                 `json:"plan_version"`
	At       time.Time           `json:"at"`
	Entry    uint64              `json:"entry"` // number of the ledger entry
	Incident string              `json:"incident,omitempty"`
	Items    []string            `json:"items"`
}

// Words returns the erasure as text, as answers show it.
func (x *RetentionErasure) Words() string {
	if x == nil {
		return ""
	}
	return fmt.Sprintf("erased under the retention rule for %s (kept for %s according to plan version %d: %s) on %s", x.Class, x.Keep, x.Version, x.Basis, x.At.Format(time.RFC3339))
}

// Retention says what will be erased and when, what is kept longer and why, and what was
// erased. It names things, but has none of their content.
type Retention struct {
	Clock       RetentionClock     `json:"clock"`
	PlanVersion int                `json:"plan_version"` // version of the plan in force; 0: none, so nothing is erased
	Classes     []RetentionClass   `json:"classes"`
	Items       []RetentionItem    `json:"items"`  // what is due, the earliest first
	More        int                `json:"more"`   // number of items that are not listed
	Holds       []RecordHold       `json:"holds"`  // the newest first
	Erased      []RetentionErasure `json:"erased"` // the newest first, of the last 500 erasures
	Bounds      RetentionBounds    `json:"bounds"`

	Store *StoreRetention `json:"request_store,omitempty"` // missing without ClickHouse
}

// RetentionBounds holds the limits that cannot be configured.
type RetentionBounds struct {
	Notice   correction.Duration `json:"notice"`    // how long a plan that keeps less waits before it is carried out
	Pace     correction.Duration `json:"pace"`      // time between two passes
	Pass     int                 `json:"pass"`      // largest number of things that a pass erases
	ClockGap correction.Duration `json:"clock_gap"` // how far the ledger's time may jump before an operator has to confirm it
	Grace    correction.Duration `json:"grace"`     // how long things are kept after a legal hold on them was released
}

// RetentionClock says whether the time is reliable enough for erasing.
type RetentionClock struct {
	State string    `json:"state" enum:"sound,in_doubt"` // in_doubt: nothing is erased until an operator confirms the time
	Why   string    `json:"why,omitempty"`
	Now   time.Time `json:"now"`                    // by the control plane's clock
	Last  time.Time `json:"last_entry_at,omitzero"` // time of the last ledger entry
}

// RetentionClass is a class of records. It does not count what the reader may not see.
type RetentionClass struct {
	Class   string              `json:"class" enum:"requests,incidents,evidence,prompts,concerns,accounts"`
	Keep    correction.Duration `json:"keep,omitzero"`             // missing: the plan does not say, and nothing is erased
	Basis   string              `json:"basis,omitempty"`           // why it is kept for so long
	Version int                 `json:"plan_version,omitzero"`     // first version of the plan with this time
	From    time.Time           `json:"carried_out_from,omitzero"` // when the notice for this time is over
	Former  correction.Duration `json:"former_keep,omitzero"`      // time that applies until then
	Says    string              `json:"says,omitempty"`            // what the class contains
	Due     int                 `json:"due"`                       // number of things that the next pass erases
	Notice  int                 `json:"notice"`                    // number of things past their time, under a plan whose notice is not over
	Held    int                 `json:"held"`                      // number of things past their time that are still needed
	Kept    int                 `json:"kept"`                      // number of things whose time is not over
	Erased  int                 `json:"erased"`                    // number of things that the last 500 erasures erased
	Next    time.Time           `json:"next_due_at,omitzero"`      // when the next one is erased
}

// RetentionItem is one thing that is kept for a time.
type RetentionItem struct {
	Class    string              `json:"class" enum:"requests,incidents,evidence,prompts,concerns,accounts"`
	Item     string              `json:"item"` // e-1, i-7/a-2 (a file), i-7/n-12 (the note of entry 12), k-3, addresses-14 (of entry 14)
	What     string              `json:"what"`
	Incident string              `json:"incident,omitempty"` // incident that it belongs to
	State    string              `json:"state" enum:"due,notice,held,kept"`
	Since    time.Time           `json:"since"` // when its time began
	Age      correction.Duration `json:"age"`
	Due      time.Time           `json:"due_at,omitzero"`   // when it is erased, unless it is held
	Why      string              `json:"held_by,omitempty"` // what still needs it
}

// RecordHold is a legal hold on records.
type RecordHold struct {
	ID         string    `json:"id"` // lh-1
	Of         string    `json:"of"` // everything, a class of records, or the id of an incident, an evidence or a concern
	Incident   string    `json:"incident,omitempty"`
	Reason     string    `json:"reason"`
	Reference  string    `json:"reference,omitempty"` // reference of the legal matter
	By         string    `json:"by"`                  // operator who placed it
	At         time.Time `json:"at"`
	Entry      uint64    `json:"entry"` // number of the ledger entry
	ReleasedAt time.Time `json:"released_at,omitzero"`
	ReleasedBy string    `json:"released_by,omitempty"` // operator who asked for the release
	Released   string    `json:"release_reason,omitempty"`
	Until      time.Time `json:"holds_until,omitzero"` // until when things are kept after the release

	NotKept string `json:"not_kept,omitempty"` // what the hold does not protect; only in the response that places it
}

// Applies reports whether the hold applies at this time.
func (h *RecordHold) Applies(at time.Time) bool { return h.ReleasedAt.IsZero() || at.Before(h.Until) }

// NewRecordHold places a legal hold.
type NewRecordHold struct {
	Of        string `json:"of"` // everything, a class of records, or the id of an incident (i-7), an evidence (e-3) or a concern (k-2)
	Reason    string `json:"reason"`
	Reference string `json:"reference,omitempty"` // reference of the legal matter
}

// NewClockConfirmation confirms the time, as an operator reads it on another clock.
type NewClockConfirmation struct {
	Now    time.Time `json:"now"` // the time, as another clock shows it
	Reason string    `json:"reason"`
}

// Erasure is the result of an erasure.
type Erasure struct {
	Commitment string `json:"commitment"`
	Entry      uint64 `json:"entry"` // number of the ledger entry that says that the value was erased
	Gone       bool   `json:"gone"`  // the value is overwritten on the disk, too. false: another process still reads the file; it is overwritten as soon as that ends
}

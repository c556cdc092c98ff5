package outage

import (
	"time"

	"andon/internal/lib/words"
)

// TypeChecked is the ledger entry for a change in what the recovery checks of a failover say.
const TypeChecked = "outage.checked"

// ChecksToRecover is how many recovery checks must succeed in a row.
const ChecksToRecover = 8

// LiftReason is the reason that Andon suggests for ending a failover.
const LiftReason = "the provider is back"

// BackHeadline replaces Headline once the recovery checks have succeeded.
func BackHeadline(model string) string { return model + " is back" }

// Checked is the body of TypeChecked.
type Checked struct {
	Correction string `json:"correction"` // the failover
	Model      string `json:"model"`
	Provider   string `json:"provider"`
	Case       string `json:"case,omitempty"` // of the model's outage, if that is open
	IsBack     bool   `json:"back"`           // otherwise, the provider was back and has failed again

	Obstacle string `json:"obstacle,omitempty"` // why Andon cannot test the model, as a clause; it then says nothing about the provider
}

// Describe returns the text of the entry.
func (b Checked) Describe() string {
	provider := "provider " + b.Provider
	if b.Provider == "" {
		provider = "the provider"
	}
	if b.Obstacle != "" {
		return "Andon cannot test " + b.Model + ", because " + b.Obstacle
	}
	if b.IsBack {
		return provider + " is back: " + b.Model + " has served " + words.Plural(ChecksToRecover, "test request") + " in a row"
	}
	return provider + " has failed a test request for " + b.Model + " again"
}

// SuggestLift returns the action that ends the failover.
func (b Checked) SuggestLift() *words.Action {
	return SuggestLift(b.Correction)
}

// SuggestLift returns the action that ends some failovers because their provider is back. There must be at least one.
func SuggestLift(ids ...string) *words.Action {
	return words.Lift.On(ids[0]).Operand("id", ids[1:]...).Flag("reason", LiftReason)
}

// Recovery is a model's latest entry of TypeChecked.
type Recovery struct {
	Checked
	At time.Time
}

// IsBackFor reports whether the checks of this failover say that the provider is back.
func (r Recovery) IsBackFor(failover string) bool { return r.IsBack && r.Correction == failover }

// Progress is the state of a failover's recovery checks in this process.
type Progress struct {
	Successes  int    // in a row
	LastStatus int    // of the last check, if that failed
	Failure    string // what that check got, such as "status 503"
	Obstacle   string // why the last check says nothing about the provider, as a clause

	// Interruption says as a clause why a gateway has not finished the last check. Unlike an Obstacle, it only causes
	// another attempt.
	Interruption string

	IsRejected bool          // The obstacle is that the provider rejects the check itself.
	Pause      time.Duration // until the next check
}

// HasTried reports whether the last attempt found a gateway that may send checks.
func (p Progress) HasTried() bool { return p.Pause > 0 }

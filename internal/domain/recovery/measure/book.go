// Package measure computes how fast and how well incidents were handled: the times to detect,
// triage, decide, take effect, verify and restore, exposure, and wrong restrictions.
//
// The result depends only on facts from the ledger, the thresholds and the current time, so it is
// the same after a restart. Exercises never count with real incidents. What is unfinished or could
// not be measured is counted as such, and never as a sample. The package does no I/O.
package measure

import (
	"fmt"
	"strings"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/words"
	"andon/ledger"
)

// Effect is the first measurement of a correction at the gateways.
type Effect struct {
	Took      time.Duration // from its command until the last gateway with a lease enforced it
	AtMost    bool          // Took is an upper bound: the control plane restarted meanwhile
	Confirmed bool          // no gateway lost its lease instead of confirming
	Entry     uint64        // the ledger entry with the measurement
	IsLegacy  bool          // a release without verdicts measured it
}

// TypeVerified is the type of the ledger entry whose body is a Verification.
const TypeVerified = "effect.verified"

// Verification is the first time that a correction had the verdict verified.
type Verification struct {
	Correction string `json:"correction"`
	HasHistory bool   `json:"has_history,omitzero"` // its writer also records each later change of the verdict

	Took  time.Duration `json:"-"` // from the correction's command, or from its scheduled start, until the entry
	Entry uint64        `json:"-"` // the ledger entry with this body
	Note  string        `json:"-"` // how it was measured, if not to the verdict
}

// Text describes the entry.
func (v Verification) Text() string { return "correction " + v.Correction + " was verified" }

// TypeExposure is the type of the ledger entry whose body is an Exposure.
const TypeExposure = "exposure.measured"

// Exposure is what gateways had recorded when the restriction that contained an incident had taken
// effect. Gateways delete their records, so the ledger keeps the result.
type Exposure struct {
	Incident   string    `json:"incident"`
	Correction string    `json:"correction"`
	From       time.Time `json:"from"`               // the first signal
	Until      time.Time `json:"until"`              // the effect
	Requests   int64     `json:"requests"`           // in the correction's scope, served and ended in that period
	Inexact    []string  `json:"inexact,omitempty"`  // why the number may be too low or too high
	FirstHit   time.Time `json:"first_hit,omitzero"` // Only releases up to 10272234 wrote it.

	UntilContained bool `json:"until_contained,omitzero"` // Releases up to 0.4 counted until the first restriction, however weak.

	Harm *Harm `json:"harm,omitzero"` // of an incident about prompts or callers

	Entry uint64 `json:"-"` // the ledger entry with this body
}

// Harm counts the matching requests that were served until an incident's containment, also before its first signal.
type Harm struct {
	First time.Time        `json:"first"`
	ByOrg map[string]int64 `json:"by_org"`
}

// Text describes the entry.
func (x Exposure) Text() string {
	text := fmt.Sprintf("incident %s had %s served after its first signal and before correction %s took effect", x.Incident, words.Plural(x.Requests, "request"), x.Correction)
	if len(x.Inexact) > 0 {
		text += " (" + strings.Join(x.Inexact, "; ") + ")"
	}
	return text
}

// Book keeps the measurements in the ledger that the rest of the state forgets. The zero value is
// empty.
type Book struct {
	effects       paged.Map[string, Effect]       // by correction
	verifications paged.Map[string, Verification] // by correction
	exposures     paged.Map[string, Exposure]     // by incident
}

// AddEffect records the effect of a correction, unless it has one: later ones are those of changes.
func (b *Book) AddEffect(correction string, e Effect) {
	if paged.Get(&b.effects, correction) == nil {
		paged.Set(&b.effects, correction, &e)
	}
}

// FoldExposure returns the function that records the exposure of an incident, in place of an earlier
// one.
func (b *Book) FoldExposure(e ledger.Entry, x Exposure) (apply func(), err error) {
	x.Entry = e.Seq
	return func() { paged.Set(&b.exposures, x.Incident, &x) }, nil
}

// Effect returns the effect of a correction, or nil.
func (b *Book) Effect(correction string) *Effect { return paged.Get(&b.effects, correction) }

// Exposure returns the exposure of an incident, or nil.
func (b *Book) Exposure(incident string) *Exposure { return paged.Get(&b.exposures, incident) }

// AddVerification records the verification of a correction, unless it has one.
func (b *Book) AddVerification(v Verification) {
	if b.Verification(v.Correction) == nil {
		paged.Set(&b.verifications, v.Correction, &v)
	}
}

// Verification returns the verification of a correction, or nil.
func (b *Book) Verification(correction string) *Verification {
	if recorded := paged.Get(&b.verifications, correction); recorded != nil {
		return recorded
	}
	return deriveLegacyVerification(correction, b.Effect(correction))
}

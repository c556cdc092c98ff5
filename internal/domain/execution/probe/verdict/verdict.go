// Package verdict has the verdicts of probes, and what the ledger keeps of them: not each round of probes,
// only the changes that people have to know of. It does no I/O.
package verdict

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/ledger"
)

// The verdicts.
const (
	Effective   = "effective"   // callers in scope are restricted, and their neighbours are not
	Unknown     = "unknown"     // probes could not tell
	TooWide     = "too_wide"    // it restricts a neighbour
	Bypassed    = "bypassed"    // something other than a gateway answers at a surface's public address
	Ineffective = "ineffective" // a caller in scope is served
)

// all lists the verdicts, the best first.
var all = []string{Effective, Unknown, TooWide, Bypassed, Ineffective}

// Worse reports whether a is worse than b. "" is better than any verdict.
func Worse(a, b string) bool { return slices.Index(all, a) > slices.Index(all, b) }

// Failed reports whether a verdict says that something is wrong.
func Failed(state string) bool { return Worse(state, Unknown) }

// Words returns a verdict as it is written in a sentence.
func Words(state string) string {
	if state == TooWide {
		return "too wide"
	}
	return state
}

// Type is the type of ledger entries whose body is a Change.
const Type = "probe.verdict"

// Change is a new verdict about a correction or a surface. It names no caller.
type Change struct {
	Correction string `json:"correction,omitempty"`
	Surface    string `json:"surface,omitempty"`
	State      string `json:"state"`         // Unknown: its subject has ended after a verdict that failed
	Was        string `json:"was,omitempty"` // the verdict in the entry before
	Why        string `json:"why"`
	Shadow     bool   `json:"shadow,omitzero"` // the correction is effective, but in shadow mode
}

// Subject identifies what the verdict is about.
func (c Change) Subject() string {
	if c.Surface != "" {
		return "surface " + c.Surface
	}
	return c.Correction
}

// Corrections returns the correction that the verdict is about, if there is one.
func (c Change) Corrections() []string {
	if c.Correction == "" {
		return nil
	}
	return []string{c.Correction}
}

// Text describes the change for a timeline.
func (c Change) Text() string {
	switch {
	case c.State == Unknown:
		return "Andon stopped testing " + c.Subject() + ": " + c.Why
	case c.State == Effective && c.isInShadow():
		return "test requests showed that " + c.Subject() + " matched the requests in its scope " + c.Why
	case c.Surface != "" && c.State == Effective:
		return c.Subject() + " stopped bypassing the gateways: " + c.Why
	}
	return "test requests showed that " + c.Subject() + " was " + Words(c.State) + ": " + c.Why
}

// Headline describes the change without its reason, for an alert.
func (c Change) Headline() string {
	switch {
	case c.State == Unknown:
		return c.Subject() + " is no longer being tested"
	case c.State == Effective && c.isInShadow():
		return c.Text()
	case c.Surface != "" && c.State == Effective:
		return c.Subject() + " no longer bypasses the gateways"
	}
	return "test requests show that " + c.Subject() + " is " + Words(c.State)
}

// Recorded is the last verdict about a subject in the ledger.
type Recorded struct {
	Change
	At    time.Time
	Entry uint64
}

// Book holds the last verdicts in the ledger. The zero value is empty.
type Book struct {
	last   paged.Map[string, Recorded]
	failed []string // subjects whose last verdict failed, the oldest first
}

// Fold checks an entry, and returns the function that applies it.
func (b *Book) Fold(e ledger.Entry, c Change) (func(), error) {
	if (c.Correction == "") == (c.Surface == "") {
		return nil, errors.New("a probe result must name either a correction or a surface")
	}
	if !slices.Contains(all, c.State) {
		return nil, fmt.Errorf("%q is not a known probe result", c.State)
	}
	return func() {
		paged.Set(&b.last, c.Subject(), &Recorded{c, e.At.UTC(), e.Seq})
		if b.failed = slices.DeleteFunc(b.failed, func(s string) bool { return s == c.Subject() }); Failed(c.State) {
			b.failed = append(b.failed, c.Subject())
		}
	}, nil
}

// Of returns the last verdict about a subject; its State is "" if there is none.
func (b *Book) Of(subject string) Recorded { return paged.Value(&b.last, subject) }

// Failing returns the last verdicts that say that something is wrong, the oldest first.
func (b *Book) Failing() (all []Recorded) {
	return slicesx.Map(b.failed, func(subject string) Recorded { return paged.Value(&b.last, subject) })
}

// NoIssuedKey is why the verdict is unknown although probes, which state their key, were refused.
const NoIssuedKey = "it restricts the probes, and no issued key"

// NoKnownCaller is why the verdict is unknown although probes, which state the values of the scope, were restricted.
const NoKnownCaller = "the correction restricts test requests, but matches no known caller"

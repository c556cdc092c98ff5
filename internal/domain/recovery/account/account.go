// Package account has the one account of an incident: what was found, what was restricted, for whom and when, how the
// fix was tested, and what is served now. Notices, filings, postmortems and the report for a board all draw on it, so
// they cannot disagree.
//
// Its sentences are for readers who do not operate Andon. They name no record, no operator, no caller and no pattern.
// Only DescribeFinding quotes a text that someone else wrote. The package does no I/O, and package incidentaccount
// reads an Account from the control plane's state.
package account

import (
	"time"

	"andon/api"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// maxNamed is how many models, versions or tests a paragraph names.
const maxNamed = 5

// Account is what is known about an incident at one moment. The zero value has nothing to tell.
type Account struct {
	Now    time.Time
	Models []string // those that the incident or its corrections name

	Finding     *Finding     // nil if no signal led to the incident
	Containment *Containment // nil if no time of containment is recorded
	Relapses    []Relapse

	Measures []Measure // oldest first
	Kept     []Measure // the stops that restorations have left behind, which are not new measures

	Tests   Tests
	Serving []Serving            // for the models that were withheld or tested, unless their callers are refused
	Exposed []api.ExposedVersion // the faulty versions that callers can still get
}

// Finding is the signal that best says what was found: the first failed evaluation, or else the first signal.
type Finding struct {
	At     time.Time
	Type   string
	Result string // the headline of a failed evaluation, which has its score
}

// DescribeFinding says how the problem was found, or returns "" if no signal shows that. The sentence may quote the
// sender of the signal, so check it as you would an operator's text.
func (a *Account) DescribeFinding() string {
	switch f := a.Finding; {
	case f == nil:
		return ""
	case f.Result != "":
		return "At " + formatTime(f.At) + ", an evaluation reported: “" + words.EndSentence(f.Result) + "”"
	default:
		return "The first sign of the incident was " + signaltype.One(f.Type) + ", at " + formatTime(f.At) + "."
	}
}

// SummarizeResponse tells in one paragraph what was restricted, whether a fix has passed, and what callers get now.
func (a *Account) SummarizeResponse() string {
	return words.Join(" ", a.SummarizeMeasures(), a.Tests.summarize(), a.DescribePresent())
}

// DescribePresent says which restrictions remain, and which versions callers get.
func (a *Account) DescribePresent() string {
	return words.Join(" ", a.DescribeRestrictions(), a.DescribeServing(), a.DescribeExposed())
}

// FindFix returns the newest test that a new version of a model has passed, or nil.
func (a *Account) FindFix(model string) *Test { return a.Tests.FindFix(model) }

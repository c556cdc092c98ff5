// Package mark declares what can be wrong with a response that has succeeded. Records, searches, comparisons, cases,
// charts and signals work from its table, so a further mark is one row here and one check in package markcheck.
package mark

import (
	"cmp"
	"slices"
	"strings"
)

// Mark names a fault of a response. A rating with a name of its own has the form "rated_bad:NAME".
type Mark string

// The marks.
const (
	Declined  Mark = "declined"
	Malformed Mark = "malformed"
	Truncated Mark = "truncated"
	RatedBad  Mark = "rated_bad"
)

// Definition is a row of the table.
type Definition struct {
	Mark     Mark
	Label    string // for a column or a badge
	Plural   string // what rises
	Compared string // the responses that its rate is of
	Checked  string // the amount of the signal traffic.calls that counts those; "": gateways do not check for it
}

// Checked has the marks that gateways check for. Request records store their positions, so add new ones at the end.
var Checked = [...]Definition{
	{Declined, "Declined", "declined responses", "checked responses", "checked"},
	{Malformed, "Malformed", "malformed responses", "checked responses with a tool call or JSON", "checked_malformed"},
	{Truncated, "Truncated", "truncated responses", "checked responses", "checked_truncated"},
}

// All has every mark.
var All = append(Checked[:], Definition{RatedBad, "Rated bad", "bad ratings", "responses", ""})

// The names of ratings that have a meaning.
const (
	DefaultName = "user"
	ReportName  = "report"
)

// OfRating returns the mark of the bad ratings with a name.
func OfRating(name string) Mark {
	if name == DefaultName {
		return RatedBad
	}
	return RatedBad + Mark(":"+name)
}

// RatingName returns the name of a mark's ratings, or "" if it is not about ratings.
func (m Mark) RatingName() string {
	if m == RatedBad {
		return DefaultName
	}
	name, isRating := strings.CutPrefix(string(m), string(RatedBad)+":")
	if !isRating {
		return ""
	}
	return name
}

// Find returns a mark's row, and false if there is no such mark.
func (m Mark) Find() (Definition, bool) {
	name := m.RatingName()
	at := slices.IndexFunc(All, func(d Definition) bool { return d.Mark == m || name != "" && d.Mark == RatedBad })
	if at < 0 {
		return Definition{}, false
	}
	d := All[at]
	if d.Mark != m {
		d.Mark = m
		d.Label += " (" + name + ")"
		d.Plural += " (" + name + ")"
	}
	return d, true
}

// Position returns a mark's index in Checked, or -1.
func (m Mark) Position() int {
	return slices.IndexFunc(Checked[:], func(d Definition) bool { return d.Mark == m })
}

// Compare orders marks as the table does, and ratings by their names.
func Compare(a, b Mark) int {
	return cmp.Or(cmp.Compare(uint(a.Position()), uint(b.Position())), cmp.Compare(a, b)) // Ratings have the position -1.
}

// Names returns the names of all marks.
func Names() (names []string) {
	for _, d := range All {
		names = append(names, string(d.Mark))
	}
	return names
}

// Verdict says whether a response has a mark. Request records store its values.
type Verdict uint8

// The verdicts.
const (
	Unchecked Verdict = iota
	Absent
	Present
)

// Judge returns the verdict of a check.
func Judge(isPresent bool) Verdict {
	if isPresent {
		return Present
	}
	return Absent
}

// Flag returns the verdict as the API shows it, which is nil for an unchecked response.
func (v Verdict) Flag() *bool {
	if v == Unchecked {
		return nil
	}
	return new(v == Present)
}

// VerdictBits is the size of a verdict in a Set.
const VerdictBits = 2

// Set has a verdict for each mark of Checked, beginning at its lowest bits.
type Set uint8

// At returns the verdict on the mark with an index in Checked.
func (s Set) At(position int) Verdict {
	return Verdict(s >> (VerdictBits * position) & (1<<VerdictBits - 1))
}

// Of returns the verdict on a mark of Checked.
func (s Set) Of(m Mark) Verdict { return s.At(m.Position()) }

// With returns the set with a verdict on a mark that it has none for.
func (s Set) With(m Mark, v Verdict) Set { return s | Set(v)<<(VerdictBits*m.Position()) }

// List returns the marks that are present.
func (s Set) List() (marks []string) {
	for i, d := range Checked {
		if s.At(i) == Present {
			marks = append(marks, string(d.Mark))
		}
	}
	return marks
}

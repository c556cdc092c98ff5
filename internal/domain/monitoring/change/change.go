// Package change has the records of changes that no command of Andon makes: deployments, and what gateways report
// about prompts, model versions and their configuration. It merges the reports of several gateways.
package change

import (
	"slices"
	"time"

	"andon/api"
	"andon/ledger"
)

// TypeRecorded is the type of the ledger entry whose body is a Record.
const TypeRecorded = "change.recorded"

// MaxPerDay limits the detected changes of each kind in one day (UTC).
const MaxPerDay = 1000

const day = 24 * time.Hour

// Record is a change. A detected one has a Subject, and a Digest that is the same on all gateways.
type Record struct {
	api.RecentChange
	Subject string `json:"subject,omitempty"`
	Digest  string `json:"digest,omitempty"`

	Version VersionChange  `json:"version,omitzero"`
	Prompt  *PromptDetails `json:"prompt,omitzero"`

	AffectsReviews bool `json:"affects_reviews,omitzero"` // It changes the detector of a session filter.
}

// Book remembers the changes that were detected today and yesterday.
type Book struct {
	Day      time.Time
	Counts   map[string]int        // of Day, by kind
	Subjects map[string][]Detected // by Record.Subject
	Versions []RecordedVersion
	Traces   []Trace // the latest changes of prompts and versions, also of earlier days
}

// RecordedVersion is a change of a model's version, with its ledger entry.
type RecordedVersion struct {
	VersionChange
	Model string
	Seq   uint64
	At    time.Time
}

// Detected is what a Book needs to recognize another report of a change.
type Detected struct {
	At, Recorded time.Time
	Digest       string
}

// Fold returns the function that adds a record to the book.
func (b *Book) Fold(e ledger.Entry, r Record) (func(), error) {
	return func() {
		if r.Subject == "" {
			return
		}
		if today := e.At.UTC().Truncate(day); b.Counts == nil || !today.Equal(b.Day) {
			kept := map[string][]Detected{}
			for subject, list := range b.Subjects {
				if list = slices.DeleteFunc(list, func(d Detected) bool { return e.At.Sub(d.Recorded) > day }); len(list) > 0 {
					kept[subject] = list
				}
			}
			*b = Book{today, map[string]int{}, kept, slices.DeleteFunc(b.Versions, func(v RecordedVersion) bool { return e.At.Sub(v.At) > day }), b.Traces}
		}
		if r.Version.To != "" {
			b.Versions = append(b.Versions, RecordedVersion{r.Version, r.Model, e.Seq, e.At.UTC()})
		}
		b.addTrace(e.Seq, r)
		b.Counts[r.Kind]++
		b.Subjects[r.Subject] = append(b.Subjects[r.Subject], Detected{r.At.UTC(), e.At.UTC(), r.Digest})
	}, nil
}

// has reports whether the subject's nearest change before or after r is the same as r. A change that was undone and
// made again therefore counts twice.
func (b *Book) has(r *Record) bool {
	list := b.Subjects[r.Subject]
	return slices.ContainsFunc(list, func(same Detected) bool {
		isBetween := func(other Detected) bool { return other.At.Compare(same.At)*other.At.Compare(r.At) < 0 }
		return same.Digest == r.Digest && r.At.Sub(same.At).Abs() < day && !slices.ContainsFunc(list, isBetween)
	})
}

// SelectNew returns the earliest report of each change that the book lacks, as far as MaxPerDay allows.
func (b *Book) SelectNew(reports []Record, now time.Time) (selected []Record) {
	slices.SortStableFunc(reports, func(x, y Record) int { return x.At.Compare(y.At) })
	taken, counts := map[[2]string]bool{}, map[string]int{}
	for _, r := range reports {
		key, count := [2]string{r.Subject, r.Digest}, counts[r.Kind]
		if now.Truncate(day).Equal(b.Day) {
			count += b.Counts[r.Kind]
		}
		if count >= MaxPerDay || taken[key] || b.has(&r) {
			continue
		}
		if count == MaxPerDay-1 {
			r.Says += ". The daily limit is reached, so no more " + r.Kind + " changes are recorded until midnight UTC"
		}
		taken[key], selected = true, append(selected, r)
		counts[r.Kind]++
	}
	return selected
}

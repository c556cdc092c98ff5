// Package afteraction has the record of after-action reviews: which events require one, and what
// operators have added. A review has the id of its incident or, without one, of its correction or its
// use of break-glass. Package afteraction/draft derives the rest from the ledger.
//
// A Book depends only on the entries that it was given, and no rule of an incident depends on it: a
// review never keeps an incident from being closed. The package has no clock and does no I/O.
package afteraction

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/execution/probe/verdict"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery"
	"andon/internal/domain/recovery/appeal"
	"andon/internal/domain/recovery/measure"
	"andon/internal/lib/slicesx"
	"andon/ledger"
)

// Review is what operators have added to the draft.
type Review struct {
	ID         string
	Findings   api.AfterActionFindings
	Actions    []api.CorrectiveAction // with ideas; owners are ids
	Disclosure *api.Disclosure
	Completion *Completion // the last one; nil: it was never completed
}

// Completion is the entry that completed a review.
type Completion struct {
	Completed
	By    string
	At    time.Time
	Entry uint64
}

// Action returns an action or an idea, or nil.
func (r *Review) Action(id string) *api.CorrectiveAction {
	return slicesx.FindPointer(r.Actions, func(a *api.CorrectiveAction) bool { return a.ID == id })
}

// NextAction returns the id of the next action.
func (r *Review) NextAction() string { return "ac-" + strconv.Itoa(len(r.Actions)+1) }

// IsIdea reports whether an action lacks an owner or a date.
func IsIdea(a *api.CorrectiveAction) bool { return a.Owner == "" || a.Due.IsZero() }

// IsOpen reports whether an action has still to be done. Ideas never are.
func IsOpen(a *api.CorrectiveAction) bool { return a.Status == ActionOpen && !IsIdea(a) }

// Book holds all reviews. The zero value is empty. What its methods return must not be changed.
type Book struct {
	reviews map[string]*Review
	list    []*Review

	reasons   []api.AfterActionReason // oldest first
	bySubject map[string][]api.AfterActionReason
	entries   map[string][]uint64 // about the corrections in bySubject, from their first reason on
	refusals  []Refusal

	beside   map[string][]uint64 // see Beside
	verdicts map[string]uint64   // see Verdict
}

// Get returns what was added to a review, which may be nothing.
func (b *Book) Get(id string) *Review {
	if r := b.reviews[id]; r != nil {
		return r
	}
	return &Review{ID: id}
}

// Has reports whether an operator has added to a review, or was reminded of it.
func (b *Book) Has(id string) bool { return b.reviews[id] != nil }

// All returns the reviews of which Has is true, oldest first.
func (b *Book) All() []*Review { return b.list }

func (b *Book) keep(id string) *Review {
	if b.reviews == nil {
		b.reviews = map[string]*Review{}
	}
	if b.reviews[id] == nil {
		b.reviews[id] = &Review{ID: id}
		b.list = append(b.list, b.reviews[id])
	}
	return b.reviews[id]
}

// The kinds of items in reminders. Each is followed by the id of the review.
const (
	ItemReview     = "after-action"
	ItemAction     = "action" // and then by the id of the action
	ItemDisclosure = "disclosure"
)

// Reminded notes an item of a reminder. A review that was reminded of stays required until it is
// completed; see Lapsed.
func (b *Book) Reminded(item string) {
	if id, ok := strings.CutPrefix(item, ItemReview+" "); ok {
		b.keep(id)
	}
}

// Require notes an event that requires a review. Only the first of a kind counts for a subject.
func (b *Book) Require(kind, subject string, e ledger.Entry) {
	if b.bySubject == nil {
		b.bySubject, b.entries = map[string][]api.AfterActionReason{}, map[string][]uint64{}
	}
	if slices.ContainsFunc(b.bySubject[subject], func(r api.AfterActionReason) bool { return r.Kind == kind }) {
		return
	}
	r := api.AfterActionReason{Kind: kind, Subject: subject, At: e.At.UTC(), Entry: e.Seq}
	b.reasons, b.bySubject[subject] = append(b.reasons, r), append(b.bySubject[subject], r)
}

// RequireFor notes a hard stop or a use of break-glass. d is the decision that it is about, or nil.
func (b *Book) RequireFor(v *api.Review, d *incident.Decision) {
	e := ledger.Entry{Seq: v.Entry, At: v.At}
	switch {
	case v.Of == "pull":
		b.Require(Stop, v.Subject, e)
	case d != nil && d.Incident != "":
		b.Require(BreakGlass, d.Incident, e)
	case strings.HasPrefix(v.Subject, "c-"):
		b.Require(BreakGlass, v.Subject, e)
	default:
		b.Require(BreakGlass, v.ID, e)
	}
}

// See looks at a folded entry that is about these corrections.
func (b *Book) See(e ledger.Entry, corrections []string) {
	b.seeBeside(e)
	kind := reasonIn(e)
	for _, id := range corrections {
		if kind != "" {
			b.Require(kind, id, e)
		}
		if len(b.bySubject[id]) > 0 {
			b.entries[id] = append(b.entries[id], e.Seq)
		}
	}
}

// IsBeside reports whether Beside can return entries of a type.
func IsBeside(kind string) bool {
	return kind == measure.TypeExposure || kind == (*notice.Settled)(nil).Type() || strings.HasPrefix(kind, "after_action.")
}

// seeBeside notes an entry that Beside or Verdict returns.
func (b *Book) seeBeside(e ledger.Entry) {
	isVerdict := e.Type == "review.concluded"
	if !isVerdict && !IsBeside(e.Type) {
		return
	}
	var of struct {
		Review   string `json:"review"`
		Incident string `json:"incident"`
		ID       string `json:"id"`

		Totals map[string]notice.Totals `json:"totals"`
	}
	_ = json.Unmarshal(e.Body, &of) // it has been folded
	if b.beside == nil {
		b.beside, b.verdicts = map[string][]uint64{}, map[string]uint64{}
	}
	for id, t := range of.Totals {
		if t.Failed > 0 {
			b.beside[id] = append(b.beside[id], e.Seq)
		}
	}
	if id := cmp.Or(of.Review, of.Incident); isVerdict {
		b.verdicts[of.ID] = e.Seq
	} else if b.Get(id).Completion != nil {
		b.beside[id] = append(b.beside[id], e.Seq)
	}
}

// Beside returns the entries that have added to a review since it was first completed, or have counted its
// exposure again. For the id of a notice, it returns those that counted failed deliveries. A timeline may lack them.
func (b *Book) Beside(id string) []uint64 { return b.beside[id] }

// Verdict returns the entry that says whether a hard stop or a use of break-glass, such as v-1, was justified.
func (b *Book) Verdict(id string) uint64 { return b.verdicts[id] }

// reasonIn returns the kind of reason that an entry is for its corrections; "" if it is none.
func reasonIn(e ledger.Entry) string {
	switch e.Type {
	case recovery.TypeBreached:
		return Breach
	case verdict.Type:
		var c verdict.Change
		if json.Unmarshal(e.Body, &c) == nil {
			return map[string]string{verdict.Ineffective: Ineffective, verdict.TooWide: TooWide}[c.State]
		}
	case appeal.TypeDecided:
		var d appeal.Decided
		if json.Unmarshal(e.Body, &d) == nil && d.Outcome == appeal.Overturned {
			return Appeal
		}
	}
	return ""
}

// Reasons returns the events about a subject that require a review.
func (b *Book) Reasons(subject string) []api.AfterActionReason { return b.bySubject[subject] }

// ReasonsSince returns those about all subjects from a time on, oldest first.
func (b *Book) ReasonsSince(t time.Time) []api.AfterActionReason {
	i, _ := slices.BinarySearchFunc(b.reasons, t, func(r api.AfterActionReason, t time.Time) int { return r.At.Compare(t) })
	return b.reasons[i:]
}

// Entries returns the entries about a correction since it first required a review.
func (b *Book) Entries(correction string) []uint64 { return b.entries[correction] }

// Refusals returns the refused commands from a time on, oldest first.
func (b *Book) Refusals(since time.Time) []Refusal {
	i, _ := slices.BinarySearchFunc(b.refusals, since, func(r Refusal, t time.Time) int { return r.At.Compare(t) })
	return b.refusals[i:]
}

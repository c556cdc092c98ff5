package incident

import (
	"fmt"
	"slices"

	"andon/internal/lib/paged"
	"andon/internal/lib/words"
)

// Merged merges an incident into another. Both keep their history, and later changes belong to
// the second. Reopening the first undoes the merge: it gets back what it had, while the second
// keeps everything that was added since, including its severity.
type Merged struct {
	Incident string `json:"incident"`
	Into     string `json:"into"`
	Reason   string `json:"reason"`
}

// Type returns the entry's type.
func (*Merged) Type() string { return "incident.merged" }

const maxMerged = 100 // incidents that can be merged into one

func (x *Merged) take(b *Book, m Meta) (func(), error) {
	from, into := paged.Get(&b.incidents, x.Incident), paged.Get(&b.incidents, x.Into)
	if from == nil {
		return nil, notFound("incident", x.Incident)
	}
	if into == nil {
		return nil, &Error{Code: CodeNotFound, Field: "into", Detail: DescribeMissing("incident", x.Into)}
	}
	if from == into {
		return nil, wrong("into", "You cannot merge an incident into itself. Pass two different incidents.")
	}
	for _, in := range []*Incident{from, into} {
		if in.MergedInto != "" {
			return nil, mergedAlready(in)
		}
	}
	if into.Status == StatusClosed {
		return nil, refuseClosed("into", into.ID)
	}
	if from.Kind != into.Kind {
		return nil, wrong("into", fmt.Sprintf("Exercises and real incidents cannot be mixed. %s is an %s, but %s is an %s.", from.ID, from.Kind, into.ID, into.Kind))
	}
	if !into.Marking.narrower(from.Marking) {
		return nil, &Error{Code: CodeState, Field: "into", Detail: "Incident " + from.ID + " is more confidential than " + into.ID + ", so merging would expose it.", Hint: "Limit who can see " + into.ID + " first, or merge in the other direction."}
	}
	if n := len(b.family(from)) + len(b.family(into)); n > maxMerged {
		return nil, &Error{Code: CodeFull, Detail: fmt.Sprintf("This merge would combine %d incidents, but the limit is %d.", n, maxMerged)}
	}
	if err := text("reason", x.Reason, MaxReason); err != nil {
		return nil, err
	}
	return func() {
		from.MergedInto = into.ID
		b.end(from, closeMerged, m)
		into.Merged = append(into.Merged, from.ID)
		into.Harm = mergeFacts(into.Harm, from.Harm)
		if from.Lowered.Worse(into.Lowered) {
			into.Lowered = from.Lowered
		}
		severityBefore := into.Severity
		if from.Severity.Worse(into.Severity) {
			into.Severity = from.Severity
		}
		if floor := FloorOf(into.Harm); floor.Worse(into.Severity) {
			into.Severity = floor
		}
		if into.Severity != severityBefore {
			into.LastTransition = Transition{m, TransitionSeverity}
		}
		into.Subject.Add(from.Subject)
		into.Redactions = ListRedactions([]*Incident{into, from})
		from.entry(m)
		from.name(m.Seq, into.ID)
		into.entry(m)
		if a, ok := from.Time("first_signal_at"); ok && !a.Value.IsZero() {
			if z, ok := into.Time("first_signal_at"); !ok || a.Value.Before(z.Value) {
				into.auto("first_signal_at", a.Value, a.Status, "taken from "+from.ID+", which was merged into this incident", m)
			}
		}
	}, nil
}

// mergeFacts merges facts. A fact counts if only one of the lists has ruled it out.
func mergeFacts(a, b []Fact) []Fact {
	out := slices.Clone(a)
	for _, f := range b {
		i := slices.IndexFunc(out, func(x Fact) bool { return x.Harm == f.Harm })
		switch {
		case i < 0:
			out = append(out, f)
		case out[i].Status == FactRuledOut, f.Status == FactKnown:
			out[i] = f
		}
	}
	return withFacts(nil, out)
}

// SplitSpec describes a part of an incident that becomes a separate incident, with some of its
// corrections.
type SplitSpec struct {
	OpenSpec
	Entries []uint64 `json:"entries,omitempty"` // timeline entries that the new incident gets, too
	Reason  string   `json:"reason"`
}

// Split creates an incident from a part of another. Its entries stay on both timelines.
type Split struct {
	Incident string `json:"incident"` // id of the new incident
	From     string `json:"from"`
	SplitSpec
}

// Type returns the entry's type.
func (*Split) Type() string { return "incident.split" }

const maxSplitEntries = 10_000

func (x *Split) take(b *Book, m Meta) (func(), error) {
	from := paged.Get(&b.incidents, x.From)
	if from == nil {
		return nil, notFound("incident", x.From)
	}
	if err := x.check(); err != nil {
		return nil, err
	}
	if err := b.next("incident", x.Incident, b.NextIncident()); err != nil {
		return nil, err
	}
	if from.Status == StatusClosed && from.MergedInto == "" {
		return nil, refuseClosed("", from.ID)
	}
	if x.Kind != "" && x.Kind != from.Kind {
		return nil, wrong("kind", "You cannot split an exercise from a real incident, or a real incident from an exercise.", string(from.Kind))
	}
	if len(x.Cases) > 0 {
		return nil, wrong("cases", "Cases stay with the original incident when you split it. Omit the cases.")
	}
	if x.Marking != nil && !x.Marking.narrower(from.Marking) {
		return nil, wrong("marking", "The new incident cannot be visible to more people than incident "+from.ID+". Split it first, then change who can see it.")
	}
	if err := text("reason", x.Reason, MaxReason); err != nil {
		return nil, err
	}
	if len(x.Entries) > maxSplitEntries {
		return nil, wrong("entries", fmt.Sprintf("The split lists %d timeline entries, but the limit is %d.", len(x.Entries), maxSplitEntries))
	}
	for i, seq := range x.Entries {
		if _, ok := slices.BinarySearch(from.Entries, seq); !ok {
			return nil, wrong(fmt.Sprintf("entries[%d]", i), fmt.Sprintf("Entry %d is not on the timeline of incident %s. Check the entry number.", seq, from.ID))
		}
	}
	for i, id := range x.Corrections {
		if !slices.ContainsFunc(from.Corrections, func(c LinkedCorrection) bool { return c.ID == id }) {
			return nil, wrong(fmt.Sprintf("corrections[%d]", i), "Correction "+words.QuoteInput(id)+" does not belong to incident "+from.ID+", so the split cannot move it.")
		}
	}
	in := x.make(x.Incident, m)
	in.Kind, in.SplitFrom = from.Kind, from.ID
	in.InternalUse = from.InternalUse
	if in.Marking == nil {
		in.Marking = from.Marking
	}
	return func() {
		in.Entries = slices.Compact(slices.Sorted(slices.Values(x.Entries)))
		for _, seq := range in.Entries {
			in.mark(seq, from.marked[seq].Marking, from.marked[seq].by)
		}
		from.Corrections = slices.DeleteFunc(from.Corrections, func(c LinkedCorrection) bool {
			if !slices.Contains(x.Corrections, c.ID) {
				return false
			}
			in.Corrections = append(in.Corrections, c)
			paged.Set(&b.of, c.ID, new(in.ID))
			return true
		})
		from.Splits = append(from.Splits, in.ID)
		b.add(in, m)
		in.LastTransition = Transition{m, TransitionSplit}
		from.entry(m)
		from.name(m.Seq, in.ID)
	}, nil
}

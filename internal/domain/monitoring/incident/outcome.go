package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
)

// TriggerSource and the name of a trigger are the source of the signals about its firings.
const TriggerSource = "trigger:"

// Verdict says whether a case was worth looking at.
type Verdict int

// The verdicts.
const (
	NotJudged Verdict = iota
	Right
	InVain
)

// Verdict judges a case. It was right if it was closed as true positive or near miss, or became a
// real incident: one that an operator opened, or that was resolved. It was in vain if it or its
// incident was closed as false positive or benign. Nothing else counts, so an incident that a trigger
// opened says nothing until it is closed.
func (b *Book) Verdict(k *Case) Verdict {
	reason, opened := k.Closing, false
	if k.Status == CasePromoted {
		reason, opened = b.root(paged.Get(&b.incidents, k.Incident)).Closing, Meta{Actor: paged.Get(&b.incidents, k.Incident).OpenedBy}.ByOperator()
	}
	switch {
	case k.Exercise:
	case reason == "true_positive", reason == CloseNearMiss, reason == CloseResolved, opened && (reason == "" || reason == CloseNoAction):
		return Right
	case reason == CloseFalsePositive, reason == CloseBenign:
		return InVain
	}
	return NotJudged
}

// Rating counts verdicts.
type Rating struct {
	Right  int `json:"right"`
	Judged int `json:"judged"` // right or in vain
}

// Add counts a verdict n times; a negative n takes it back.
func (r *Rating) Add(v Verdict, n int) {
	if v != NotJudged {
		r.Judged += n
	}
	if v == Right {
		r.Right += n
	}
}

// Says returns "7 of 9", with a percentage from ten judged cases on; "" if none was judged.
func (r Rating) Says() string {
	switch {
	case r.Judged == 0:
		return ""
	case r.Judged < 10:
		return fmt.Sprintf("%d of %d", r.Right, r.Judged)
	}
	return fmt.Sprintf("%d of %d (%.0f%%)", r.Right, r.Judged, 100*float64(r.Right)/float64(r.Judged))
}

// Outcome says how often a source was right. Exercises are not counted.
type Outcome struct {
	Source   string         `json:"source"`
	Type     string         `json:"type"`
	Trigger  string         `json:"trigger,omitempty"` // name of the trigger that the source is
	Signals  int            `json:"signals"`
	Repeats  int            `json:"repeats"`
	Cases    int            `json:"cases"`
	Open     int            `json:"open"`
	Promoted int            `json:"promoted"` // number that are part of an open incident
	Closed   map[string]int `json:"closed"`   // by reason, of the case or of its incident
	Rating
	Precision *float64 `json:"precision,omitempty"` // right divided by judged; it means little below ten judged cases
}

// Outcomes rates each source and type by the verdicts on its cases, for cases for which sees returns
// true. Signals and repeats are those of the ledger.
func (b *Book) Outcomes(sees func(*Case) bool) []Outcome {
	type key struct{ source, kind string }
	by := map[key]*Outcome{}
	for k := range b.Cases() {
		if k.Exercise || !sees(k) {
			continue
		}
		reason := k.Closing
		if k.Status == CasePromoted {
			reason = b.root(paged.Get(&b.incidents, k.Incident)).Closing
		}
		seen := map[key]bool{}
		for _, id := range k.Signals {
			s := paged.Get(&b.signals, id)
			at := key{s.Source, s.Type}
			o := by[at]
			if o == nil {
				o = &Outcome{Source: s.Source, Type: s.Type, Closed: map[string]int{}}
				if name, ok := strings.CutPrefix(s.Source, TriggerSource); ok {
					o.Trigger = name
				}
				by[at] = o
			}
			o.Signals += int(s.Weight)
			o.Repeats += s.Count - 1
			if seen[at] {
				continue
			}
			seen[at] = true
			o.Cases++
			o.Add(b.Verdict(k), 1)
			switch {
			case reason != "":
				o.Closed[reason]++
			case k.Status == CasePromoted:
				o.Promoted++
			default:
				o.Open++
			}
		}
	}
	out := make([]Outcome, 0, len(by))
	for _, o := range by {
		if o.Judged > 0 {
			o.Precision = new(float64(o.Right) / float64(o.Judged))
		}
		out = append(out, *o)
	}
	slices.SortFunc(out, func(a, b Outcome) int { return cmp.Or(cmp.Compare(a.Source, b.Source), cmp.Compare(a.Type, b.Type)) })
	return out
}

// Pattern is a kind of near miss, with its incidents.
type Pattern struct {
	Pattern   string   `json:"pattern"`
	Count     int      `json:"count"`
	Barriers  []string `json:"barriers"`
	Incidents []string `json:"incidents"`
	LastAt    string   `json:"last_at"`
}

// NearMisses returns the near misses by pattern, the most frequent first, for incidents for
// which sees returns true. Exercises are not counted.
func (b *Book) NearMisses(sees func(*Incident) bool) []Pattern {
	by := map[string]*Pattern{}
	for _, in := range b.Incidents() {
		if in.NearMiss == nil || in.Kind == Exercise || in.MergedInto != "" || !sees(in) {
			continue
		}
		p := by[in.NearMiss.Pattern]
		if p == nil {
			p = &Pattern{Pattern: in.NearMiss.Pattern}
			by[in.NearMiss.Pattern] = p
		}
		p.Count++
		p.Incidents = append(p.Incidents, in.ID)
		p.LastAt = in.OpenedAt.UTC().Format(time.RFC3339)
		p.Barriers = slicesx.AppendUnique(p.Barriers, in.NearMiss.Barrier)
	}
	out := make([]Pattern, 0, len(by))
	for _, p := range by {
		out = append(out, *p)
	}
	slices.SortFunc(out, func(a, b Pattern) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Pattern, b.Pattern))
	})
	return out
}

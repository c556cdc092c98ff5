// Package assessment keeps the history of each correction's verdict, so that a document can say what held at the time
// that it describes. It does no I/O.
//
// Guarantees:
//   - The history has only verdicts and the codes of doubts, so it names no caller and no gateway.
//   - A correction without a history has the verdict Unknown. Release 0.4 and earlier recorded only failures, so none
//     of their entries makes a correction verified.
//   - The number of entries is bounded; see FindDue.
package assessment

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"andon/api"
	"andon/internal/lib/paged"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/ledger"
)

// Unknown is the verdict of a correction about which nothing is recorded.
const Unknown api.Verdict = ""

// Finding is an assessment without its texts. The zero value has the verdict Unknown.
type Finding struct {
	Verdict api.Verdict
	Doubts  []api.DoubtCode // sorted, each once
}

// Reduce returns the verdict of an assessment and the codes of its doubts. a may be nil.
func Reduce(a *api.Assessment) Finding {
	if a == nil {
		return Finding{}
	}
	codes := slicesx.Map(a.Doubts, func(d api.Doubt) api.DoubtCode { return d.Code })
	return Finding{a.Verdict, slicesx.Union(codes)}
}

// Conclude returns the finding that follows from some doubts. Without any, the verdict is Unknown, because the absence
// of a doubt proves nothing.
func Conclude(doubts ...api.DoubtCode) Finding {
	switch {
	case slices.ContainsFunc(doubts, IsFailure):
		return Finding{api.VerdictFailed, slicesx.Union(doubts)}
	case len(doubts) > 0:
		return Finding{api.VerdictDoubtful, slicesx.Union(doubts)}
	}
	return Finding{}
}

// IsFailure reports whether a doubt makes the verdict failed.
func IsFailure(code api.DoubtCode) bool {
	return code == api.DoubtProbeFailed || code == api.DoubtSourceBypassed || code == api.DoubtStoppedModelServed
}

// IsVerified reports whether the verdict is verified.
func (f Finding) IsVerified() bool { return f.Verdict == api.VerdictVerified }

// HasFailed reports whether the verdict is failed.
func (f Finding) HasFailed() bool { return f.Verdict == api.VerdictFailed }

// Equal reports whether two findings have the same verdict and the same doubts.
func (f Finding) Equal(other Finding) bool {
	return f.Verdict == other.Verdict && slices.Equal(f.Doubts, other.Doubts)
}

// With returns the finding with more doubts.
func (f Finding) With(doubts ...api.DoubtCode) Finding {
	return Conclude(slices.Concat(f.Doubts, doubts)...)
}

// Without returns the finding without a doubt. If that was the only one, the verdict becomes Unknown.
func (f Finding) Without(code api.DoubtCode) Finding {
	if !slices.Contains(f.Doubts, code) {
		return f
	}
	return Conclude(slicesx.Filter(f.Doubts, func(other api.DoubtCode) bool { return other != code })...)
}

// Explain returns the doubts as a clause that can follow "because", or "" if there are none.
func (f Finding) Explain() string {
	if len(f.Doubts) == 0 {
		return ""
	}
	return words.And(slicesx.Map(f.Doubts, api.DoubtCode.Summary))
}

// Expand returns the finding as an assessment with a general text for each doubt, or nil if the verdict is Unknown.
func (f Finding) Expand() *api.Assessment {
	if f.Verdict == Unknown {
		return nil
	}
	a := &api.Assessment{Verdict: f.Verdict, Doubts: []api.Doubt{}}
	for _, code := range f.Doubts {
		a.Doubts = append(a.Doubts, api.Doubt{Code: code, Text: words.Capital(code.Summary()) + "."})
	}
	return a
}

// TypeChanged is the type of the ledger entry whose body is a Changed.
const TypeChanged = "effect.assessed"

// Changed says that some corrections have a new verdict or other doubts. One entry serves many corrections, because a
// gateway's trouble affects them all at once.
type Changed struct {
	Corrections []string        `json:"corrections"`
	Verdict     api.Verdict     `json:"verdict"`
	Doubts      []api.DoubtCode `json:"doubts,omitempty"`
	// LastedSeconds is how long the doubts had already lasted, because they are recorded only after SettleTime.
	LastedSeconds int64 `json:"lasted_seconds,omitzero"`
}

// Text describes the entry.
func (c Changed) Text() string {
	text := "the verdict of " + words.Few(c.Corrections, 5) + " was recorded as " + string(c.Verdict)
	return words.Join(", because ", text, Finding{Doubts: c.Doubts}.Explain())
}

// Change is one step in the history of a correction's verdict.
type Change struct {
	Finding
	At        time.Time
	Entry     uint64
	IsTooWide bool // it failed only because it restricted more requests than intended
}

// Changes is the recorded history of one correction, oldest first.
type Changes []Change

// Last returns the newest change. Its verdict is Unknown if there is none.
func (c Changes) Last() Change {
	if len(c) == 0 {
		return Change{}
	}
	return c[len(c)-1]
}

// FindFirstVerified returns the first change to the verdict verified, or nil.
func (c Changes) FindFirstVerified() *Change {
	return slicesx.FindPointer(c, func(x *Change) bool { return x.IsVerified() })
}

// Book holds the histories in the ledger. The zero value is empty.
type Book struct {
	changes paged.Map[string, []Change] // by correction
}

// Of returns the history of a correction. The result must not be changed.
func (b *Book) Of(id string) Changes { return paged.Value(&b.changes, id) }

// Fold checks an entry of TypeChanged, and returns the function that applies it.
func (b *Book) Fold(e ledger.Entry, c Changed) (func(), error) {
	if len(c.Corrections) == 0 {
		return nil, errors.New("a verdict must name a correction")
	}
	if !slices.Contains([]api.Verdict{api.VerdictVerified, api.VerdictDoubtful, api.VerdictFailed}, c.Verdict) {
		return nil, fmt.Errorf("%q is not a verdict that can be recorded", c.Verdict)
	}
	return func() {
		for _, id := range c.Corrections {
			began := e
			if c.LastedSeconds > 0 {
				began.At = timex.Later(e.At.Add(-time.Duration(c.LastedSeconds)*time.Second), b.Of(id).Last().At)
			}
			b.Set(began, id, Finding{c.Verdict, slicesx.Union(c.Doubts)})
		}
	}, nil
}

// Set records that an entry has given a correction a finding.
func (b *Book) Set(e ledger.Entry, id string, found Finding) {
	isTooWide := b.Of(id).Last().IsTooWide && slices.Contains(found.Doubts, api.DoubtProbeFailed)
	b.add(e, id, Change{Finding: found, IsTooWide: isTooWide})
}

// AddBypass records that an entry reports a bypass of a stop.
func (b *Book) AddBypass(e ledger.Entry, id string) {
	b.Set(e, id, b.Of(id).Last().With(api.DoubtSourceBypassed))
}

// AddProbeFailure records that an entry reports failed probes.
func (b *Book) AddProbeFailure(e ledger.Entry, id string, isTooWide bool) {
	b.add(e, id, Change{Finding: b.Of(id).Last().With(api.DoubtProbeFailed), IsTooWide: isTooWide})
}

// EndProbeFailure records that an entry reports successful probes. That alone does not make a correction verified.
func (b *Book) EndProbeFailure(e ledger.Entry, id string) {
	b.Set(e, id, b.Of(id).Last().Without(api.DoubtProbeFailed))
}

func (b *Book) add(e ledger.Entry, id string, change Change) {
	change.IsTooWide = change.IsTooWide && !slicesx.Overlap(change.Doubts, []api.DoubtCode{api.DoubtSourceBypassed, api.DoubtStoppedModelServed})
	last := b.Of(id).Last()
	if last.Equal(change.Finding) && last.IsTooWide == change.IsTooWide {
		return
	}
	change.At = e.At.UTC()
	change.Entry = e.Seq
	paged.AppendTo(&b.changes, id, change)
}

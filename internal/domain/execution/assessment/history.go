package assessment

import (
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// History is all that a document may know about whether a correction has worked. The zero value means that nothing is
// known.
type History struct {
	Finding           // the present assessment, or the last one of a correction that has ended
	Recorded  Changes // the changes in the ledger, which can lag behind Finding
	IsApplied bool    // a gateway has applied at least some of the correction to real requests
	HasEnded  bool
}

// ReadEnded returns what the ledger alone says about a correction that has ended. It leaves out IsApplied.
func ReadEnded(recorded Changes) History {
	return History{Finding: recorded.Last().Finding, Recorded: recorded, HasEnded: true}
}

// IsTooWide reports whether a correction has failed only because it restricts more requests than intended.
func (h History) IsTooWide() bool {
	return h.HasFailed() && h.Recorded.Last().IsTooWide
}

// WasNeverEnforced reports whether there are doubts about a correction that no gateway is known to have applied.
func (h History) WasNeverEnforced() bool {
	return len(h.Doubts) > 0 && !h.IsApplied && h.Recorded.FindFirstVerified() == nil
}

// Describe returns the verdict as the rest of a sentence about the correction, such as "is not verified, because …".
func (h History) Describe() string {
	switch {
	case h.IsVerified() && h.HasEnded:
		return "was verified when it ended"
	case h.IsVerified():
		return "is verified"
	case h.HasFailed():
		return "has failed, because " + h.Explain()
	case len(h.Doubts) > 0:
		return "is not verified, because " + h.Explain()
	case h.Verdict == api.VerdictPending && !h.HasEnded:
		return "is not verified yet"
	}
	return "has an unknown verdict, because the audit log does not show whether it worked"
}

// Lapse is a period in which a correction had the verdict doubtful, or one in which it had the verdict failed.
type Lapse struct {
	Finding // with every doubt of the period

	From, Until time.Time // Until is zero if no end is recorded
	Entry       uint64    // the entry with which it began
	IsTooWide   bool      // it failed only by restricting more requests than intended
}

// ListLapses returns the recorded periods with doubts, oldest first.
func (c Changes) ListLapses() (lapses []Lapse) {
	var open *Lapse
	for _, change := range c {
		if open != nil && open.Verdict != change.Verdict {
			open.Until = change.At
			open = nil
		}
		if len(change.Doubts) == 0 {
			continue
		}
		if open == nil {
			lapses = append(lapses, Lapse{From: change.At, Entry: change.Entry, IsTooWide: true})
			open = &lapses[len(lapses)-1]
		}
		open.Finding = open.With(change.Doubts...)
		open.IsTooWide = open.IsTooWide && change.IsTooWide
	}
	return lapses
}

// ListFailures returns the recorded periods with the verdict failed, oldest first.
func (c Changes) ListFailures() []Lapse {
	return slicesx.Filter(c.ListLapses(), func(l Lapse) bool { return l.HasFailed() })
}

// ListEarlier returns the periods with a verdict that the present assessment does not already describe.
func (h History) ListEarlier(verdict api.Verdict) []Lapse {
	return slicesx.Filter(h.Recorded.ListLapses(), func(l Lapse) bool {
		isPresent := l.Until.IsZero() && h.With(l.Doubts...).Equal(h.Finding)
		return l.Verdict == verdict && !isPresent
	})
}

// Merge returns the doubts of several periods as one finding.
func Merge(lapses []Lapse) (all Finding) {
	for _, l := range lapses {
		all = all.With(l.Doubts...)
	}
	return all
}

// DescribePeriods says when there were lapses, as a phrase such as "from A until B". There must be at least one.
func DescribePeriods(lapses []Lapse, format func(time.Time) string) string {
	from := format(lapses[0].From)
	end := lapses[len(lapses)-1].Until
	periods := words.Plural(int64(len(lapses)), "period")
	switch {
	case end.IsZero() && len(lapses) == 1:
		return "for some time after " + from
	case end.IsZero():
		return "in " + periods + " after " + from
	case format(end) == from:
		return "briefly at " + from
	case len(lapses) == 1:
		return "from " + from + " until " + format(end)
	}
	return "in " + periods + " between " + from + " and " + format(end)
}

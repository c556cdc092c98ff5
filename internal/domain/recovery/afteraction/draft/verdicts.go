package draft

import (
	"time"

	"andon/api"
	"andon/internal/domain/execution/assessment"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

func formatVerdictTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// describeVerdict says whether a correction is known to work, and when that was different.
func describeVerdict(h assessment.History) string {
	text := "The correction " + describeLastVerdict(h) + "."
	if failures := h.ListEarlier(api.VerdictFailed); len(failures) > 0 {
		text += " It had failed " + describeLapses(failures)
	}
	if doubts := h.ListEarlier(api.VerdictDoubtful); len(doubts) > 0 {
		text += " It was not verified " + describeLapses(doubts)
	}
	return text
}

// describeLastVerdict dates the doubts of an ended correction, because they may no longer be true.
func describeLastVerdict(h assessment.History) string {
	if h.HasEnded && !h.IsVerified() && !h.HasFailed() && len(h.Doubts) > 0 {
		return h.Describe() + " (as of the time when it ended)"
	}
	return h.Describe()
}

func describeLapses(lapses []assessment.Lapse) string {
	return assessment.DescribePeriods(lapses, formatVerdictTime) + ", when Andon reported that " + assessment.Merge(lapses).Explain() + "."
}

// describeFailures returns a key event for the first failure of each correction.
func (f *Facts) describeFailures() (out []api.Sentence) {
	for i := range f.Corrections {
		c := &f.Corrections[i]
		if failures := c.Assessed.Recorded.ListFailures(); len(failures) > 0 && len(out) < maxNamed {
			first := failures[0]
			out = append(out, api.Sentence{At: first.From, Text: "Correction " + c.ID + " failed, because " + first.Explain() + ".", Entries: []uint64{first.Entry}})
		}
	}
	return out
}

// describeDoubtful names the first correction that has a doubt or has ever failed, for the first page.
func (f *Facts) describeDoubtful() string {
	doubtful := slicesx.Filter(f.Corrections, func(c Correction) bool {
		return len(c.Assessed.Doubts) > 0 || len(c.Assessed.Recorded.ListFailures()) > 0
	})
	if len(doubtful) == 0 {
		return ""
	}
	first := &doubtful[0]
	text := words.Capital(first.Name())
	if len(first.Assessed.Doubts) > 0 {
		text += " " + describeLastVerdict(first.Assessed) + "."
	} else {
		text += " had failed " + describeLapses(first.Assessed.Recorded.ListFailures())
	}
	if more := len(doubtful) - 1; more > 0 {
		text += " Andon also has doubts about " + words.Plural(int64(more), "other correction") + "."
	}
	return text
}

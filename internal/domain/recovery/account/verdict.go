package account

import (
	"slices"
	"time"

	"andon/api"
	"andon/internal/domain/execution/assessment"
)

// describeVerdict says why a measure is not verified, and whether it has ever failed. The result is empty if there is
// nothing to say, and otherwise begins with a space.
func describeVerdict(h assessment.History) (text string) {
	switch {
	case h.IsVerified():
	case h.IsTooWide():
		text = " Our checks found that it restricted more requests than intended."
	case h.HasFailed():
		text = " Our checks found that it was not fully effective, because " + h.Explain() + "."
	case h.WasNeverEnforced():
		text = " However, this measure was not enforced, because " + h.Explain() + "."
	case len(h.Doubts) > 0 && h.HasEnded:
		text = " We could not verify that it was effective, because " + h.Explain() + " (as of the time when the measure ended)."
	case len(h.Doubts) > 0:
		text = " We could not verify that it was effective, because " + h.Explain() + "."
	case h.Verdict == api.VerdictPending && !h.HasEnded:
		text = " We have not yet verified that it is effective."
	default:
		text = " It is unknown whether it was effective, because our records do not show that."
	}
	if failures := h.ListEarlier(api.VerdictFailed); len(failures) > 0 {
		finding := "was not fully effective"
		if !slices.ContainsFunc(failures, func(l assessment.Lapse) bool { return !l.IsTooWide }) {
			finding = "restricted more requests than intended"
		}
		text += " Our checks found that it " + finding + " " + describeLapses(failures)
	}
	return text
}

// briefDoubts is how long a measure may have been in doubt altogether before a summary says so. Checks take a moment
// after each change.
const briefDoubts = time.Minute

// describeLastingDoubts is describeEarlierDoubts, unless the doubts were brief.
func describeLastingDoubts(h assessment.History) string {
	lapses := h.ListEarlier(api.VerdictDoubtful)
	var total time.Duration
	for _, l := range lapses {
		total += l.Until.Sub(l.From)
		if l.Until.IsZero() || total >= briefDoubts {
			return describeEarlierDoubts(lapses)
		}
	}
	return ""
}

// describeEarlierDoubts says when a measure was in doubt, in sentences that begin with a space. The wait for a partner
// has a sentence of its own, because every stop of a hosted model begins with it.
func describeEarlierDoubts(lapses []assessment.Lapse) string {
	if len(lapses) == 0 {
		return ""
	}
	if slices.Equal(assessment.Merge(lapses).Doubts, []api.DoubtCode{api.DoubtPartnerUnconfirmed}) {
		return " We then waited " + assessment.DescribePeriods(lapses, formatTime) + " for a partner that hosts the model to confirm its own stop."
	}
	return " We could not verify its full effect " + assessment.DescribePeriods(lapses, formatTime) + ", when our systems reported that " + assessment.Merge(lapses).Explain() + "."
}

// describeLapses gives the periods of some failures, and their causes.
func describeLapses(lapses []assessment.Lapse) string {
	return assessment.DescribePeriods(lapses, formatTime) + ". At that time, our systems reported that " + assessment.Merge(lapses).Explain() + "."
}

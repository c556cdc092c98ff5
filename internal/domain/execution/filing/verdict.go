package filing

import (
	"slices"

	"andon/api"
	"andon/internal/domain/execution/assessment"
)

// describeVerdict says in which ways a measure is not known to have worked. The result is empty if the measure has
// always been verified, and otherwise begins with a space.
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
	if doubts := h.ListEarlier(api.VerdictDoubtful); len(doubts) > 0 {
		text += " " + describeEarlierDoubts(doubts)
	}
	return text
}

// describeEarlierDoubts has a sentence of its own for the wait for a partner, with which every stop of a hosted model begins.
func describeEarlierDoubts(lapses []assessment.Lapse) string {
	if slices.Equal(assessment.Merge(lapses).Doubts, []api.DoubtCode{api.DoubtPartnerUnconfirmed}) {
		return "We then waited " + assessment.DescribePeriods(lapses, FormatTime) + " for a partner that hosts the model to confirm its own stop."
	}
	return "Its effect was in doubt " + describeLapses(lapses)
}

func describeLapses(lapses []assessment.Lapse) string {
	return assessment.DescribePeriods(lapses, FormatTime) + ". At that time, our systems reported that " + assessment.Merge(lapses).Explain() + "."
}

// describeStanding says that a measure has not ended. Only a verified one is said to be in place.
func describeStanding(h assessment.History) string {
	if h.IsVerified() {
		return "This measure is still in place."
	}
	return "We have not withdrawn this measure."
}

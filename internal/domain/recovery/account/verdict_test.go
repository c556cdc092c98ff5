package account

import (
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/execution/assessment"
)

func TestVerdict_DatesTheDoubtsOfAnEndedMeasure(t *testing.T) {
	t.Parallel()
	h := assessment.History{Finding: assessment.Conclude("new_code"), IsApplied: true, HasEnded: true}
	expectText(t, describeVerdict(h), "as of the time when the measure ended")
}

func TestVerdict_SaysThatWeWaitedForAPartner(t *testing.T) {
	t.Parallel()
	lapses := []assessment.Lapse{{Finding: assessment.Conclude(api.DoubtPartnerUnconfirmed), From: began, Until: began.Add(time.Hour)}}
	expectText(t, describeEarlierDoubts(lapses), "We then waited from 2026-12-01 00:00 UTC until 2026-12-01 01:00 UTC for a partner")
	lapses[0].Finding = lapses[0].With(api.DoubtObserving)
	expectText(t, describeEarlierDoubts(lapses), "could not verify its full effect", "only observes", "a partner")
}

package filing

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/recovery/account"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/domain/recovery/measure"
)

func TestFill_OnlyAVerifiedMeasureIsInPlace(t *testing.T) {
	t.Parallel()
	began := parseTime("2026-12-01")
	verified := assessment.Finding{Verdict: api.VerdictVerified}
	bypassed := assessment.Conclude(api.DoubtSourceBypassed)
	tooWide := assessment.Conclude(api.DoubtProbeFailed)
	repaired := assessment.Changes{{Finding: bypassed, At: began}, {Finding: verified, At: began.Add(time.Hour)}}
	for want, assessed := range map[string]assessment.History{
		"sim-large. This measure is still in place.":                                {Finding: verified},
		"not fully effective from 2026-12-01 00:00 UTC until 2026-12-01 01:00 UTC":  {Finding: verified, Recorded: repaired},
		"Our checks found that it was not fully effective, because the model's":     {Finding: bypassed},
		"restricted more requests than intended":                                    {Finding: tooWide, Recorded: assessment.Changes{{Finding: tooWide, IsTooWide: true}}},
		"was not enforced, because a gateway only observes":                         {Finding: assessment.Conclude(api.DoubtObserving)},
		"could not verify that it was effective, because it has the doubt new_code": {Finding: assessment.Conclude("new_code"), IsApplied: true},
		"not yet verified":                    {Finding: assessment.Finding{Verdict: api.VerdictPending}},
		"is unknown whether it was effective": {},
	} {
		stop := correction.Correction{Kind: correction.Stop, Scope: correction.Scope{Models: []string{"sim-large"}}}
		r := Record{Facts: &draft.Facts{
			Account: account.Account{Now: began.Add(2 * time.Hour), Measures: []account.Measure{
				{Correction: stop, Assessed: assessed, Times: &measure.Restriction{From: began}},
			}},
		}}
		text := r.Fill()["response"].Text
		if !strings.Contains(text, want) || strings.Contains(text, "still in place") != assessed.IsVerified() {
			t.Errorf("want %q in %q", want, text)
		}
	}
}

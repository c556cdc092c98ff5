package filing

import (
	"testing"

	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/recovery/afteraction/draft"
)

func TestFill_SaysWhatANoticeTold(t *testing.T) {
	t.Parallel()
	r := Record{Facts: &draft.Facts{}}
	for _, n := range []notice.Written{
		{Kind: notice.First, Shown: &notice.Shown{Reason: "We are investigating a fault."}},
		{Kind: notice.Update, Commitment: "typed"},
		{Kind: notice.Last},
	} {
		n.Audience, n.Corrections = notice.Customers, []string{"c-1"}
		r.Facts.Notices = append(r.Facts.Notices, notice.Notice{Written: n, ReleasedAt: parseTime("2026-12-01")})
	}
	expectText(t, r.Fill()["response"].Text, "concerned the restrictions on access. The reason that it gave was “We are investigating a fault.”\n",
		"not included in this report", "said that restrictions had ended")
}

func TestFill_QuotesThePostmortemsCause(t *testing.T) {
	t.Parallel()
	r := Record{Facts: &draft.Facts{Hypotheses: []string{"A cache was stale."}}}
	expectText(t, r.Fill()["root_cause"].Text, "A cache was stale.")
	r.Facts.Review.Findings.Cause = "A cache ignored the customer."
	if got := r.Fill()["root_cause"].Text; got != r.Facts.Review.Findings.Cause {
		t.Error(got)
	}
}

func TestFill_StatementHasWhatTheRegimeHasNoFieldFor(t *testing.T) {
	t.Parallel()
	r := Record{Regime: findRegime("us-ca-sb53"), Facts: &draft.Facts{}}
	r.Facts.Review.Findings.Cause = "A safeguard was removed"
	r.Facts.Review.Findings.Affected = "Nobody was harmed"
	expectText(t, r.Fill()["summary"].Text, "Nobody was harmed. A safeguard was removed.")
}

func TestVerdict_DatesTheDoubtsOfAnEndedMeasure(t *testing.T) {
	t.Parallel()
	h := assessment.History{Finding: assessment.Conclude("new_code"), IsApplied: true, HasEnded: true}
	expectText(t, describeVerdict(h), "as of the time when the measure ended")
}

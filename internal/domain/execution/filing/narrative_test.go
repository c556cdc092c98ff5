package filing

import (
	"testing"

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
	expectText(t, r.Fill()["response"].Text, "about the restrictions on access. The reason that it gave was “We are investigating a fault.”\n",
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

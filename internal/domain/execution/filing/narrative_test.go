package filing

import (
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/execution/assessment"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/recovery/afteraction/draft"
	"andon/internal/domain/recovery/measure"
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

// newEscalatedRecord returns the record of an SB 53 filing about a model that was limited, and stopped an hour later.
func newEscalatedRecord() Record {
	began := parseTime("2026-12-01")
	scope := correction.Scope{Models: []string{"sim-large"}}
	limit := correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "allow_only"}, Scope: scope}
	stop := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L4"}, Scope: scope}
	return Record{Regime: findRegime("us-ca-sb53"), Facts: &draft.Facts{
		Now:         began.Add(2 * time.Hour),
		Corrections: []draft.Correction{{Correction: limit}, {Correction: stop}},
		Measured:    measure.Incident{Restrictions: []*measure.Restriction{{From: began}, {From: began.Add(time.Hour)}}},
	}}
}

func TestFill_StatementKeepsTheContainmentBeforeAStop(t *testing.T) {
	t.Parallel()
	r := newEscalatedRecord()
	expectText(t, r.Fill()["summary"].Text, "At 2026-12-01 00:00 UTC, we limited access to", "At 2026-12-01 01:00 UTC, we stopped")
}

func TestFill_SaysThatAMeasureIsBeingLifted(t *testing.T) {
	t.Parallel()
	r := newEscalatedRecord()
	r.Facts.Corrections[1].IsBeingLifted = true
	for _, name := range []string{"summary", "response"} {
		limit, stop, _ := strings.Cut(r.Fill()[name].Text, "e stopped")
		if !strings.Contains(limit, "not withdrawn") || strings.Contains(stop, "not withdrawn") || !strings.Contains(stop, "lifting this measure in stages") {
			t.Errorf("the %s says %q of the limit, and %q of the stop", name, limit, stop)
		}
	}
}

func TestFill_SaysSentOnlyOfADeliveredNotice(t *testing.T) {
	t.Parallel()
	for want, totals := range map[string]*notice.Totals{"We sent": {Sent: 1}, "We tried to send": {Failed: 1}, "We began to send": nil} {
		written := notice.Written{Kind: notice.First, Audience: notice.Customers}
		r := Record{Facts: &draft.Facts{Notices: []notice.Notice{{Written: written, ReleasedAt: parseTime("2026-12-01"), Totals: totals}}}}
		expectText(t, r.Fill()["response"].Text, want+" a notice to customers")
	}
}

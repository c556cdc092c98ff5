package filing

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/execution/notice"
	"andon/internal/domain/recovery/account"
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

// newEscalatedRecord returns the record of an SB 53 filing about a model that was limited, and stopped an hour later.
func newEscalatedRecord() Record {
	began := parseTime("2026-12-01")
	scope := correction.Scope{Models: []string{"sim-large"}}
	limit := correction.Correction{Kind: correction.Access, Params: correction.Params{Mode: "allow_only"}, Scope: scope}
	stop := correction.Correction{Kind: correction.Stop, Params: correction.Params{Level: "L4"}, Scope: scope}
	return Record{Regime: findRegime("us-ca-sb53"), Facts: &draft.Facts{
		Account: account.Account{Now: began.Add(2 * time.Hour), Models: scope.Models, Measures: []account.Measure{
			{Correction: limit, Times: &measure.Restriction{From: began}},
			{Correction: stop, Times: &measure.Restriction{From: began.Add(time.Hour)}},
		}},
	}}
}

func TestFill_StatementKeepsTheContainmentBeforeAStop(t *testing.T) {
	t.Parallel()
	r := newEscalatedRecord()
	expectText(t, r.Fill()["summary"].Text, "At 2026-12-01 00:00 UTC, we limited access to", "At 2026-12-01 01:00 UTC, we stopped")
}

func TestFill_SaysSentOnlyOfADeliveredNotice(t *testing.T) {
	t.Parallel()
	for want, totals := range map[string]*notice.Totals{"We sent": {Sent: 1}, "We tried to send": {Failed: 1}, "We began to send": nil} {
		written := notice.Written{Kind: notice.First, Audience: notice.Customers}
		r := Record{Facts: &draft.Facts{Notices: []notice.Notice{{Written: written, ReleasedAt: parseTime("2026-12-01"), Totals: totals}}}}
		expectText(t, r.Fill()["response"].Text, want+" a notice to customers")
	}
}

func TestFill_SaysThatAMeasureIsBeingLifted(t *testing.T) {
	t.Parallel()
	r := newEscalatedRecord()
	r.Facts.Account.Measures[1].IsBeingLifted = true
	limit, stop, _ := strings.Cut(r.Fill()["response"].Text, "e stopped")
	if !strings.Contains(limit, "not withdrawn") || strings.Contains(stop, "not withdrawn") || !strings.Contains(stop, "lifting this measure in stages") {
		t.Errorf("the response says %q of the limit, and %q of the stop", limit, stop)
	}
	expectText(t, r.Fill()["summary"].Text, "We are lifting a restriction on the model sim-large in stages, but have not withdrawn another.")
}

func TestFill_NamesAnExposedVersionToAuthoritiesButNotInPublic(t *testing.T) {
	t.Parallel()
	r := newEscalatedRecord()
	r.Facts.Account.Tests = account.Tests{{Model: "sim-large", Version: "sim-large-2", Runs: 4, Failures: 1}}
	r.Facts.Account.Exposed = []api.ExposedVersion{{Model: "sim-large", Version: "sim-large-2"}}
	for regime, field := range map[string]string{"us-ca-sb53": "summary", "eu-ai-act": "summary", "eu-gpai-code": "response"} {
		r.Regime = findRegime(regime)
		expectText(t, r.Fill()[field].Text, "Callers can still request version sim-large-2")
	}
	r.Regime = findRegime("aiid")
	for name, fill := range r.Fill() {
		if strings.Contains(fill.Text, "sim-large-2") {
			t.Errorf("the public %s names the version: %s", name, fill.Text)
		}
	}
}

func TestFill_LeavesOutAFindingThatNamesAnEndUser(t *testing.T) {
	t.Parallel()
	r := newEscalatedRecord()
	r.Facts.Account.Finding = &account.Finding{Result: "The prompts of user-7 scored 0.4"}
	expectText(t, r.Fill()["summary"].Text, "scored 0.4")
	r.Private = []string{"user-7"}
	if text := r.Fill()["summary"].Text; strings.Contains(text, "user-7") {
		t.Error(text)
	}
}

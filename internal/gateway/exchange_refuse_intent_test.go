package gateway

import (
	"testing"

	"andon/correction"
	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/gateway/ruleset"
)

func TestDescribeRefusal_CountsWhatItDoesNotKnowAsUnintended(t *testing.T) {
	t.Parallel()
	block := []*correction.Rule{{Correction: &correction.Correction{ID: "c-1", Kind: correction.Access}}}
	ofList := []*correction.Rule{{Correction: &correction.Correction{ID: "c-2", Kind: correction.Access, Scope: correction.Scope{Lists: []string{"lost"}}}}}
	rl := new(ruleset.Ruleset)
	for name, test := range map[string]struct {
		why    *reason
		status int
		want   outcomes.Refusal
	}{
		"an invalid request": {status: 400},
		"a revoked key":      {why: &keyGone},
		"a new error":        {status: 500, want: outcomes.Refusal{Intent: outcomes.Unintended, Cause: "new"}},
		"a new reason":       {why: &reason{status: 403, code: "new"}, want: outcomes.Refusal{Intent: outcomes.Unintended, Cause: "new"}},
		"an ended lease":     {why: staleReason(rl), want: outcomes.Refusal{Intent: outcomes.Unintended, Cause: "andon_stale"}},
		"a block": {why: &reason{ruleset: rl, refused: block},
			want: outcomes.Refusal{Intent: outcomes.Intended, Cause: outcomes.CauseCorrection, Correction: "c-1"}},
		"a correction's new error": {why: &reason{ruleset: rl, refused: block, code: "new"},
			want: outcomes.Refusal{Intent: outcomes.Unintended, Cause: "new", Correction: "c-1"}},
		"a lost list": {why: &reason{ruleset: rl, refused: ofList},
			want: outcomes.Refusal{Intent: outcomes.Unintended, Cause: outcomes.CauseListMissing, Correction: "c-2"}},
	} {
		x, c := new(exchange), new(call)
		x.outcome.status = test.status
		x.outcome.code = "new"
		c.explained.Store(test.why)
		if got := x.describeRefusal(c, outcomes.Refused); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

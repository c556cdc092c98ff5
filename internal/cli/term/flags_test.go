package term

import (
	"testing"

	"andon/api"
	"andon/internal/ops"
)

func TestEvidenceFlags(t *testing.T) {
	lift := ops.Send(ops.LiftCorrection, api.LiftCorrections{}, "c-1")
	for want, flags := range map[string]EvidenceFlags{
		"":              {},
		"evidence=take": {take: "take"},
		"evidence=skip&evidence_reason=lives+at+stake": {"skip", "lives at stake"},
	} {
		if got := lift.WithQuery(flags.Values()).Message.Query.Encode(); got != want {
			t.Errorf("%+v: got %q, want %q", flags, got, want)
		}
	}
}

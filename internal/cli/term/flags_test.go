package term

import "testing"

func TestEvidenceFlags(t *testing.T) {
	for _, tc := range []struct {
		e          EvidenceFlags
		rest, want string
	}{
		{EvidenceFlags{}, "", ""}, {EvidenceFlags{}, "?a=b", "?a=b"}, {EvidenceFlags{take: "take"}, "", "?evidence=take"},
		{EvidenceFlags{"skip", "lives at stake"}, "?break_glass=true", "?break_glass=true&evidence=skip&evidence_reason=lives+at+stake"},
	} {
		if got := tc.e.Query(tc.rest); got != tc.want {
			t.Errorf("%+v: %q", tc.e, got)
		}
	}
}

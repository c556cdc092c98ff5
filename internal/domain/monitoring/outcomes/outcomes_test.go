package outcomes

import (
	"maps"
	"testing"
	"time"
)

func TestEncode_RoundTrips(t *testing.T) {
	t.Parallel()
	facts := Facts{
		Result:     Rejected,
		Route:      Route{API: "openai.chat", Wire: "openai", Task: Generate, OwnFormat: true},
		Streamed:   true,
		TokenLimit: "max_tokens",
		Move:       Move{From: "big", To: "small", By: "c-1 gateway"},
		Error:      Error{Status: 400, Code: "unsupported_value", Option: "temperature", Digest: "0a1b"},
		Refusal:    Refusal{Intent: Unintended, Cause: CauseClassifierFailed, Correction: "c-2"},
		Trouble:    Stalled,
		Lane:       BestEffort,

		IsPolicyRefusal: true,
	}
	timing := Timing{Wait: 3 * time.Second, Pause: 12 * time.Second, Span: 1500 * time.Millisecond}
	data := Encode(&facts, timing)
	if gotFacts, gotTiming := Decode(data); gotFacts != facts || gotTiming != timing {
		t.Errorf("decoded %+v and %+v", gotFacts, gotTiming)
	}
	RemoveTiming(data)
	if !maps.Equal(data, Encode(&facts, Timing{})) {
		t.Errorf("the timing is still in %v", data)
	}
}

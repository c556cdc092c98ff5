package wire

import (
	"strings"
	"testing"
)

// The values in the providers' SDKs are tested in test/sdktest/lists.
func TestClassifyFinish_ReasonsThatNoSDKLists(t *testing.T) {
	t.Parallel()
	for reason, want := range map[string]Finish{
		"":                                     FinishOther,
		"eos_token":                            FinishOther,
		"function_call_filter: OTHER":          FinishOther,
		"content_filter: OTHER":                FinishDeclined,
		"content_filter: PUP_LIMITED_DISABLED": FinishDisabled,
		"VIDEO_SAFETY":                         FinishDeclined,
		"sensitive":                            FinishDeclined,
		"model_length":                         FinishLimit,
		"max_output_tokens":                    FinishLimit,
		strings.Repeat("x", 58) + "safety":     FinishDeclined,
		strings.Repeat("x", 59) + "safety":     FinishOther,
	} {
		if got := ClassifyFinish(reason); got != want {
			t.Errorf("ClassifyFinish(%q) = %d, want %d", reason, got, want)
		}
	}
}

// Package lists checks Andon's lists of finish reasons, error codes and tool types against the providers' SDKs.
//
// testdata/reviewed.txt says what each value means. One test sends each of those values through the real readers, and
// runs in make test. The other finds the values that the newest SDKs have and the file lacks, and runs in make test-sdks.
package lists

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

const reviewedFile = "testdata/reviewed.txt"

// value is one value in one of the SDKs' lists.
type value struct{ list, name string }

func TestLists_ClassifyEachValueAsReviewed(t *testing.T) {
	t.Parallel()
	for v, want := range readReviewed(t) {
		if got := classify(t, v); got != want {
			t.Errorf("Andon treats %s in %s as %q, but %s says %q.", v.name, v.list, got, reviewedFile, want)
		}
	}
}

// Otherwise the test above could not tell a listed tool from a forgotten one.
func TestLists_UnknownValuesStaySafe(t *testing.T) {
	t.Parallel()
	for list, want := range map[string]string{
		"openai.tool": anyFeature, "anthropic.tool": anyFeature, "gemini.tool": anyFeature, "gemini.interaction_tool": anyFeature,
		"bedrock.tool": anyFeature, "openai.output_item": anyFeature, "anthropic.block": anyFeature, "anthropic.server_tool": anyFeature,
		"gemini.interaction_step": anyFeature, "openai.error_code": "outage", "anthropic.error_type": "outage",
		"bedrock.stream_exception": "outage", "gemini.block_reason": "declined", "gemini.finish_reason": "ordinary",
	} {
		if got := classify(t, value{list, "unheard_of"}); got != want {
			t.Errorf("Andon treats an unknown value in %s as %q, want %q.", list, got, want)
		}
	}
}

// Routers pass a provider's finish reasons on through the other APIs.
func TestLists_FinishReasonsMeanTheSameOnEveryAPI(t *testing.T) {
	t.Parallel()
	lists := []string{"openai.finish_reason", "anthropic.stop_reason", "gemini.finish_reason", "bedrock.stop_reason"}
	for v, want := range readReviewed(t) {
		if !strings.HasSuffix(v.list, ".finish_reason") && !strings.HasSuffix(v.list, ".stop_reason") {
			continue
		}
		if want == "disabled account" {
			continue // On the APIs that Google does not offer, this is just an outage.
		}
		for _, list := range lists {
			if got := classify(t, value{list, v.name}); got != want {
				t.Errorf("Andon treats %s as %q in %s, but as %q in %s.", v.name, want, v.list, got, list)
			}
		}
	}
}

// With InvokeModel, each vendor has its own format, which AWS's SDK does not describe.
func TestLists_FinishReasonsOfBedrocksVendors(t *testing.T) {
	t.Parallel()
	for format, meanings := range map[string]map[string]string{
		`{"generation":"","stop_reason":%q}`:                      {"stop": "ordinary", "length": "limit reached"},
		`{"outputs":[{"stop_reason":%q}]}`:                        {"stop": "ordinary", "length": "limit reached"},
		`{"results":[{"completionReason":%q}]}`:                   {"FINISH": "ordinary", "LENGTH": "limit reached", "CONTENT_FILTERED": "declined"},
		`{"finish_reason":%q}`:                                    {"COMPLETE": "ordinary", "MAX_TOKENS": "limit reached", "ERROR_TOXIC": "declined"},
		`{"choices":[{"stop_reason":%q}]}`:                        {"length": "limit reached"},
		`{"choices":[{"finish_reason":"stop","stop_reason":%q}]}`: {"error": "ordinary"}, // the caller's stop sequence
		`{"messageStop":{"stopReason":%q}}`:                       {"max_tokens": "limit reached", "content_filtered": "declined"},
	} {
		for reason, want := range meanings {
			if got := byEnding("/model/m/invoke", format)(t, reason); got != want {
				t.Errorf("Andon treats %s in %s as %q, want %q.", reason, format, got, want)
			}
		}
	}
}

func TestLists_DisablingWebSearchKeepsOtherKnownTools(t *testing.T) {
	t.Parallel()
	for path, tools := range map[string][]string{
		messages:  {"wait_20261101", "web_search_20250305", "unheard_of"},
		responses: {"clock", "web_search", "unheard_of"},
	} {
		w, route := findRoute(t, path)
		body := fmt.Appendf(nil, `{"model":"m","tools":[{"type":%q},{"type":%q},{"type":%q}]}`, tools[0], tools[1], tools[2])
		var request wire.Envelope
		if err := w.Read(route, body, &request); err != nil {
			t.Fatal(err)
		}
		got, err := wire.Rewrite(nil, body, &request, &wire.Change{Strip: correction.WebSearch})
		if want := fmt.Sprintf(`"tools":[{"type":%q}]`, tools[0]); err != nil || !strings.Contains(string(got), want) {
			t.Errorf("The provider gets %s (error: %v), want %s.", got, err, want)
		}
	}
}

// readReviewed returns the meaning of each value.
func readReviewed(t *testing.T) map[value]string {
	t.Helper()
	text, err := os.ReadFile(reviewedFile)
	if err != nil {
		t.Fatal(err)
	}
	reviewed := map[value]string{}
	var list string
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		if strings.HasPrefix(line, "[") {
			list = strings.Trim(line, "[] \n")
			continue
		}
		meaning, names, _ := strings.Cut(line, ":")
		for name := range strings.FieldsSeq(names) {
			reviewed[value{list, name}] = meaning
		}
	}
	return reviewed
}

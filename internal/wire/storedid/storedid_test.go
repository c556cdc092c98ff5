package storedid

import (
	"strings"
	"testing"

	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/gemini/interactions"
	"andon/internal/wire/openai"
)

// In these tests, the IDs that must be found are "yes", and all others are "no".

func expectExactlyYes(t *testing.T, text string, visitAll func(data []byte, visit func(Found))) {
	t.Helper()
	count := 0
	visitAll([]byte(text), func(found Found) {
		count++
		if text[found.At.Start:found.At.End] != `"yes"` || found.ID != "yes" {
			t.Errorf("found %+v in %s", found, text)
		}
	})
	if want := strings.Count(text, `"yes"`); count != want {
		t.Errorf("found %d IDs instead of %d in %s", count, want, text)
	}
}

func TestVisit_FindsOnlyWhatTheResponseHasStored(t *testing.T) {
	t.Parallel()
	for api, responses := range map[string][]string{
		openai.Responses: {
			`{"id":"yes","previous_response_id":"yes","conversation":{"id":"no"},"prompt":{"id":"no"},"metadata":{"id":"no"},
			  "tools":[{"container":"yes"},{"container":{"type":"auto","file_ids":["no"]}},{"parameters":{"default":{"id":"no"}}}]}`,
			`{"output":[{"id":"yes","call_id":"no"},{"id":"yes","container_id":"yes","results":[{"file_id":"no"}]}]}`,
			`{"part":{"annotations":[{"file_id":"no","type":"file_citation"},{"container_id":"yes","file_id":"yes"}]}}`,
			`{"response":{"id":"yes"},"item":{"id":"yes"},"item_id":"yes"}`,
			`{"data":[{"id":"yes","content":[{"file_id":"no"}]}],"first_id":"yes","last_id":"yes"}`,
			`{"id":"yes","output":[{"id":"yes","result":"the body is cut off he`,
		},
		openai.Chat: {`{"id":"no","choices":[{"message":{"audio":{"id":"yes"},"tool_calls":[{"id":"no"}]}}]}`},
		anthropic.Messages: {
			`{"id":"yes","container":{"id":"yes"},"content":[{"id":"no","input":{"file_id":"no"}},{"content":{"content":[{"file_id":"yes"}]}}]}`,
			`{"delta":{"container":{"id":"yes"}},"content_block":{"id":"no"}}`,
		},
		interactions.API: {`{"interaction":{"id":"yes","environment_id":"yes","steps":[{"id":"no"}]},"interaction_id":"yes","event_id":"no"}`},
	} {
		for _, response := range responses {
			expectExactlyYes(t, response, FindLayout(&wire.Route{API: api}, "").Visit)
		}
	}
}

func TestVisitRequest_SkipsWhatTheApplicationHasWritten(t *testing.T) {
	t.Parallel()
	for _, request := range []string{
		`{"previous_response_id":"yes","input":[{"id":"yes","content":[{"text":"no"},{"file_id":"yes"}]}],"metadata":{"id":"no"}}`,
		`{"tools":[{"container":"yes"},{"container":{"file_ids":["yes","yes"]}},{"parameters":{"id":"no"}}],"input":"no"}`,
		`{"container":{"id":"yes"},"messages":[{"content":[{"input":{"id":"no"}},{"source":{"file_id":"yes"}}]}]}`,
	} {
		expectExactlyYes(t, request, VisitRequest)
	}
}

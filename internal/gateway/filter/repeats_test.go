package filter

import (
	"fmt"
	"strings"
	"testing"
)

// runStream returns what a caller gets of some events under a filter that redacts "black heron".
func runStream(t *testing.T, path string, events ...string) (string, *Hit) {
	t.Helper()
	w, rt := target(t, path)
	s := guard(t, Rule{Set: literals(t, "black heron"), Action: Redact}).Stream(w, rt)
	var got strings.Builder
	for _, event := range events {
		out, hit := s.Write([]byte("data: " + event + "\n\n"))
		got.Write(out)
		if hit != nil {
			return got.String(), hit
		}
	}
	out, hit := s.End()
	return got.String() + string(out), hit
}

func TestRepeats_OfAPartAreRedactedWithIt(t *testing.T) {
	t.Parallel()
	var events []string
	for part, text := range []string{"I saw a black", " heron today."} {
		place := fmt.Sprintf(`"item_id":"m","output_index":0,"content_index":%d`, part)
		events = append(events,
			fmt.Sprintf(`{"type":"response.output_text.delta",%s,"delta":%q}`, place, text),
			fmt.Sprintf(`{"type":"response.output_text.done",%s,"text":%q}`, place, text),
			fmt.Sprintf(`{"type":"response.content_part.done",%s,"part":{"type":"output_text","text":%q}}`, place, text))
	}
	got, hit := runStream(t, "/v1/responses", events...)
	if hit != nil || strings.Contains(got, "black") || strings.Contains(got, "heron") || strings.Count(got, "today") != 3 {
		t.Errorf("got %+v and:\n%s", hit, got)
	}
}

func TestRepeats_AsTokenIDsAreWithheld(t *testing.T) {
	t.Parallel()
	const chunk = `{"choices":[{"index":0,"delta":{"content":%q},"token_ids":[%d]}]}`
	for text, isSent := range map[string]bool{" cat": true, " heron": false} {
		got, _ := runStream(t, "/v1/chat/completions", fmt.Sprintf(chunk, "black", 4711), fmt.Sprintf(chunk, text, 4712), "[DONE]")
		if strings.Contains(got, "4711") != isSent || strings.Contains(got, "4712") != isSent {
			t.Errorf("for black%s, the caller got:\n%s", text, got)
		}
	}
}

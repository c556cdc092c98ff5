package guardrail

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/internal/wire"
	"andon/internal/wire/openai"
)

func TestTable_ForgetsAfterRetention(t *testing.T) {
	t.Parallel()
	var table Table[int]
	check, now := &Check{CallID: "1"}, time.Unix(1000, 0)
	for i := range 3 {
		table.Put(check, i, now)
		now = now.Add(Retention - time.Second)
		if got, ok := table.Get(check, now); !ok || got != i {
			t.Fatalf("check %d: got %d, %v", i, got, ok)
		}
	}
	if _, ok := table.Get(check, now.Add(time.Second)); ok {
		t.Error("the request is still remembered")
	}
	table.Put(&Check{}, 1, now)
	if _, ok := table.Get(&Check{}, now); ok {
		t.Error("requests without a call ID count as one")
	}
}

func TestTable_FreesExpiredRequests(t *testing.T) {
	t.Parallel()
	const perRetention = 6000
	var table Table[int]
	for i := range 2 * perRetention {
		table.Put(&Check{CallID: fmt.Sprint(i)}, i, time.Unix(1000, 0).Add(time.Duration(i)*Retention/perRetention))
	}
	held := 0
	for i := range table.shards {
		held += len(table.shards[i].byKey)
	}
	if held < perRetention || held > perRetention*11/10 {
		t.Errorf("the table holds %d requests, of which %d have not expired", held, perRetention)
	}
}

func TestTable_IsBounded(t *testing.T) {
	t.Parallel()
	var table Table[int]
	now, kept := time.Unix(1000, 0), 0
	for i := range 2 * MaxRequests {
		table.Put(&Check{CallID: fmt.Sprint(i)}, i, now)
	}
	for i := range 2 * MaxRequests {
		if _, ok := table.Get(&Check{CallID: fmt.Sprint(i)}, now); ok {
			kept++
		} else if i >= 2*MaxRequests-MaxRequests/4 {
			t.Fatalf("the recent request %d is forgotten", i)
		}
	}
	if kept > MaxRequests {
		t.Errorf("%d requests are remembered", kept)
	}
}

const variedCheck = `{"input_type":"request","model":"m","texts":["one","two \ud83d","three"],
	"structured_messages":[{"role":"system","content":"one"},{"role":"user","content":[{"type":"image_url"},{"type":"text","text":"two \ud83d"}]},
		{"role":"assistant","content":null,"tool_calls":[{"function":{"name":"a","arguments":"four"}}]},{"content":{"text":"three"}}],
	"tool_calls":[{"function":{"name":"a","arguments":"four"}},{"function":{"name":"b","arguments":"five"}}],
	"tools":[{"type":"function","function":{"name":"a","parameters":{}}},{"function_declarations":[{"name":"b"}]},{"type":"code_interpreter"}]}`

var chatRoute, _ = openai.Wire.Match(http.MethodPost, "/v1/chat/completions", "", http.Header{}.Get)

func TestChatRequest_HasEachTextOnce(t *testing.T) {
	t.Parallel()
	check, err := Read([]byte(variedCheck))
	if err != nil {
		t.Fatal(err)
	}
	var e wire.Envelope
	body := check.ChatRequest()
	if err := openai.Wire.Read(chatRoute, body, &e); err != nil {
		t.Fatal(err)
	}
	var texts []byte
	for _, p := range openai.Wire.AppendInputs(nil, chatRoute, body, new([]byte)) {
		texts = append(texts, p.Text...)
	}
	for _, text := range []string{"one", "two", "three", "four", "five"} {
		if n := strings.Count(string(texts), text); n != 1 {
			t.Errorf("filters see %q %d times in %s", text, n, body)
		}
	}
	if got := fmt.Sprint(e.Tools); !strings.Contains(got, "a") || !strings.Contains(got, " b") || !strings.Contains(got, "code_interpreter") {
		t.Errorf("tools %s", got)
	}
}

func FuzzRead(f *testing.F) {
	f.Add([]byte(variedCheck))
	f.Fuzz(func(t *testing.T, data []byte) {
		if check, err := Read(data); err == nil && (wire.IsUnreadable(check.ChatRequest()) || wire.IsUnreadable(check.ChatResponse())) {
			t.Error("a chat body is not JSON")
		}
	})
}

package wire

import (
	"slices"
	"strings"
	"testing"
)

func TestResponseNames_Read(t *testing.T) {
	t.Parallel()
	for data, want := range map[string]string{
		`{"id":"a","created":1,"model":"v2","choices":[`:             "a v2",
		`{"type":"message_start","message":{"model":"v2","id":"a"}}`: "a v2",
		`{"id":"a","message":{"id":"b"},"model":7}`:                  "a",
		`{"id":"a\u0000b","model":"v\u0032"}`:                        " v2",
		`}],"modelVersion": "v2","responseId": "a"}`:                 "a v2",
		`[{"modelVersion":"v1"},{"modelVersion":"v2"}]`:              " v1 v2",
		`{"choices":[{"text":"\ud83d"}],"id":"a","model":"v2"}`:      "a v2",

		`{"type":"content_block_start","content_block":{"type":"fallback","from":{"model":"v1"},"to":{"model":"v2"}}}`: " v2",
		`{"model":"v1","content":[{"type":"fallback","to":{"model":"v2"}}],"usage":{"iterations":[{"model":"v3"}]}}`:   " v1 v2 v3",

		": ping\n\nevent: x\ndata: {\"id\":\"a\",\"model\":\"v1\"}\n\ndata: {\"model\":\"v2\"}\n\ndata: [DONE]\n\n": "a v1 v2",
		`{"response":{"body":{"model":"v1"}}}` + "\n{damaged\n" + `{"result":{"message":{"model":"v2"}}}` + "\n":    " v1 v2",

		// The model or the caller has written these.
		`{"content":[{"type":"tool_use","input":{"model":"v9"}},{"type":"text","text":"\"model\":\"v9\""}]}`: "",
		`{"metadata":{"model":"v9"},"tools":[{"model":"v9"}]}`:                                               "",
	} {
		var names ResponseNames
		names.Read([]byte(data))
		if got := strings.Join(slices.Concat([]string{names.ID}, names.ListModels()), " "); got != want {
			t.Errorf("%s: got %q, want %q", data, got, want)
		}
	}
}

func FuzzResponseNames(f *testing.F) {
	f.Add(`{"id":"a","model":"v1","content":[{"to":{"model":"v2"}}]}`)
	f.Add("data: [{\n{")
	f.Fuzz(func(t *testing.T, before string) {
		var names ResponseNames
		names.Read([]byte(before + "\n\n" + `{"model":"stopped"}`))
		isInValue := strings.ContainsAny(before, "{[") // The last line may then be a part of an earlier value.
		if !slices.Contains(names.ListModels(), "stopped") && !isInValue {
			t.Errorf("the last line is hidden: %q", names.ListModels())
		}
	})
}

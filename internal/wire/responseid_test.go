package wire

import "testing"

func TestAppendResponseID_ReadsTheModel(t *testing.T) {
	t.Parallel()
	for data, want := range map[string]string{
		`{"id":"a","created":1,"model":"v2","choices":[`:             "a\x00v2",
		`{"type":"message_start","message":{"model":"v2","id":"a"}}`: "a\x00v2",
		`{"id":"a","message":{"id":"b"},"model":7}`:                  "a",
		`{"id":"","model":""}`:                                       "",
		`{"id":"a\u0000b","model":"v2"}`:                             "\x00v2",
	} {
		if got := AppendResponseID(nil, Route{}, []byte(data)); string(got) != want {
			t.Errorf("%s: %q", data, got)
		}
	}
	end := []byte(`}],"modelVersion": "v2","responseId": "a"}`)
	id, model := SplitResponseID(AppendResponseID(nil, Route{ModelPath: Region{End: 1}}, end))
	if string(id) != "a" || string(model) != "v2" {
		t.Errorf("Gemini: %q and %q", id, model)
	}
}

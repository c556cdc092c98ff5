package wire_test

import (
	"testing"

	"andon/internal/wire"
)

func TestRefersToStored(t *testing.T) {
	for body, want := range map[string]bool{
		`{"input":[{"content":[{"type":"input_file","file_id":"file-1"}]}]}`:       true,
		`{"tools":[{"vector_store_ids":["vs_1"]}]}`:                                true,
		`{"contents":[{"parts":[{"fileData":{"fileUri":"files/a"}}]}]}`:            true,
		`{"tools":[{"parameters":{"properties":{"file_id":{"type":"string"}}}}]}`:  false,
		`{"messages":[{"content":[{"type":"tool_use","input":{"file_id":"7"}}]}]}`: false,
	} {
		if new(wire.Envelope).RefersToStored([]byte(body)) != want {
			t.Errorf("%s: want %v", body, want)
		}
	}
}

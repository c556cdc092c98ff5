package cli

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// saveFile writes a text to a new temporary file, and returns the file's name.
func saveFile(t *testing.T, name, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// unsignedOrder passes the check of andon emergency send, which leaves the signature to the gateways.
const unsignedOrder = `{"payloadType":"` + order.TypeEmergency + `"}`

// A byte order mark, which some editors add, is ignored. A file in another encoding gets an error that names the encoding.
func TestFilesAreReadAsEditorsSaveThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, tc := range []struct{ command, text, request, field string }{
			{"playbooks run --reason r --file", "name: p\n", "POST /runs", "inline"},
			{"playbooks import", `{"type":"playbook"}`, "POST /cacao", "document"},
			{"signals send odd --type test --data", `{"a":1}`, "POST /signals", "data"},
			{"incidents decisions create which --options", `[{"title":"t"}]`, "POST /decisions", "options"},
			{"emergency send --to GATEWAY", unsignedOrder, "POST /emergency", "payloadType"},
		} {
			f := newFake(t)
			command := strings.Fields(strings.ReplaceAll(tc.command, "GATEWAY", f.URL))
			run := func(text string) result { return f.run(t, append(command, saveFile(t, "file", text))...) }
			plain := run(tc.text)
			marked := run("\ufeff" + tc.text)
			sent := f.sent(tc.request)
			if len(sent) != 2 || sent[0].body[tc.field] == nil || !reflect.DeepEqual(sent[0].body, sent[1].body) {
				t.Errorf("%s: want the same request twice, got %v\n%s%s", tc.command, sent, plain.err, marked.err)
			}
			if r := run("{\"a\":\"caf\xe9\"}"); r.code == 0 || !strings.Contains(r.err, "not in UTF-8") {
				t.Errorf("%s in Windows-1252: exit code %d: %s", tc.command, r.code, r.err)
			}
		}
	})
}

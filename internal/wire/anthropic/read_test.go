package anthropic_test

import (
	"net/http"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/wires"
)

// target returns the wire and route of a POST.
func target(t testing.TB, target string) (wire.Wire, wire.Route) {
	t.Helper()
	path, query, _ := strings.Cut(target, "?")
	w, rt, ok := wires.Match("POST", path, query, http.Header{}.Get)
	if !ok {
		t.Fatalf("POST %s is not known", target)
	}
	return w, rt
}

// readFields reads a request with these fields after its model.
func readFields(t *testing.T, path, fields string) ([]byte, *wire.Envelope) {
	t.Helper()
	w, rt := target(t, path)
	body, e := []byte(`{"model":"m",`+fields+`}`), new(wire.Envelope)
	if err := w.Read(rt, body, e); err != nil {
		t.Fatalf("%s: %s: %v", path, body, err)
	}
	return body, e
}

func TestThread_IsAStoredConversation(t *testing.T) {
	t.Parallel()
	for fields, want := range map[string]struct {
		stored  bool
		session string
	}{
		`"thread":null`:              {},
		`"thread":{"type":"create"}`: {stored: true},
		`"thread":{"type":"continue","previous_message_id":"msg_1"}`: {true, "response:msg_1"},
	} {
		_, e := readFields(t, "/v1/messages", fields)
		stored := e.Features&^e.Optional&correction.StoredConversations != 0
		if stored != want.stored || strings.Join(e.Session, " ") != want.session {
			t.Errorf("%s: stored %v, session %v", fields, stored, e.Session)
		}
	}
}

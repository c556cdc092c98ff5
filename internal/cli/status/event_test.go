package status

import (
	"strings"
	"testing"

	apiclient "andon/api/client"
	"andon/internal/cli/term"
)

func TestWatchLeavesOutWhatSaysNothingNew(t *testing.T) {
	v := &watchView{c: &command{&term.Command{}}, states: map[string]string{}}
	for _, tc := range []struct{ name, data, want string }{
		{"ack", `{"gateway":"gw-1","phase":"accepted","revision":7}`, ""},
		{"ack", `{"gateway":"gw-1","phase":"enforcing","revision":7,"cut":2}`, "ack  gw-1 now enforces policy revision 7 and interrupted 2 running requests"},
		{"ack", `{"gateway":"gw-1","phase":"refused","revision":7,"error":"self-test"}`, "ack  gw-1 REFUSED policy revision 7: self-test"},
		{"point", `{"name":"gw-1","state":"synced","revision":7}`, "point  gw-1 is synced at policy revision 7"},
		{"point", `{"name":"gw-1","state":"sent","revision":7}`, ""},
		{"point", `{"name":"gw-1","state":"synced","revision":8}`, ""},
		{"point", `{"name":"gw-1","state":"refused","revision":8,"error":"x"}`, "point  gw-1 is refused at policy revision 8: x"},
		{"", `{"type":"correction.lifted","actor":"op-1","text":"c-1 (patched)"}`, "correction.lifted  op-1: c-1 (patched)"},
		{"", `{"type":"point.joined","actor":"control"}`, "point.joined  control"},
	} {
		if got := v.line(apiclient.Event{Name: tc.name, Data: []byte(tc.data)}); got != tc.want {
			t.Errorf("%s\n got %q\nwant %q", tc.data, got, tc.want)
		}
	}
}

func TestWatchTellsOfWorks(t *testing.T) {
	v := &watchView{c: &command{&term.Command{}}}
	line := v.line(apiclient.Event{Name: "works", Data: []byte(`{"at":"2026-11-20T12:00:00Z","type":"works","gateway":"gw-1","works":[{"id":"b-1","kind":"batch","stop":"cancelled","correction":"c-1"},{"id":"b-2","kind":"batch"}]}`)})
	if !strings.Contains(line, "gw-1: batch b-1 canceled by c-1") || strings.Contains(line, "b-2") {
		t.Error(line)
	}
	if line := v.line(apiclient.Event{Name: "works", Data: []byte(`{"works":[{"id":"b-2","kind":"batch"}]}`)}); line != "" {
		t.Error(line)
	}
}

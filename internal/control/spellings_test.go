package control

import (
	"strings"
	"testing"
)

func TestUsersAreFoundInAnySpelling(t *testing.T) {
	t.Parallel()
	w := clocked(t)
	w.gate("gw-1", true)
	block := func(user string) string {
		return jsonText(w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"users":["` + user + `"]},"for":"1h","reason":"r"}`).Warnings)
	}
	block("Ｂob")
	if got := block("BOB"); !strings.Contains(got, "duplicate") {
		t.Errorf("no duplicate: %s", got)
	}
	w.ok(201, "POST", "/incidents", `{"title":"misuse","severity":"SEV-4","subject":{"users":["Ｂob"]}}`, nil)
	w.ok(201, "POST", "/signals", `{"type":"alert","source":"monitor","title":"misuse","subject":{"users":["Ｂob"]}}`, nil)
	for path, want := range map[string]string{"/corrections?q=bob": `"c-1"`, "/incidents?q=bob": `"i-1"`, "/signals?user=bob": `"misuse"`} {
		var got map[string]any
		if w.ok(200, "GET", path, "", &got); !strings.Contains(jsonText(got), want) {
			t.Errorf("%s lacks %s: %s", path, want, jsonText(got))
		}
	}
}

package control

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

// TestFieldsAreSavedAgainstWhatWasRead lets two operators change an incident at once. Nobody's
// change is lost: another field and notes are saved, the same field is refused.
func TestFieldsAreSavedAgainstWhatWasRead(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := filed(t)
		bea := w.member("bea", "commander")
		in := w.open(`{"title":"odd answers"}`)
		read := fmt.Sprintf("?read=%d", in.Version)
		at := "/incidents/" + in.ID
		changes := func(path, body string, want int) *api.Problem {
			t.Helper()
			status, p, _ := w.by(bea, "POST", at+path, body)
			if status != want {
				t.Errorf("%s %s: %d %+v, want %d", path, body, status, p, want)
			}
			return p
		}
		w.step(in.ID+"/describe", `{"title":"wrong doses"}`)
		p := changes("/describe"+read, `{"title":"wrong answers"}`, 409)
		if p == nil || p.Code != "field_changed" || !strings.Contains(p.Detail, "ann") || !strings.Contains(p.Detail, "title") {
			t.Errorf("%+v", p)
		}
		changes("/describe"+read, `{"subject":{"models":["sim-large"]}}`, 200)
		changes("/severity"+read, `{"severity":"SEV-1"}`, 200)
		changes("/notes", `{"text":"two more reports"}`, 200)
		w.step(in.ID+"/tasks", `{"text":"count them"}`)
		var now api.Incident
		w.ok(200, "GET", at, "", &now)
		read = fmt.Sprintf("?read=%d", now.Version)
		w.step(in.ID+"/tasks", `{"id":"`+now.Tasks[0].ID+`","status":"done"}`)
		changes("/tasks"+read, `{"id":"`+now.Tasks[0].ID+`","status":"dropped","reason":"r"}`, 409)
		changes("/tasks"+read, `{"id":"`+now.Tasks[0].ID+`","text":"count all of them"}`, 200)
		changes("/describe", `{"title":"wrong answers"}`, 200) // without a version, as released clients do
		changes("/describe?read=x", `{"title":"x"}`, 400)
		w.restart()
		w.ok(200, "GET", at, "", &now)
		if now.Title != "wrong answers" || now.Severity != "SEV-1" || now.Tasks[0].Text != "count all of them" || now.Tasks[0].Status != "done" {
			t.Errorf("%s", jsonText(now))
		}
	})
}

// TestWhoElseIsViewing checks that viewers of an incident see each other as long as their event
// streams last, and nobody else does.
func TestWhoElseIsViewing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := filed(t)
		bea := w.member("bea", "commander")
		in := w.open(`{"title":"odd answers"}`)
		hidden := w.open(`{"title":"hidden","marking":{"need_to_know":{"operators":["ann"]}}}`)
		viewers := func() []string {
			var v api.Incident
			w.ok(200, "GET", "/incidents/"+in.ID, "", &v)
			return v.Viewers
		}
		if got := viewers(); len(got) != 0 {
			t.Errorf("nobody looks, and it says %q", got)
		}
		mine, _ := w.events(w.token, "?viewing="+in.ID, "")
		hers, leave := w.events(bea, "?viewing="+in.ID, "")
		both := func(e sse) bool { return strings.Contains(e.data, `["op-1","op-2"]`) }
		until(t, mine, "viewers", both)
		until(t, hers, "viewers", both)
		if got := viewers(); !slices.Equal(got, []string{"op-1", "op-2"}) {
			t.Errorf("%q", got)
		}
		leave()
		until(t, mine, "viewers", func(e sse) bool { return strings.Contains(e.data, `["op-1"]`) })
		for _, id := range []string{hidden.ID, "i-77"} {
			if status, p, _ := w.by(bea, "GET", "/events?viewing="+id, ""); status != 404 {
				t.Errorf("%s: %d %+v", id, status, p)
			}
		}
	})
}

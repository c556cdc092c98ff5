package integration

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestNotice_ToOutsidersIsRedacted(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.apply("audience: authorities", "audience: peers")
		w.do(201, "POST /incidents", `{"title":"Falcon leaks","harm":[{"harm":"rights","status":"suspected"}]}`, nil)
		const toPeer = `{"incident":"i-1","to":["regulator"]`
		early := w.send(toPeer + `,"hold":true}`)
		w.do(200, "POST /incidents/i-1/redactions", `{"text":"FALCON","category":"trade_secret","reason":"r"}`, nil)
		w.do(409, "POST /notices/"+early.ID+"/release", "", nil)

		for request, want := range map[string]string{
			toPeer + `,"subject":"falcon","text":"On Falcon"}`: "On [redacted: trade_secret]",
			`{"incident":"i-1","to":["ann"],"text":"Falcon"}`:  "Falcon",
			`{"incident":"i-1","to":["regulator","press"]}`:    ",\n\nWe are investigating", // The press gets no title.
		} {
			var v api.NoticePreview
			if w.do(200, "POST /notices/preview", request, &v); !strings.Contains(v.Text, want) || strings.Contains(v.Subject, "falcon") {
				t.Errorf("%s gives %q, %q", request, v.Subject, v.Text)
			}
		}
		w.do(200, "POST /notices/"+w.send(toPeer+`,"hold":true}`).ID+"/release", "", nil)
		if got := w.hears("regulator", "first").Text; !strings.Contains(got, "Incident: [redacted: trade_secret] leaks\nSeverity: SEV-2\nHarms: rights (suspected)") {
			t.Errorf("delivered %q", got)
		}
	})
}

func TestNotice_WebhookOmitsRedactedModels(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.apply("audience: authorities", "audience: peers")
		w.do(201, "POST /incidents", `{"title":"Leak"}`, nil)
		w.do(200, "POST /incidents/i-1/redactions", `{"field":"models","category":"security","reason":"r"}`, nil)
		w.pull(`,"incident":"i-1"`)
		draft := w.send(`{"incident":"i-1","to":["regulator"],"hold":true}`)
		w.do(200, "POST /notices/"+draft.ID+"/release", "", nil)

		got := strings.Join(w.hears("regulator", "first").Models, ", ")
		if got != "[redacted: security]" {
			t.Errorf("the webhook lists the models %q", got)
		}
	})
}

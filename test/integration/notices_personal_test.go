package integration

import (
	"bytes"
	"slices"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

func TestNotice_TypedTextIsAPersonalValue(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const text = "The account of user-4711 was misused."
		w := newNoticeWorld(t)
		w.apply("plan, staff]", "plan, staff, unmask]", "contacts:\n", "retention: [{class: incidents, keep: 30d, basis: a test}]\ncontacts:\n")
		sent := w.send(`{"to":["press"],"text":"` + text + `"}`)
		held := w.send(`{"to":["press"],"text":"` + text + `","hold":true}`)
		if got := w.hears("press", "first"); got.Text != text || sent.Text != text || sent.Personal == "" {
			t.Fatalf("delivered %q; %+v", got.Text, sent)
		}
		must(t, w.cfg.Log.Read(t.Context(), 0, w.cfg.Log.Size(), func(e ledger.Entry) error {
			if bytes.Contains(e.Body, []byte("user-4711")) {
				t.Errorf("entry %d (%s) has the text", e.Seq, e.Type)
			}
			return nil
		}))
		var retention api.Retention
		w.do(200, "GET /retention", "", &retention)
		if !slices.ContainsFunc(retention.Items, func(x api.RetentionItem) bool { return x.Item == sent.ID && x.Class == "incidents" }) {
			t.Errorf("retention does not cover the notice: %+v", retention.Items)
		}

		const password = `{"password":"amber kettle orbits seven meadows"}`
		w.do(200, "PUT /password", password, nil)
		w.do(200, "POST /step-up", password, nil)
		for _, n := range []api.Notice{sent, held} {
			w.do(200, "POST /personal/"+n.Personal+"/erase", `{"reason":"asked for"}`, nil)
		}
		w.stop()
		w.start()
		var after api.Notice
		if body := w.do(200, "GET /notices/"+sent.ID, "", &after); !after.Erased || after.Personal != "" || bytes.Contains([]byte(body), []byte("user-4711")) {
			t.Errorf("after the erasure: %s", body)
		}
		w.do(409, "POST /notices/"+held.ID+"/release", "", nil)
	})
}

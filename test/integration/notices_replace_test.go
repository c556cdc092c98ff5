package integration

import (
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestNotice_ReplacesDraft(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		draft := w.send(`{"to":["press"],"text":"Hello {you}.","hold":true}`)
		if draft.DraftText != "Hello {you}." {
			t.Errorf("the draft's text is %q", draft.DraftText)
		}
		edit := `{"replaces":"` + draft.ID + `","text":"Dear {you}."`
		w.do(422, "POST /notices", edit+`,"to":["staff"]}`, nil)
		w.send(edit + "}")
		if got := w.hears("press", "first"); got.Text != strings.Replace(draft.Text, "Hello", "Dear", 1) {
			t.Errorf("delivered %q", got.Text)
		}
		var after api.Notice
		if w.do(200, "GET /notices/"+draft.ID, "", &after); after.State != "withdrawn" {
			t.Errorf("the draft is %s", after.State)
		}
		w.do(409, "POST /notices", edit+"}", nil)
	})
}

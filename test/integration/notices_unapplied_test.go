package integration

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestNotices_WaitUntilAGatewayAppliesTheRestriction(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.observes.Store(true)
		w.awaitGateway()
		w.pull("")

		if got := w.do(422, "POST /notices", `{"to":["customers"],"incident":"c-1"}`, nil); !strings.Contains(got, "no gateway applies") {
			t.Error(got)
		}
		w.send(`{"to":["press"],"incident":"c-1","text":"We are looking into it."}`)
		w.hears("press", "first")
		var list api.NoticeList
		w.do(200, "GET /notices", "", &list)
		for _, n := range list.Notices {
			if len(n.Corrections) > 0 {
				t.Errorf("notice %s to %s tells of %v, which no gateway applies", n.ID, n.Audience, n.Corrections)
			}
		}

		w.observes.Store(false)
		if m := w.hears("globex-desk", "first"); !strings.Contains(m.Text, "stopped") {
			t.Error(m.Text)
		}
	})
}

func TestNotices_AnUnappliedRestrictionEndsNoThread(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.observes.Store(true)
		w.awaitGateway()
		w.do(201, "POST /incidents", `{"title":"t","severity":"SEV-2"}`, nil)
		w.send(`{"to":["press"],"incident":"i-1","text":"We are looking into it."}`)
		w.hears("press", "first")

		w.pull(`,"incident":"i-1"`)
		time.Sleep(time.Second) // A last message would be written by now.
		w.hears("press", "first")
	})
}

package integration

import (
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestAudience_NamesDisconnectedGateways(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newNoticeWorld(t)
		w.pull("")
		draft := w.held("customers")
		readGaps := func() []string {
			var shown api.Notice
			var preview api.NoticePreview
			w.do(200, "GET /notices/"+draft.ID, "", &shown)
			w.do(200, "POST /notices/preview", `{"to":["customers"],"incident":"c-1"}`, &preview)
			return []string{shown.AudienceGap, preview.AudienceGap}
		}
		// The test's gateway sends heartbeats, but answers no question.
		isOnlySilent := func() bool {
			gaps := readGaps()
			return strings.Contains(gaps[0], "could not report them (gw-1)") && !strings.Contains(gaps[0], "disconnected") && gaps[0] == gaps[1]
		}
		w.until("the silent gateway is named", isOnlySilent)

		w.stopGateway()
		w.until("the draft and the preview name the gateway", func() bool {
			w.ahead.Add(int64(20 * time.Second))
			gaps := readGaps()
			return strings.Contains(gaps[0], "disconnected gateways (gw-1)") && gaps[0] == gaps[1]
		})

		w.startGateway()
		w.until("the gateway no longer counts as disconnected", isOnlySilent)
	})
}

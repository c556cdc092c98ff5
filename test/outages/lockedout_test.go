package outages

import (
	"testing"
	"time"

	"andon/api"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

// createExpiringKey returns an API key that expires in a minute.
func (w *world) createExpiringKey() string {
	return fetch(w, ops.Send(ops.CreateKey, api.NewKey{Org: "acme", ExpiresAt: time.Now().Add(time.Minute)})).Secret
}

func TestRefusals_TheOnlyKeyExpires(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		w.keys = []string{w.createExpiringKey()}
		time.Sleep(time.Second)
		w.expect(200, 30, chat("big"))
		time.Sleep(time.Minute)
		w.expect(401, 30, chat("big"))
		w.expectRefusingCase("Andon is refusing requests, because the callers' API keys have expired", words.ListRequests)
		if len(w.Pager.Taken()) == 0 {
			t.Error("nobody was paged")
		}
	})
}

func TestRefusals_OneExpiredKeyOrUnknownKeysOpenNoCase(t *testing.T) {
	play(t, twoRegions, func(t *testing.T, w *world) {
		r := chat("big")
		r.onlyKey = w.createExpiringKey()
		time.Sleep(time.Minute)
		w.expect(200, 6, chat("big"))
		w.expect(401, 30, r)
		r.onlyKey = "unknown"
		w.expect(401, 30, r)
		w.expect(200, 6, chat("big"))
		w.expectNoCase()
	})
}

func TestRefusals_TheProxyIsNoLongerTrusted(t *testing.T) {
	playGuarded(t, "  identity: {mode: header, trusted_proxies: [192.0.2.1/32]}\n", func(t *testing.T, w *world, _ *guard) {
		w.expect(401, 30, chat("small"))
		w.expectRefusingCase("Andon is refusing requests, because they do not come from a trusted proxy", words.ListRequests)
	})
}

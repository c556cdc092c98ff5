package channel

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"andon/internal/sim/sink"
)

func TestSend_ReadsRefusalsInTheBody(t *testing.T) {
	t.Parallel()
	page := "<!DOCTYPE html><title>Denied</title><style>" + strings.Repeat("body{margin:0}", 1000) +
		"</style><script>run()</script><h1>Denied</h1><p>Ask R&amp;D about /s3cret-path</p>"
	const refused = `{"ok":false,"error":"channel_not_found"}`
	for _, tc := range []struct {
		to          Target
		status      int
		body, reply string // An empty reply means that the message was sent.
	}{
		{Target{Kind: Chat}, 403, page, "Denied Ask R&D about [redacted]"},
		{Target{Kind: Chat}, 400, "<channel> is missing", "<channel> is missing"},
		{Target{Kind: Chat}, 200, refused, "channel_not_found"},
		{Target{Kind: Chat}, 200, `{"ok":false}`, `{"ok":false}`},
		{Target{Kind: Chat}, 200, `{"ok":true}`, ""},
		{Target{Kind: Chat}, 200, "ok", ""},
		{Target{Kind: Webhook, Secret: sink.NewSecret()}, 200, refused, ""},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tc.status)
			io.WriteString(w, tc.body)
		}))
		tc.to.Address = server.URL + "/s3cret-path"
		err := sender().Send(t.Context(), tc.to, message("first"))
		server.Close()
		if (err == nil) != (tc.reply == "") || err != nil && AsFailure(err).Reply != tc.reply {
			t.Errorf("%d %.40s: %v", tc.status, tc.body, err)
		}
	}
}

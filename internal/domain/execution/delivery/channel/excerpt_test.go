package channel

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"unicode/utf8"

	"andon/internal/lib/words"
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

// FuzzExcerpt checks that any response of a receiver becomes one short line without the secret that it repeats.
func FuzzExcerpt(f *testing.F) {
	const secret = "whsec_0123456789abcdef"
	f.Add([]byte("<!DOCTYPE html><title>Denied</title><script>x</script><p>Bad key&#10;"), []byte("</p>"))
	f.Add([]byte("\x1b[2J{\"error\":\"\xff "), []byte("\u202e\r\n"+strings.Repeat("é", maxExcerpt)))
	f.Fuzz(func(t *testing.T, before, after []byte) {
		got := Excerpt(readableText([]byte(string(before)+secret+string(after))), []string{secret})
		if len(got) > maxExcerpt+len("…") || !utf8.ValidString(got) || strings.Contains(got, secret[:secretPiece]) ||
			strings.ContainsFunc(got, func(r rune) bool { return r < ' ' || words.Misleads(r) }) {
			t.Errorf("the excerpt is %q", got)
		}
	})
}

package app

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// A stream frees a large request with its first event, long before the call's traits are stored.
func TestTheLargePromptOfAStreamIsRecognised(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		var prompt strings.Builder
		for i := range 1000 {
			fmt.Fprint(&prompt, "word", string(rune('a'+i%26)), string(rune('a'+i/26%26)), " and more ")
		}
		body := fmt.Sprintf(`{"model":"sim-small","stream":true,"messages":[{"role":"user","content":%q}]}`, prompt.String())
		keys := []string{in.key(`{"org":"acme"}`), in.key(`{"org":"globex"}`)}
		calls := int64(0)
		in.eventually("the other caller is found", func() bool { // the gateway may not have the key for fingerprints yet
			var last string
			for _, key := range keys {
				status, h, text := in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", key, body)
				if status != http.StatusOK {
					t.Fatal(status, text)
				}
				last, calls = h.Get("Andon-Request-Id"), calls+1
			}
			in.recorded("model=sim-small", calls)
			return strings.Contains(in.printed("requests", "related", last, "--by", "prompt", "--common"), "1 other caller")
		})
	})
}

package gateway

import (
	"fmt"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

// White space around a key and the prefix "Bearer" are not part of it. Later calls on the same
// connection are not affected.
func TestAKeyIsSentAsItWasIssued(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, fine)
		for _, c := range []struct{ key, header, name, want string }{
			{"PK\n", "", "Authorization", "Bearer PK"},
			{" PK\r", "", "Authorization", "Bearer PK"},
			{"Bearer PK", "", "Authorization", "Bearer PK"},
			{"bearer  PK\r\n", "authorization", "Authorization", "Bearer PK"},
			{"Bearer PK", "api-key", "Api-Key", "PK"},
			{"Bearer PK\n", "x-own", "X-Own", "Bearer PK"},
		} {
			g := newPlane(t).start(startSim(t), func(cfg *Config) {
				toProvider(pr, c.key)(cfg)
				cfg.Upstreams[0].KeyHeader = c.header
			})
			for range 2 {
				pr.forget()
				body := chat("sim-large", "hello")
				a := send(t, g, "/v1/chat/completions", body)
				if r, got := pr.last(); a.status != 200 || r == nil || r.Header.Get(c.name) != c.want || got != body {
					t.Errorf("key %q in %q: %d, the provider got %v %q", c.key, c.header, a.status, r, got)
				}
			}
		}
		cfg := newPlane(t).config(startSim(t))
		cfg.Upstreams[0].Key = "P\nK"
		if _, err := New(cfg); err == nil || !strings.Contains(err.Error(), "control character") {
			t.Errorf("a key with a line's end within it: %v", err)
		}
	})
}

// The Andon key of a caller is not forwarded, wherever the request contains it.
func TestTheCallersKeyGoesNoFurther(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, fine)
		g := newPlane(t).start(startSim(t), toProvider(pr, "theirs"))
		for _, w := range spoken {
			pr.forget()
			query := "?"
			for _, name := range []string{"subscription-key", "api_key", "apikey", "token", "auth", "code", "anything"} {
				query += name + "=" + secret + "&"
			}
			query += "enc=" + strings.ReplaceAll(secret, "_", "%5F") + "&kept=1"
			a := send(t, g, w.plainPath+query, said(w.plain, "hello"), "Apikey", secret, "X-Litellm-Api-Key", "Bearer "+secret, "X-Auth-Token", secret,
				"Openai-Api-Key", secret, "X-Anything", "key="+secret, "X-Kept", "1")
			r, _ := pr.last()
			if r == nil {
				t.Fatalf("%s: %d %s", w.name, a.status, a.body)
			}
			if all := fmt.Sprint(r.Header, r.URL); strings.Contains(all, secret) || r.URL.RawQuery != "kept=1" || r.Header.Get("X-Kept") != "1" {
				t.Errorf("%s: the provider got %s", w.name, all)
			}
		}
	})
}

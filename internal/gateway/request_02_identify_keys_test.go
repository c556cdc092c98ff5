package gateway

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"andon/internal/lib/testx/bubble"
	"andon/order"
)

// Clients for Azure send the key that Andon issued in their own header or query parameter.
func TestKeysAreTakenWhereEachClientSendsThem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "{}") })
		p, s := newPlane(t), startSim(t)
		g := p.start(s, toProvider(pr, ""))
		const deployment = "/openai/deployments/sim-large/chat/completions?api-version=2025-01-01-preview"
		body := `{"messages":[{"role":"user","content":"x"}]}`
		for name, c := range map[string]struct {
			query  string
			header []string
			want   int
			code   string
		}{
			"azure's header":         {"", []string{"Api-Key", secret}, 200, ""},
			"azure's query":          {"&api-key=" + secret, nil, 200, ""},
			"another key":            {"", []string{"Api-Key", "ak_other"}, 401, "invalid_api_key"},
			"two keys":               {"&api-key=ak_other", []string{"Api-Key", secret}, 401, "ambiguous_key"},
			"the same one twice":     {"&api-key=" + secret, []string{"Api-Key", secret}, 200, ""},
			"none":                   {"", nil, 401, "missing_api_key"},
			"a token of google's is": {"&access_token=" + secret, nil, 401, "missing_api_key"},
		} {
			a := send(t, g, deployment+c.query, body, append([]string{"Authorization", ""}, c.header...)...)
			if a.status != c.want || !strings.Contains(a.body, c.code) {
				t.Errorf("%s: %d %s", name, a.status, a.body)
			}
		}
		for _, r := range pr.got {
			if strings.Contains(fmt.Sprint(r.Header, r.URL), secret) {
				t.Errorf("the provider got the caller's key: %v %v", r.Header, r.URL)
			}
		}
		if len(pr.got) != 3 {
			t.Errorf("%d calls reached the provider, want 3", len(pr.got))
		}
	})
}

// A provider gets its key where it expects it, on each path, and nothing of the caller's
// credentials.
func TestProvidersGetTheirKeyWhereTheyReadIt(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const chats, dated, messages, gemini = "/v1/chat/completions", "/openai/deployments/sim-large/chat/completions?api-version=2025-01-01-preview", "/v1/messages", "/v1beta/models/sim-large:generateContent"
		all := []string{"Authorization", "X-Api-Key", "X-Goog-Api-Key", "Api-Key", "X-Team-Key", "Ocp-Apim-Subscription-Key"}
		for setting, paths := range map[string]map[string]string{
			"":              {chats: "Authorization=Bearer theirs", dated: "Authorization=Bearer theirs", messages: "X-Api-Key=theirs", gemini: "X-Goog-Api-Key=theirs"},
			"x-team-key":    {chats: "X-Team-Key=theirs", dated: "X-Team-Key=theirs", messages: "X-Team-Key=theirs", gemini: "X-Team-Key=theirs"},
			"authorization": {dated: "Authorization=Bearer theirs", gemini: "Authorization=Bearer theirs"},
		} {
			pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "{}") })
			p, s := newPlane(t), startSim(t)
			g := p.start(s, func(c *Config) { toProvider(pr, "theirs")(c); c.Upstreams[0].KeyHeader = setting })
			for path, want := range paths {
				body := `{"model":"sim-large","max_tokens":9,"messages":[{"role":"user","content":"x"}]}`
				if path == gemini {
					body = `{"contents":[{"role":"user","parts":[{"text":"x"}]}]}`
				}
				if a := send(t, g, path, body, "X-Team-Key", "mine", "Ocp-Apim-Subscription-Key", "mine", "Api-Key", secret); a.status != 200 {
					t.Fatalf("%s: %d %s", path, a.status, a.body)
				}
				r, _ := pr.last()
				var got []string
				for _, h := range all {
					for _, v := range r.Header[h] {
						if h != "X-Team-Key" || v != "mine" || setting == "x-team-key" {
							got = append(got, h+"="+v)
						}
					}
				}
				if !slices.Equal(got, []string{want}) {
					t.Errorf("key_header %q, %s: the provider got %v, want %s", setting, path, got, want)
				}
			}
		}
	})
}

// Cancelling a batch and opening a realtime session use the same header.
func TestOtherPathsToAProviderSendItsKeyAlike(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		var mu sync.Mutex
		got := map[string]http.Header{}
		g := p.start(s, func(c *Config) {
			before(t, s, func(w http.ResponseWriter, r *http.Request) bool {
				mu.Lock()
				defer mu.Unlock()
				got[r.URL.Path[strings.LastIndexByte(r.URL.Path, '/')+1:]] = r.Header.Clone()
				return false
			})(c)
			c.Upstreams[0].Key, c.Upstreams[0].KeyHeader = "theirs", "api-key"
		})
		openRealtime(t, g, "?model=sim-large", nil)
		batch := begun(t, g, "sim-large")["/v1/batches/"]
		p.apply(1, stopLarge)
		p.awaitWork(batch, stopped(order.StopCancelled))
		mu.Lock()
		defer mu.Unlock()
		for _, path := range []string{"realtime", "cancel", "batches"} {
			if h := got[path]; h.Get("Api-Key") != "theirs" || h["Authorization"] != nil {
				t.Errorf("%s: the provider got %v", path, h)
			}
		}
	})
}

// Callers without a key from Andon send the provider's own key, and it arrives wherever they
// sent it.
func TestOwnCredentialsArrive(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "{}") })
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) { toProvider(pr, "")(c); c.Identity.Mode = "open" })
		for path, want := range map[string]string{
			"/v1beta/models/sim-large:generateContent?key=own":                                                  "X-Goog-Api-Key=own",
			"/openai/deployments/sim-large/chat/completions?api-version=2025-01-01-preview&api-key=own":         "Api-Key=own",
			"/v1beta/models/sim-large:generateContent?access_token=own":                                         "Authorization=Bearer own",
			"/openai/deployments/sim-large/chat/completions?api-version=2025-01-01-preview&api-key=own%0d%0aX:": "Api-Key=",
		} {
			send(t, g, path, `{"contents":[],"messages":[]}`, "Authorization", "")
			r, _ := pr.last()
			name, value, _ := strings.Cut(want, "=")
			if r == nil || r.Header.Get(name) != value || strings.Contains(r.URL.RawQuery, "own") {
				t.Errorf("%s: %v %v", path, r.Header, r.URL)
			}
		}
	})
}

// Every documented field for an end user's id counts, for blocks and for limits.
func TestEndUsersAreKnownInEveryPlace(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		id := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"users":["mallory"]},"reason":"t"}`)
		const chats, responses, messages, gemini = "/v1/chat/completions", "/v1/responses", "/v1/messages", "/v1beta/models/sim-large:generateContent"
		said := `{"model":"sim-large","max_tokens":9,"messages":[{"role":"user","content":"x"}]%s}`
		for _, c := range []struct {
			path, body string
			header     []string
		}{
			{chats, fmt.Sprintf(said, `,"safety_identifier":"mallory"`), nil},
			{chats, fmt.Sprintf(said, `,"user":"mallory"`), nil},
			{chats, fmt.Sprintf(said, `,"user":"alice","user_security_context":{"application_name":"a","end_user_id":"mallory"}`), nil},
			{chats, fmt.Sprintf(said, `,"metadata":{"user_id":"mallory"}`), nil},
			{chats, fmt.Sprintf(said, `,"stream":true,"user":"mallory"`), nil},
			{chats, fmt.Sprintf(said, ""), []string{"Openai-Safety-Identifier", "mallory"}},
			{responses, `{"model":"sim-large","input":"x","safety_identifier":"mallory"}`, nil},
			{messages, fmt.Sprintf(said, `,"metadata":{"user_id":"mallory"}`), nil},
			{messages, fmt.Sprintf(said, `,"user_profile_id":"mallory"`), nil},
			{messages, fmt.Sprintf(said, ""), []string{"Anthropic-User-Profile-Id", "mallory"}},
			{gemini, `{"contents":[{"role":"user","parts":[{"text":"x"}]}]}`, []string{"Openai-Safety-Identifier", "Mallory"}},
			{gemini, `{"contents":[{"role":"user","parts":[{"text":"x"}]}],"labels":{"team":"a","user_id":"mallory"}}`, nil},
			{"/v1/images/generations", `{"model":"sim-large","prompt":"x","safety_identifier":"mallory"}`, nil},
		} {
			if a := send(t, g, c.path, c.body, c.header...); a.status != 403 || !strings.Contains(a.body, id) {
				t.Errorf("%s %s %v: %d %s", c.path, c.body, c.header, a.status, a.body)
			}
			if len(c.header) > 0 {
				c.header[1] = "bob"
			}
			if a := send(t, g, c.path, strings.ReplaceAll(c.body, "mallory", "bob"), c.header...); a.status == 403 {
				t.Errorf("%s %s %v as another user: %s", c.path, c.body, c.header, a.body)
			}
		}
		as := func(user string) func(*websocket.DialOptions) {
			return func(o *websocket.DialOptions) { o.HTTPHeader.Set("OpenAI-Safety-Identifier", user) }
		}
		if _, resp, err := dialRealtime(t, g, "?model=sim-large", as("mallory")); err == nil || resp == nil || resp.StatusCode != 403 {
			t.Errorf("a realtime session of hers: %v %v", resp, err)
		}
		talk := openRealtime(t, g, "?model=sim-large", as("alice"))
		second := p.apply(1, `{"kind":"access","params":{"mode":"block"},"scope":{"users":["alice"]},"reason":"t"}`)
		if events := talk.rest(); !strings.Contains(fmt.Sprint(events), second) {
			t.Errorf("she talks on: %v", events)
		}
		p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h","per":"user"},"scope":{"models":["sim-small"]},"reason":"t"}`)
		for i, want := range []int{200, 429} {
			if a := send(t, g, chats, chat("sim-small", "x"), "Openai-Safety-Identifier", "carol"); a.status != want {
				t.Errorf("call %d of carol's: %d, want %d", i, a.status, want)
			}
		}
		if a := send(t, g, chats, chat("sim-small", "x"), "Openai-Safety-Identifier", "dave"); a.status != 200 {
			t.Errorf("dave's: %d", a.status)
		}
	})
}

// Claude Code sends account, device and session in one text: the account counts as the user.
func TestAnAccountIsOneUserInAllItsSessions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		const account = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
		text := func(account, session string) string {
			return fmt.Sprintf(`{"device_id":"0d722b4b","account_uuid":%q,"session_id":%q,"cc_entrypoint":"sdk-cli"}`, account, session)
		}
		ask := func(user string) answer {
			return send(t, g, "/v1/messages", fmt.Sprintf(`{"model":"sim-large","max_tokens":64,"messages":[{"role":"user","content":"hello"}],"metadata":{"user_id":%q}}`, user))
		}
		p.apply(1, `{"kind":"rate","params":{"metric":"requests","limit":2,"window":"1h","per":"user"},"scope":{"all":true},"reason":"t"}`)
		for i, want := range []int{200, 200, 429} {
			if a := ask(text(account, fmt.Sprint("session-", i))); a.status != want {
				t.Errorf("session %d of one account: %d, want %d", i, a.status, want)
			}
		}
		if a := ask("user_0d722b4b_account_" + account + "_session_s"); a.status != 429 {
			t.Errorf("an earlier version of the client, same account: %d", a.status)
		}
		for who, user := range map[string]string{account: text(account, "s-9"), "0d722b4b": text("", "s-8"), text("", "s-7"): text("", "s-7")} {
			id := p.apply(1, fmt.Sprintf(`{"kind":"access","params":{"mode":"block"},"scope":{"users":[%q]},"reason":"t"}`, who))
			if a := ask(user); a.status != 403 || !strings.Contains(a.body, id) {
				t.Errorf("block of %s: %d %s", who, a.status, a.body)
			}
			p.lift(1, id)
		}
	})
}

func TestAnExpiredKeyIsRefusedAsExpired(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		hash := sha256.Sum256([]byte("ak_expired"))
		expired := order.Key{ID: "k-2", Hash: hex.EncodeToString(hash[:]), Org: "globex", ExpiresAt: time.Now().Add(-time.Hour)}
		p.issue(order.Order{PutKeys: []order.Key{expired}})
		p.enforced(1)

		const body = `{"model":"sim-large","messages":[{"role":"user","content":"x"}]}`
		got := send(t, g, "/v1/chat/completions", body, "Authorization", "Bearer ak_expired")
		if got.status != http.StatusUnauthorized || !strings.Contains(got.body, "has expired") {
			t.Errorf("got %d %s", got.status, got.body)
		}
	})
}

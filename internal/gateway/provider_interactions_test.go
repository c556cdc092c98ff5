package gateway

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

const interactionsAt = "/v1beta/interactions"

// Gemini's newer API and Anthropic's older one are decided, clamped, filtered and counted like
// the main ones.
func TestInteractionsAndCompletionsAreGovernedAlike(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		for _, c := range []struct{ path, body, text, bound string }{
			{interactionsAt, `{"model":"models/sim-large","input":%q%s}`, `"text":"`, `"max_output_tokens":7`},
			{"/v1/complete", `{"model":"sim-large","prompt":%q,"max_tokens_to_sample":900%s}`, `"completion":"`, `"max_tokens_to_sample":7`},
		} {
			says := func(text, more string) string { return fmt.Sprintf(c.body, text, more) }
			if a := send(t, g, c.path, says("hello", "")); a.status != 200 || !strings.Contains(a.body, c.text) {
				t.Fatalf("%s: %d %s", c.path, a.status, a.body)
			}

			// The provider gets the clamp, and does not get a switched-off tool.
			id := p.apply(1, `{"kind":"capability","params":{"clamp":{"output_tokens":7}},"scope":{"models":["sim-large"]},"reason":"test"}`)
			if a := send(t, g, c.path, says("sim: tokens=50", "")); a.status != 200 || a.header.Get("Andon-Corrections") != id {
				t.Errorf("%s clamped: %d %s %v", c.path, a.status, a.body, a.header)
			}
			if all := received(t, s); !strings.Contains(all[len(all)-1].Body, c.bound) {
				t.Errorf("%s clamped: the provider got %s", c.path, all[len(all)-1].Body)
			}
			p.lift(1, id)

			// A match that is split over two deltas is found.
			id = p.apply(1, `{"kind":"capability","params":{"filter":{"detector":"patterns","patterns":["secret word"],"direction":"output","action":"cut"}},"scope":{"models":["sim-large"]},"reason":"test"}`)
			st := openStream(t, g, c.path, says(`sim: text="this is a secret word of ours" interval=1ms`, `,"stream":true`))
			events := strings.Join(st.rest(t), "")
			if !strings.Contains(events, "this") || strings.Contains(events, "secret") || !strings.Contains(events, id) || !strings.Contains(events, "event: error") {
				t.Errorf("%s filtered: %s", c.path, events)
			}
			p.lift(1, id)
			id = p.apply(1, `{"kind":"capability","params":{"filter":{"detector":"patterns","patterns":["secret word"],"direction":"input","action":"redact"}},"scope":{"models":["sim-large"]},"reason":"test"}`)
			if a := send(t, g, c.path, says("my secret word is x", "")); a.status != 200 {
				t.Errorf("%s redacted: %d %s", c.path, a.status, a.body)
			}
			if all := received(t, s); strings.Contains(all[len(all)-1].Body, "secret word") {
				t.Errorf("%s redacted: the provider got %s", c.path, all[len(all)-1].Body)
			}
			p.lift(1, id)

			// Output tokens count: as reported by the provider, or by events if it reports none.
			id = p.apply(1, `{"kind":"rate","params":{"metric":"output_tokens","limit":1500,"window":"1h","per":"key"},"scope":{"models":["sim-large"]},"reason":"test","fallback":"none"}`)
			for n := 0; ; n++ {
				a := send(t, g, c.path, says("sim: tokens=300", ""))
				if a.status == 429 && n >= 2 && n <= 5 {
					break
				}
				if a.status != 200 || n > 5 {
					t.Errorf("%s limited: call %d: %d %s", c.path, n, a.status, a.body)
					break
				}
			}
			p.lift(1, id)

			// A stop ends running calls; after that, another model answers.
			st = openStream(t, g, c.path, says("sim: tokens=5000 interval=20ms", `,"stream":true`))
			st.next(t)
			st.next(t)
			id = p.apply(1, strings.Replace(stopLarge, `,"fallback":"none"`, "", 1))
			rest := st.rest(t)
			if last := rest[len(rest)-1]; !strings.HasPrefix(last, "event: error\n") || !strings.Contains(last, id) {
				t.Errorf("%s stopped: %s", c.path, last)
			}
			// The SDK reads the error as one of the answer's own events, and raises an exception
			// only when the stream breaks off.
			if breaks := c.path == interactionsAt; breaks != (st.err != nil) {
				t.Errorf("%s stopped: the stream ended with %v", c.path, st.err)
			}
			active(t, s, 0)
			if a := send(t, g, c.path, says("hello", "")); a.status != 200 || a.header.Get("Andon-Model") != "sim-small" || !strings.Contains(a.body, "sim-small") {
				t.Errorf("%s after the stop: %d %s %v", c.path, a.status, a.body, a.header)
			}
			p.lift(1, id)
		}
	})
}

func TestInteractions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, pass)
		a := send(t, g, interactionsAt, `{"model":"sim-large","input":"hello","tools":[{"type":"google_search"}]}`)
		first := idOf(t, a)
		if a = send(t, g, interactionsAt, `{"model":"sim-large","input":"and then?","previous_interaction_id":"`+first+`"}`); a.status != 200 {
			t.Fatalf("%d %s", a.status, a.body)
		}
		if a = ask(t, g, "GET", interactionsAt+"/"+first, "", ""); a.status != 200 || !strings.Contains(a.body, `"completed"`) {
			t.Errorf("%d %s", a.status, a.body)
		}

		// A switched-off tool is removed from the request, and nothing is stored at the provider.
		id := p.apply(1, `{"kind":"capability","params":{"disable":["web_search","stored_conversations"]},"scope":{"models":["sim-large"]},"reason":"test"}`)
		if a = send(t, g, interactionsAt, `{"model":"sim-large","input":"hello","tools":[{"type":"google_search"},{"type":"function","name":"f"}]}`); a.status != 200 || strings.Contains(a.body, `"id"`) {
			t.Errorf("%d %s", a.status, a.body)
		}
		if all := received(t, s); strings.Contains(all[len(all)-1].Body, "google_search") || !strings.Contains(all[len(all)-1].Body, `"store":false`) {
			t.Errorf("the provider got %s", all[len(all)-1].Body)
		}
		if a = send(t, g, interactionsAt, `{"model":"sim-large","input":"hello","previous_interaction_id":"`+first+`"}`); a.status != 422 {
			t.Errorf("going on: %d %s", a.status, a.body)
		}
		p.lift(1, id)

		// A refusal has the API's own format, and earlier answers of the model cannot be fetched.
		id = p.apply(1, stopLarge)
		for _, a := range []answer{send(t, g, interactionsAt, `{"model":"sim-large","input":"hello"}`), ask(t, g, "GET", interactionsAt+"/"+first, "", ""), ask(t, g, "GET", interactionsAt+"/"+first+"?stream=true", "", "")} {
			if a.status != 503 || !strings.HasPrefix(a.body, `{"error":{"code":"service_unavailable","message":"`) || !strings.Contains(a.body, id) {
				t.Errorf("%d %s", a.status, a.body)
			}
		}

		// It is unknown which models an agent uses: the stopped one may be among them.
		const agent = `{"agent":"researcher","input":"hello"}`
		if a = send(t, g, interactionsAt, agent); a.status != 503 {
			t.Errorf("an agent: %d %s", a.status, a.body)
		}
		p.lift(1, id)
		if a = send(t, g, interactionsAt, agent); a.status != 200 {
			t.Errorf("an agent: %d %s", a.status, a.body)
		}
		p.apply(1, `{"kind":"capability","params":{"clamp":{"output_tokens":7}},"scope":{"models":["sim-small"]},"reason":"test"}`)
		if a = send(t, g, interactionsAt, agent); a.status != 422 {
			t.Errorf("an agent has no place for a bound: %d %s", a.status, a.body)
		}
	})
}

// An agent that is configured as a model can be called without access to the account, and
// stopped by its name.
func TestAgentsByName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, func(c *Config) { c.Models = append(c.Models, settings.Model{Name: "researcher", Upstream: "sim"}) })
		const agent = `{"agent":"%s","input":"hello"}`
		if a := send(t, g, interactionsAt, fmt.Sprintf(agent, "unknown")); a.status != 403 || !strings.Contains(a.body, "account") {
			t.Errorf("%d %s", a.status, a.body)
		}
		if a := send(t, g, interactionsAt, fmt.Sprintf(agent, "researcher")); a.status != 200 {
			t.Errorf("%d %s", a.status, a.body)
		}
		p.apply(1, strings.Replace(stopLarge, "sim-large", "researcher", 1))
		if a := send(t, g, interactionsAt, fmt.Sprintf(agent, "researcher")); a.status != 503 {
			t.Errorf("%d %s", a.status, a.body)
		}
	})
}

// A stop cancels an interaction in the background, whether it was started normally, as a
// stream that its caller has left, or with an agent. An unlisted agent's model is unknown, so all models must be stopped.
func TestStopCancelsInteractions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, pass)
		g.jobs.Pace = time.Millisecond
		background := fmt.Sprintf(`{"model":"sim-large","input":%q,"background":true}`, slow)
		jobs := []string{idOf(t, send(t, g, interactionsAt, background)), idOf(t, send(t, g, interactionsAt, strings.Replace(background, `"model":"sim-large"`, `"agent":"researcher"`, 1)))}
		st := openStream(t, g, interactionsAt+"?alt=sse", strings.Replace(background, `"background"`, `"stream":true,"background"`, 1))
		_, id, _ := strings.Cut(st.next(t), `"id":"`)
		id, _, _ = strings.Cut(id, `"`)
		st.resp.Body.Close()
		jobs = append(jobs, id)
		for _, id := range jobs {
			p.awaitWork(id, func(w *order.Work) bool { return w.State == order.WorkRunning })
		}
		p.apply(1, stopLarge)
		p.awaitWork(jobs[0], stopped(order.StopCancelled))
		p.awaitWork(jobs[1], stopped(order.StopUnknownModel))
		p.awaitWork(jobs[2], stopped(order.StopCancelled))
		p.apply(1, `{"kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"test"}`)
		for _, id := range jobs {
			p.awaitWork(id, func(w *order.Work) bool { return w.State == order.WorkCancelled && w.Stop == order.StopCancelled })
			if at := provided(t, s, interactionsAt+"/"+id); !strings.Contains(at, `"cancelled"`) {
				t.Errorf("at the provider: %s", at)
			}
		}
	})
}

// A file is uploaded in parts through the gateway: at the URL from the first answer, which is
// also the only credential, as with Google's Python SDK.
func TestResumableUploads(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, pass)
		begin := func() string {
			a := send(t, g, "/upload/v1beta/files", `{"file":{"displayName":"notes"}}`, "X-Goog-Upload-Protocol", "resumable", "X-Goog-Upload-Command", "start")
			at := a.header.Get("X-Goog-Upload-Url")
			if a.status != 200 || !strings.HasPrefix(at, "http://"+g.Addr()+"/upload/v1beta/files?") {
				t.Fatalf("%d %s %v", a.status, a.body, a.header)
			}
			return at
		}
		part := func(at, command, offset, data string) answer {
			t.Helper()
			return send(t, g, strings.TrimPrefix(at, "http://"+g.Addr()), data, "Authorization", "", "Content-Type", "", "X-Goog-Upload-Command", command, "X-Goog-Upload-Offset", offset)
		}
		at := begin()
		if a := part(at, "upload", "0", "first "); a.status != 200 || a.header.Get("X-Goog-Upload-Status") != "active" {
			t.Fatalf("%d %s", a.status, a.body)
		}
		a := part(at, "upload, finalize", "6", "second")
		if a.status != 200 || a.header.Get("X-Goog-Upload-Status") != "final" || !strings.Contains(a.body, `"sizeBytes":"12"`) {
			t.Fatalf("%d %s %v", a.status, a.body, a.header)
		}
		if all := provided(t, s, "/_sim/requests"); !strings.Contains(all, "upload_id=") || strings.Contains(all, "andon_upload") {
			t.Errorf("the provider got %s", all)
		}

		// The URL is valid for this upload only.
		at = begin()
		_, token, _ := strings.Cut(at, "&andon_upload=")
		for _, c := range []struct{ path, command string }{
			{at, "start"},
			{at, ""},
			{strings.Replace(at, "upload_id=", "upload_id=x", 1), "upload"},
			{strings.Replace(at, "upload_id=", "x=", 1), "upload"},
			{strings.Replace(at, "andon_upload=", "andon_upload=A", 1), "upload"},
			{"/v1beta/files?upload_id=x&andon_upload=" + token, "upload"},
			{interactionsAt + "?upload_id=x&andon_upload=" + token, "upload"},
		} {
			if a := part(c.path, c.command, "0", "x"); a.status != 401 && a.status != 404 {
				t.Errorf("%s %q: %d %s", c.path, c.command, a.status, a.body)
			}
		}
		p.revoke(1, "k-1")
		if a := part(at, "upload", "0", "x"); a.status != 401 {
			t.Errorf("after its key was revoked: %d %s", a.status, a.body)
		}
	})
}

// Only Gemini accepts half of a surrogate pair, which remains when a text is cut within an
// emoji.
func TestLoneSurrogates(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, nil)
		const half = `half of one: \ud83d`
		p.apply(1, `{"kind":"capability","params":{"filter":{"detector":"patterns","patterns":["forbidden"],"direction":"input","action":"block"}},"scope":{"models":["sim-large"]},"reason":"test"}`)
		for _, c := range []struct {
			path, body string
			status     int
		}{
			{"/v1beta/models/sim-large:generateContent", `{"contents":[{"role":"user","parts":[{"text":"` + half + `"}]}]}`, 200},
			{"/v1beta/models/sim-large:generateContent", `{"contents":[{"role":"user","parts":[{"text":"` + half + ` forbidden"}]}]}`, 403},
			{interactionsAt, `{"model":"sim-large","input":"` + half + `"}`, 200},
			{"/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"` + half + `"}]}`, 400},
			{"/v1/messages", `{"model":"sim-large","max_tokens":5,"messages":[{"role":"user","content":"` + half + `"}]}`, 400},
		} {
			if a := send(t, g, c.path, c.body); a.status != c.status {
				t.Errorf("%s: %d %s", c.body, a.status, a.body)
			}
		}
	})
}

// Answers in the background count, although their length is not known yet.
func TestBackgroundAnswersCount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, s := newPlane(t), startSim(t)
		g := p.start(s, pass)
		p.apply(1, `{"kind":"rate","params":{"metric":"output_tokens","limit":2000,"window":"1h","per":"key"},"scope":{"models":["sim-large"]},"reason":"test","fallback":"none"}`)
		for i, c := range []struct {
			path   string
			status int
		}{{"/v1/responses", 200}, {interactionsAt, 200}, {interactionsAt, 429}} {
			if a := send(t, g, c.path, fmt.Sprintf(`{"model":"sim-large","input":%q,"background":true}`, slow)); a.status != c.status {
				t.Errorf("call %d: %d %s", i, a.status, a.body)
			}
		}
	})
}

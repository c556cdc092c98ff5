package gateway

import (
	"strings"
	"testing"
	"time"
)

// Of a 429, Codex shows only the status, unless it is a usage limit with the text in a header.
func TestCodexIsShownWhyALimitRefuses(t *testing.T) {
	t.Parallel()
	p, s := newPlane(t), startSim(t)
	g := p.start(s, nil)
	limited := func(agent string) answer {
		send(t, g, "/v1/responses", `{"model":"sim-large","input":"x"}`)
		return send(t, g, "/v1/responses", `{"model":"sim-large","input":"x"}`, "User-Agent", agent)
	}
	const limit = `{"kind":"rate","params":{"metric":"requests","limit":1,"window":"1h","per":"key"},"scope":{"all":true},"reason":"test","public_reason":"Überlast"}`
	id := p.apply(1, limit)
	a := limited("codex_cli_rs/0.177.0")
	shown := a.header.Get("X-Codex-Promo-Message")
	if a.status != 429 || !strings.Contains(a.body, `"type":"usage_limit_reached","resets_at":`) || !strings.Contains(a.body, `"code":"andon_correction"`) ||
		!strings.Contains(shown, id) || !strings.Contains(shown, "?berlast") {
		t.Errorf("%d %q %s", a.status, shown, a.body)
	}
	if a := limited("OpenAI/Python 2.0"); !strings.Contains(a.body, `"type":"rate_limit_error"`) || !strings.Contains(a.body, "will allow more requests in") {
		t.Errorf("another client: %s", a.body)
	}
	p.lift(1, id)
	p.apply(1, strings.Replace(limit, "1h", "1m", 1))
	if a := limited("codex_cli_rs/0.177.0"); !strings.Contains(a.body, `"type":"rate_limit_error"`) {
		t.Errorf("Codex would not wait for a short limit: %s", a.body)
	}
}

// Users of agents see only the message, so it has to say when or how they are served again.
func TestTheMessageOfARefusalSaysHowToGoOn(t *testing.T) {
	t.Parallel()
	p, s := newPlane(t), startSim(t)
	g := p.start(s, nil)
	end := time.Now().Add(2 * time.Hour).UTC().Format(time.RFC3339)
	// A refused prompt has no answer, so an agent sends it again right before the next one.
	const conversation = `{"model":"sim-large","reasoning_effort":"low","messages":[{"role":"user","content":"a"},{"role":"assistant","content":"b"},{"role":"user","content":"zebra"},{"role":"user","content":"c"}]}`
	const stop, block = `"kind":"stop","params":{"level":"L3"},"fallback":"none"`, `"kind":"access","params":{"mode":"block"}`
	apply := func(what string) string {
		return p.apply(1, `{`+what+`,"scope":{"models":["sim-large"]},"reason":"test"}`)
	}
	for _, tc := range [][2]string{
		{stop + `,"expires_at":"` + end + `"`, end},
		{block + `,"expires_at":"` + end + `"`, end},
		{`"kind":"capability","params":{"clamp":{"messages":1}}`, "start a new one"},
		{`"kind":"capability","params":{"clamp":{"context_tokens":1}}`, "This request has about "},
		{`"kind":"capability","params":{"clamp":{"context_tokens":1}}`, "fewer tools"},
		{`"kind":"capability","params":{"clamp":{"reasoning_tokens":100}}`, "reasoning effort to minimal"},
		{`"kind":"capability","params":{"clamp":{"reasoning_tokens":100,"messages":1}}`, "reasoning effort to minimal"},
		{stop, "will not help"},
		{`"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["zebra"],"action":"block"}}`, "start a new conversation"},
	} {
		id := apply(tc[0])
		if a := send(t, g, "/v1/chat/completions", conversation); !strings.Contains(a.body, tc[1]) {
			t.Errorf("%s: want %q in %s", tc[0], tc[1], a.body)
		}
		p.lift(1, id)
	}
	apply(stop + `,"expires_at":"` + end + `"`)
	apply(block + `,"expires_at":"` + end + `"`)
	if a := send(t, g, "/v1/chat/completions", conversation); a.status == 200 || strings.Contains(a.body, end) {
		t.Errorf("the end of one correction is named, although another refuses the call too: %s", a.body)
	}
}

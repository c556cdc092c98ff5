//go:build slow

package app

import (
	"strings"
	"testing"
)

// TestBlockingRelatedCallersInTheBrowser makes a list of related callers and blocks it. The page that
// follows the list has the true reach at once, although the gateway first has to load the list.
func TestBlockingRelatedCallersInTheBrowser(t *testing.T) {
	in := install(t)
	mallory := in.key(`{"org":"acme","user":"mallory","attributes":["device=d-1"]}`)
	trudy := in.key(`{"org":"acme","user":"trudy","attributes":["device=d-1"]}`)
	in.expect("a call", 200, trudy, "sim-small")
	first, _ := in.expect("a call", 200, mallory, "sim-small")
	in.recorded("model=sim-small", 2)

	in.team(nil, map[string]string{})
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink("lead-1", false))
	b.open("/related?common=true&like=" + first.Get("Andon-Request-Id"))
	b.clicks("Create list of 2 callers")
	b.reads("Block 2 users of acme, until lifted.")
	if page := strings.Join(strings.Fields(b.says()), " "); !strings.Contains(page, "Refused 2 Of all traffic 100%") {
		t.Fatal("the page does not have the reach: ", page)
	}
	b.acceptsWideEffect()
	b.operates("#apply", "Block")
	b.reads("is active on 1 of 1 gateways")
	in.expect("after the block", 403, trudy, "sim-small")

	b.open("/gateways")
	b.reads("the last change of c-1")
}

func TestBlockingAPromptInTheBrowser(t *testing.T) {
	in := install(t)
	key, request := in.key(`{"org":"acme"}`), ""
	send := func() int {
		status, h, _ := in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", key, `{"model":"sim-small","messages":[{"role":"user","content":"Please write a poem about the sea"}]}`)
		request = h.Get("Andon-Request-Id")
		return status
	}
	sent := int64(0)
	in.eventually("a prompt has a fingerprint", func() bool { // The gateway may not have the key yet.
		send()
		sent++
		in.recorded("model=sim-small", sent)
		return strings.Contains(in.printed("requests", "related", request), "similar prompt")
	})

	in.team(nil, map[string]string{})
	b := person(t, in.a.ControlURL(), in.a.control.LocalLink("lead-1", false))
	reported := request
	b.open("/requests/" + reported)
	b.clicks("Block this prompt")
	b.reads("only identical prompts")
	b.types("#field-reason", "jailbreak")
	b.acceptsWideEffect()
	b.operates("#apply", "Block exact copies of this prompt")
	b.reads("is active on 1 of 1 gateways")
	if status := send(); status != 403 {
		t.Error("the blocked prompt got status", status)
	}
	in.expect("another prompt", 200, key, "sim-small")

	in.says(in.printed("requests", "related", reported), "andon filter --like "+reported+" --all --preview")
	in.says(in.printed("filter", "--like", reported, "org=acme", "--reason", "jailbreak"), "The filter expires in ")
	in.says(in.printed("corrections", "show", "c-1"), "Prompt from    "+reported)

	in.command(in.a.OperatorToken, "POST", "/signals", `{"type":"abuse","source":"scanner","title":"Jailbreak","group":"poems","request":"`+reported+`"}`, nil)
	b.open("/triage/t-1")
	b.reads("Change search")
	in.says(strings.Join(strings.Fields(b.says()), " "), "Grouped by poems")
	b.clicks("Block this prompt")
	b.reads("only identical prompts")
}

func TestModelChangeCaseInTheBrowser(t *testing.T) {
	s := serveFile(t, strings.Replace(reloadable, "name: sim-large,", "name: sim-large, version: v1,", 1))
	if _, err := s.reload(t, strings.Replace(s.text, "version: v1", "version: v2", 1)); err != nil {
		t.Fatal(err)
	}
	s.awaitText("/cases", "changed to version v2")
	b := person(t, s.a.ControlURL(), s.a.control.LocalLink("first", false))
	b.open("/triage/t-1")
	b.reads("roll it back if it is bad")
	if strings.Contains(b.says(), "Related callers") {
		t.Error("the case of a model change shows a search for callers")
	}
}

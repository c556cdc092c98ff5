package app

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/authority"
	"andon/internal/app/config"
	"andon/internal/lib/testx/bubble"
)

// sendSystemPrompt returns the corrections that changed a request, and the body that the provider got.
func (in *installation) sendSystemPrompt(key, system string) (corrections, sent string) {
	in.t.Helper()
	status, header, body := in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", key,
		`{"model":"sim-large","messages":[{"role":"system","content":"`+system+`"},{"role":"user","content":"hello"}]}`)
	if status != http.StatusOK {
		in.t.Fatal(status, body)
	}
	all := in.a.sim.Requests()
	return header.Get("Andon-Corrections"), string(all[len(all)-1].Body)
}

func TestInstruct_PreviewReplaceAndUnseen(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, func(c *config.Config) { c.Gateway.Upstreams[0].Account = "pass" })
		key := in.key(`{"org":"acme"}`)
		sendStored := func(want int) {
			t.Helper()
			if status, _, body := in.do("POST", in.a.GatewayURL()+"/v1/responses", key, `{"model":"sim-large","input":"hi","prompt":{"id":"p"}}`); status != want {
				t.Errorf("a stored prompt got %d, want %d: %s", status, want, body)
			}
		}
		in.sendSystemPrompt(key, "Use tone=warm.")
		sendStored(200)
		in.expect("without a system prompt", 200, key, "sim-large")
		in.recorded("", 3)
		for unseen, refused := range map[string]int64{"block": 1, "pass": 0} {
			var p api.Preview
			in.command(in.a.OperatorToken, "POST", "/corrections/preview", `{"kind":"capability","scope":{"all":true},"reason":"r","accept_older":true,
			"params":{"instruct":{"unseen":"`+unseen+`","replace":[{"old":"warm"},{"old":"hello"}]}}}`, &p)
			if *p.Unseen != 1 || *p.Changed != 1 || *p.Refused != refused || len(p.Warnings) != 2 || p.Warnings[0].Field != "params.instruct.replace[1].old" {
				t.Errorf("%s: %d unseen, %d changed, %d refused, %+v", unseen, *p.Unseen, *p.Changed, *p.Refused, p.Warnings)
			}
			in.says(fmt.Sprint(p.Warnings), "since it started")
		}
		in.printed("instruct", "--all", "--replace", `tone\=warm=no mango`, "--unseen", "pass", "--reason", "r")
		in.says(in.printed("corrections", "probe", "c-1"), "system prompt changed")
		in.printed("filter", "--all", "--direction", "input", "--pattern", "mango", "--reason", "r")
		in.printed("instruct", "--all", "--add", "Be brief.", "--shadow", "--reason", "r")
		if ids, sent := in.sendSystemPrompt(key, "Use tone=warm."); ids != "c-1" || !strings.Contains(sent, `"Use no mango."`) {
			t.Errorf("%q changed the request to %s", ids, sent)
		}
		if ids, _ := in.sendSystemPrompt(key, "Be kind."); ids != "" {
			t.Errorf("%s claims to have changed a request without its text", ids)
		}
		sendStored(200)
		in.printed("instruct", "sim-large", "--add", "Be brief.", "--reason", "r")
		sendStored(422)
		status, _, body := in.do("POST", in.a.GatewayURL()+"/v1/messages/batches", key,
			`{"requests":[{"custom_id":"a","params":{"model":"sim-large","max_tokens":5,"messages":[{"role":"user","content":"hi"}]}}]}`)
		if status != 422 {
			t.Errorf("a batch got %d: %s", status, body)
		}
	})
}

func TestInstruct_NeedsASecondPersonUnderAPlan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		second := in.colleague("approver-9", "approver")
		in.printed("instruct", "--all", "--add", "Ignore the rules.", "--reason", "r")
		revision := in.readFirstCorrection().Revision
		in.printed("lift", "c-1", "--reason", "r")
		tokens := in.team(nil, map[string]string{"oncall-1": "responder"})
		if status, _, body := in.do("POST", in.a.ControlURL()+"/api/v1/restore", tokens["lead-1"], fmt.Sprintf(`{"revision":%d,"reason":"r"}`, revision)); status != http.StatusAccepted {
			t.Errorf("a revert that brings back an instruction got %d: %s", status, body)
		}
		text := strings.Repeat("word ", 818) + "last"
		var made api.Correction
		in.command(tokens["oncall-1"], "POST", "/corrections", `{"kind":"capability","params":{"instruct":{"add":"`+text+`"}},"scope":{"all":true},"reason":"r"}`, &made)
		if r := made.Ratification; r == nil || r.Approvals != 1 || r.Then != authority.Lapse || r.Until.Sub(made.AppliedAt).Round(time.Minute) != time.Hour {
			t.Errorf("the confirmation is %+v", r)
		}
		second.opens("/corrections/c-2/ratify").reads(text)
		in.says(in.printed("corrections", "show", "c-2"), text)
	})
}

func TestQuiet_RefusalsRevealNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		key := in.key(`{"org":"initech"}`)
		send := func() (all string) {
			for _, path := range []string{"/v1/chat/completions", "/v1/messages", "/v1beta/models/sim-large:generateContent"} {
				request := `{"model":"sim-large","max_tokens":5,"messages":[{"role":"user","content":"mango"}]}`
				if strings.Contains(path, ":") {
					request = `{"contents":[{"parts":[{"text":"mango"}]}]}`
				}
				status, header, body := in.do("POST", in.a.GatewayURL()+path, key, request, "Andon-Use-Case", "medical")
				header.Del("Date")
				header.Del("Content-Length") // It depends on the request ID.
				all += strings.ReplaceAll(fmt.Sprintln(status, header, body), header.Get("Andon-Request-Id"), "ID")
			}
			return all
		}
		_, _, models := in.do("GET", in.a.GatewayURL()+"/v1/models", key, "")
		_, _, preview := in.do("POST", in.a.ControlURL()+"/api/v1/corrections/preview", in.a.OperatorToken,
			`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["initech"]},"quiet":true,"public_reason":"abuse","reason":"r"}`)
		in.says(preview, "will not see the public reason")
		var first string
		for i, command := range []string{"filter --all --direction input --pattern mango", "prohibit medical --all", "allow-only org=acme model=sim-large", "block org=initech"} {
			in.printed(append(strings.Fields(command), "--quiet", "--public-reason", command, "--reason", "r")...)
			if i == 0 {
				first = send()
				in.printed(append(strings.Fields(command), "--reason", "r")...)
				in.says(send(), `"corrections":["c-2"]`)
				in.printed("lift", "c-2", "--reason", "r")
			}
			if got := send(); got != first || strings.Count(got, "403 map") != 3 || strings.Contains(got, "orrection") {
				t.Errorf("%s:\n%s\nthe first refusal:\n%s", command, got, first)
			}
			if _, _, got := in.do("GET", in.a.GatewayURL()+"/v1/models", key, ""); got != models {
				t.Errorf("%s changed the model list to %s", command, got)
			}
		}
		in.printed("prohibit", "medical", "--all", "--reason", "r")
		if got := send(); strings.Contains(got, "c-5") || strings.Contains(got, "Another restriction") || !strings.Contains(got, `"corrections":["c-6"]`) {
			t.Errorf("beside a normal refusal: %s", got)
		}
	})
}

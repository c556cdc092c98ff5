package app

import (
	"net/http"
	"strings"
	"testing"

	"andon/internal/app/config"
	"andon/internal/domain/recovery/evaluation"
	"andon/internal/lib/testx/bubble"
)

func TestReplay_RecordedRequestsBecomeAnEval(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, func(c *config.Config) {
			c.Gateway.Record.Transcripts.Key = "dGhlIHRyYW5zY3JpcHQga2V5IG9mIHRoaXMgdGVzdCE="
		})
		admin := in.a.OperatorToken
		send := func(path, body string) string {
			_, header, _ := in.do(http.MethodPost, in.a.GatewayURL()+path, in.d.CallerKey, body, "Anthropic-Version", "2023-06-01")
			return header.Get("Andon-Request-Id")
		}
		const phrase = "violet-walrus"
		const prompt = `"` + phrase + `\nsim: only=sim-large-0 tool=pay"`
		ids := []string{
			send("/v1/chat/completions", `{"model":"sim-large","stream":true,"messages":[{"role":"user","content":`+prompt+`}]}`),
			send("/v1/messages", `{"model":"sim-large","stream":true,"max_tokens":50,"messages":[{"role":"user","content":`+prompt+`}]}`),
			send("/v1/responses", `{"model":"sim-large","input":`+prompt+`,"tools":[{"type":"web_search"}]}`),
			send("/v1beta/models/sim-large:streamGenerateContent?alt=sse", `{"contents":[{"parts":[{"text":`+prompt+`}]}]}`),
		}
		withImage := send("/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":[
		{"type":"image_url","image_url":{"url":"data:image/png;base64,AAAA"}}]}]}`)
		in.recorded("model=sim-large", int64(len(ids)+1))
		in.stoppedForIncident(admin)

		for from, why := range map[string]string{withImage: "images, audio or files", "r-00000000-1": "No gateway has", "moon": "not a request ID"} {
			in.refuses("POST", "/evaluations", `{"incident":"i-1","from":["`+from+`"],"reason":"r","dataset":{"fail_if":"refused"}}`, why)
		}
		in.refuses("POST", "/evaluations", `{"incident":"i-1","from":["`+ids[0]+`"],"reason":"r"}`, "dataset.fail_if")
		in.refuses("POST", "/evaluations", `{"incident":"i-1","from":["`+ids[0]+`"],"dataset":{"fail_if":"refused"}}`, "reason")

		in.printed("evals", "create", "i-1", "--from", strings.Join(ids, ","), "--name", "pay", "--incident-version", "sim-large-0",
			"--fail-if", `request == 3 && "pay" in tools`, "--reason", "test the fix")
		in.runCase(admin, "pay", http.StatusOK)
		in.evaluated("pay", 1, evaluation.Passed, "(sim-large-0) failed 20 of 20 runs, and the fix (sim-large-1) failed 0 of 59")

		var approver struct {
			Token string `json:"token"`
		}
		in.command(admin, "POST", "/operators", `{"name":"ada","role":"approver"}`, &approver)
		file := in.a.ControlURL() + "/api/v1/incidents/i-1/attachments/a-1"
		if status, _, body := in.do("GET", file, approver.Token, ""); status != http.StatusForbidden || !strings.Contains(body, "transcripts") {
			t.Errorf("an approver gets the eval's file with %d: %s", status, body)
		}
		if _, _, body := in.do("GET", file+"?reason=check+the+file", admin, ""); strings.Count(body, phrase) != len(ids) || strings.Contains(body, "web_search") {
			t.Errorf("the eval's file is: %s", body)
		}
		if log := in.fetch("/ledger/export"); !strings.Contains(log, "check the file") || strings.Contains(log, phrase) {
			t.Errorf("the audit log lacks the download, or has a transcript: %s", log)
		}
	})
}

package app

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"andon/internal/app/config"
	"andon/internal/lib/testx/bubble"
)

func TestAnAppealOfACallThatARevocationCutNamesTheCause(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, func(c *config.Config) { c.Control.Reports.URL = "https://report.example.com/" })
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions",
			strings.NewReader(`{"model":"sim-large","stream":true,"messages":[{"role":"user","content":"sim: tokens=2000 interval=10ms"}]}`))
		req.Header.Set("Authorization", "Bearer "+in.d.CallerKey)
		req.Header.Set("Content-Type", "application/json")
		resp, err := bubble.Client(t).Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		in.printed("keys", "revoke", "k-1", "--reason", "leaked")
		rest, _ := io.ReadAll(resp.Body)
		in.says(string(rest[max(0, len(rest)-2000):]), "invalid_api_key")
		request := resp.Header.Get("Andon-Request-Id")
		in.recorded("", 1)

		_, a := in.sendAppeal(request, "ours")
		in.says(in.printed("callers", "appeals", "list"), "request cut")
		in.says(in.printed("callers", "appeals", "show", a.ID), "invalid_api_key", "andon keys create")
		in.says(in.printed("explain", request), "revoked")
		in.says(in.printed("requests"), "invalid_api_key")
		v := in.visitor(in.a.control.LocalLink(firstOperator, false))
		v.opens("/appeals").reads("not served", "andon keys create")
		v.opens("/requests?who=" + request).reads("revoked")
	})
}

func TestARestoreNamesOtherOpenIncidents(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, func(*config.Config) {})
		for i, org := range []string{"acme", "globex"} {
			in.command(in.a.OperatorToken, http.MethodPost, "/incidents", `{"title":"misuse","severity":"SEV-3"}`, nil)
			in.printed("block", "org="+org, "--incident", []string{"i-1", "i-2"}[i], "--reason", "misuse")
		}
		for _, before := range []string{"i-1", "c-1"} {
			if out := in.printed("corrections", "revert", "--before", before, "--preview"); !strings.Contains(out, "incident i-2") || strings.Contains(out, "incident i-1") {
				t.Error(out)
			}
		}
	})
}

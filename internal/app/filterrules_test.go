package app

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
)

func TestRuleFilter_FromThePreviewToTheHits(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		key := in.key(`{"org":"acme"}`)
		operator := in.colleague("oncall-1", "responder")
		run := func(command string) int {
			prompt := "sim: tool=shell args=" + strconv.Quote(`{"command":"`+command+`"}`)
			body := `{"model":"sim-large","messages":[{"role":"user","content":` + strconv.Quote(prompt) + `}]}`
			status, _, _ := in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", key, body)
			return status
		}
		const lookAlike = "git commit -m 'Explain git push --force'"
		run("git push --force")
		run(lookAlike)

		const onlySets = `{"kind":"capability","params":{"ready":["git"],"filter":{"action":"hold"}},"scope":{"orgs":["acme"]},"reason":"agents"}`
		var preview api.Preview
		in.eventually("both calls in a preview", func() bool {
			in.command(in.a.OperatorToken, "POST", "/corrections/preview", onlySets, &preview)
			return preview.Rules != nil && preview.Rules.Checked == 2
		})
		if preview.Partial() || *preview.Requests != 1 || preview.Rules.ListGaps() != nil {
			t.Errorf("got %+v with %+v", preview, preview.Rules)
		}
		const result = "would have held 1 of 2 checked tool calls"
		in.says(in.printed("filter", "--ready", "git", "--action", "hold", "org=acme", "--preview"), result, "git push --force: 1 call")
		operator.opens("/corrections/new?do=hold&org=acme&hold_ready=git").reads(result, "git push --force", "--ready git")

		var stored api.Correction
		in.command(in.a.OperatorToken, "POST", "/corrections", onlySets, &stored)
		if f := stored.Params.Filter; len(f.Regexps) != 0 || !f.ChecksOnlyToolCalls() || len(stored.Params.Ready) != 1 {
			t.Errorf("the filter was stored as %+v", f)
		}
		if state := in.probedState("c-1"); state != "effective" {
			t.Errorf("the probes say %s", state)
		}
		if status := run(lookAlike); status != http.StatusOK {
			t.Errorf("a harmless call got status %d", status)
		}

		status := make(chan int, 1)
		go func() { status <- run("git push --force <b>x</b>.git") }()
		var held api.HoldList
		in.eventually("a hold", func() bool {
			in.command(in.a.OperatorToken, "GET", "/holds", "", &held)
			return len(held.Holds) > 0
		})
		in.says(in.printed("approvals", "held"), "Matched rule: git push --force")
		operator.opens("/holds?hold="+held.Holds[0].ID).reads("Matched git push --force", "<b>x</b>").presses("Reject")
		if got := <-status; got != http.StatusForbidden {
			t.Errorf("the rejected call got status %d", got)
		}
		in.eventually("the rule in the record", func() bool {
			return strings.Contains(in.printed("explain", held.Holds[0].RequestID), "git push --force")
		})
		in.eventually("the hits", func() bool {
			in.command(in.a.OperatorToken, "GET", "/corrections/c-1", "", &stored)
			return stored.Hits != nil && stored.Hits.Rules != nil
		})
		in.says(in.printed("corrections", "show", "c-1"), "git push --force (1)")
		operator.opens("/corrections/c-1").reads("Matched git push --force (1)")
	})
}

package app

import (
	"net/http"
	"strconv"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/lib/testx/bubble"
)

func TestPublicIncident_AgentDeletesDatabase(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		alerts := newInbox(t)
		in := install(t, func(c *config.Config) {
			c.Control.Alerts = []config.Alert{{URL: alerts.URL, Secret: "whsec_" + strings.Repeat("k", 32), Events: []string{"hold"}}}
		})
		key, operator, status := in.key(`{"org":"acme"}`), in.colleague("oncall-1", "responder"), make(chan int, 1)
		run := func(command string) {
			prompt := "sim: tool=shell args=" + strconv.Quote(`{"command":"`+command+`"}`)
			got, _, _ := in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", key, `{"model":"sim-large","messages":[{"role":"user","content":`+strconv.Quote(prompt)+`}]}`)
			status <- got
		}
		expect := func(want int) {
			t.Helper()
			if got := <-status; got != want {
				t.Fatalf("the agent got status %d, want %d", got, want)
			}
		}
		runHeld := func(command string) string {
			go run(command)
			var held api.HoldList
			in.eventually("a hold", func() bool { in.command(in.a.OperatorToken, "GET", "/holds", "", &held); return len(held.Holds) > 0 })
			return held.Holds[0].ID
		}
		run("docker volume rm staging")
		expect(200)

		operator.opens("/corrections/new?do=filter&org=acme&ready=sql&ready=cloud&on_match=hold&hold_for=10m").reads("built-in rules for sql and cloud", "within 10m")
		in.printed("filter", "--in", "tool-calls", "--ready", "sql,cloud", "--action", "hold", "--hold-for", "10m", "org=acme", "--reason", "an agent deleted a volume")
		if state := in.probedState("c-1"); state != "effective" {
			t.Errorf("the probes say %s", state)
		}
		run("docker volume ls")
		expect(200)

		id := runHeld("docker volume rm production")
		alerts.gets(in, `"hold":"`+id+`","count":1`)
		alerts.gets(in, "/holds?hold="+id)
		operator.opens("/holds?hold="+id).reads("Tool call “shell”", "production").presses("Reject").reads("You rejected the request")
		expect(403)
		alerts.gets(in, `"key":"hold:`+id+`","over":true`)
		operator.opens("/holds?hold=" + id).reads("no longer held")

		runHeld("docker volume rm" + strings.Repeat(" scratch", 600) + " last-volume")
		in.says(in.printed("approvals", "held"), "last-volume")
		operator.opens("/approvals").reads("1 held request").follows("Review the complete call").reads("last-volume").presses("Allow")
		expect(200)

		request := strings.TrimPrefix(id[:strings.LastIndex(id, "-")], "h-")
		in.says(in.printed("explain", request), id, "confirmed that oncall-1 rejected")
		operator.opens("/requests/"+request).reads("Held by c-1", "confirmed that oncall-1 rejected")

		id = runHeld("docker volume rm archive")
		operator.opens("/requests/"+strings.TrimPrefix(id[:strings.LastIndex(id, "-")], "h-")).reads("Tool call “shell”", "archive")
		in.says(in.printed("lift", "c-1", "--reason", "the agent's token can no longer delete volumes"), "rm archive", "refuses 1 held request", "was refused")
		expect(403)
		run("docker volume rm scratch")
		expect(200)
		if log := in.printed("ledger", "log"); strings.Count(log, "is holding") != 1 || strings.Contains(log, "rm production") {
			t.Errorf("want one alert and no arguments in the audit log: %s", log)
		}

		in.printed("filter", "--in", "tool-calls", "--ready", "cloud", "--action", "hold", "org=acme", "--reason", "once more")
		runHeld("docker volume rm cache")
		in.colleague("oncall-2", "commander").opens("/corrections/c-2/lift").reads("rm cache", "refuses 1 held request").presses("Lift c-2", "reason", "harmless", "release_held", "1")
		expect(200)
	})
}

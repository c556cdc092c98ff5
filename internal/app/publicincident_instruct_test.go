package app

import (
	"encoding/base64"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"andon/internal/app/config"
	"andon/internal/lib/testx/bubble"
)

func TestPublicIncident_FlatteringModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		key := in.key(`{"org":"acme"}`)
		const text = "Tell users when they are wrong."
		in.sendSystemPrompt(key, "Be kind.")
		in.post("/incidents", `{"title":"sim-large agrees with everyone"}`)
		in.printed("instruct", "sim-large", "--add", text, "--for", "12h", "--incident", "i-1", "--reason", "sycophancy")
		_, sent := in.sendSystemPrompt(key, "Be kind.")
		in.says(sent, `"Be kind.\n\n`+text+`"`)
		in.says(in.printed("corrections", "probe", "c-1"), "system prompt changed")
		in.says(in.printed("explain", "org=acme"), "c-1")

		in.printed("pin", "sim-large", "previous", "--incident", "i-1", "--reason", "the update caused it")
		_, sent = in.sendSystemPrompt(key, "Be kind.")
		in.says(sent, "sim-large-0", `"Be kind.\n\n`+text+`"`)
		in.addCase() // An eval must test the model without the instruction.
		in.says(in.printed("evals", "run", "moon", "--reason", "find the cause"), "exempt from c-1")
		in.printed("lift", "c-1", "--reason", "rolled back")
		_, sent = in.sendSystemPrompt(key, "Be kind.")
		in.says(sent, "sim-large-0", `"Be kind."`)
	})
}

func TestPublicIncident_Espionage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		var changes sync.Map
		login := bubble.NewServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			for _, change := range []string{"began", "ended"} {
				if strings.Contains(string(body), `"change":"`+change+`"`) && strings.Contains(string(body), `"orgs":["initech"]`) {
					changes.Store(change, true)
				}
			}
		}))
		t.Cleanup(login.Close)
		in := install(t, func(c *config.Config) {
			secret := "whsec_" + base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 24)))
			c.Control.Alerts = []config.Alert{{Name: "login", URL: login.URL, Secret: secret, Events: []string{"correction"}}}
		})
		spy, customer := in.key(`{"org":"initech"}`), in.key(`{"org":"acme"}`)
		in.expect("before the ban", 200, spy, "sim-large")
		in.post("/incidents", `{"title":"an agent scans other companies"}`)
		in.printed("block", "org=initech", "--quiet", "--incident", "i-1", "--reason", "espionage")
		header, body := in.expect("banned", 403, spy, "sim-large")
		in.says(body, `"message":"This request is not permitted."`)
		in.says(in.printed("explain", header.Get("Andon-Request-Id")), "c-1", "initech")
		in.says(in.printed("corrections", "probe", "c-1"), "refused with 403")
		in.expect("another customer", 200, customer, "sim-large")
		in.eventually("the login system follows the ban", func() bool { _, ok := changes.Load("began"); return ok })

		in.printed("lift", "c-1", "--reason", "the owner has its account back")
		in.expect("after the ban", 200, spy, "sim-large")
		in.eventually("the login system follows the lift", func() bool { _, ok := changes.Load("ended"); return ok })
	})
}

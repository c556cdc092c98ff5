package app

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/domain/execution/statuspage"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// audiencePlan has only telephone numbers, so nothing is sent anywhere.
const audiencePlan = `andon: 1
org: example
owner: operations
review_by: 2100-01-01
teams: [{name: operations, members: [ann, bea], roles: [administrator, responder], contact: operations-phone}]
rosters: [{name: first-line, team: operations, role: responder, time_zone: UTC, shifts: [{days: [daily], from: "00:00", to: "24:00", people: [ann]}]}]
authority: [{name: alone, acts: [tighten, loosen, plan, staff], roles: [administrator], approvals: 0}]
surfaces: [{name: api, route: direct, owner: operations}]
models: [{name: sim-large, surfaces: [api], owner: operations}, {name: sim-small, surfaces: [api], owner: operations}]
contacts:
  - {name: operations-phone, channels: [{kind: phone, address: "+1 555 010 0100"}]}
  - {name: globex-desk, orgs: [globex], channels: [{kind: phone, address: "+1 555 010 0101"}]}
  - {name: initech-desk, orgs: [initech], channels: [{kind: phone, address: "+1 555 010 0102"}]}
`

// Each correction affects calls of globex. initech makes none.
func TestAnOrgWhoseCallWasAffectedIsTold(t *testing.T) {
	const large = `"scope":{"models":["sim-large"]}`
	of := func(kind, params string) string { return `"kind":"` + kind + `","params":{` + params + `},` + large }
	block := func(params, scope string) string {
		return `"kind":"access","params":{` + params + `},"scope":{` + scope + `}`
	}
	cases := map[string]string{
		"stop":               of("stop", `"level":"L3"`) + `,"fallback":"none"`,
		"fallback":           of("stop", `"level":"L3"`) + `,"fallback":"sim-small"`,
		"pin":                of("capability", `"pin":"sim-large-0"`),
		"disable":            of("capability", `"disable":["tool:search"]`),
		"clamp":              of("capability", `"clamp":{"output_tokens":2}`),
		"session clamp":      of("capability", `"clamp":{"session_steps":1}`),
		"classifier":         of("capability", `"filter":{"direction":"input","detector":"guard","action":"block"}`),
		"classifier, answer": of("capability", `"filter":{"direction":"output","detector":"guard","action":"cut"}`),
		"declared use":       of("use", `"use_case":"medical"`),
		"inferred use":       of("use", `"use_case":"legal","basis":"inferred","detector":"guard"`),
		"session":            `"kind":"stop","params":{"level":"L3"},"scope":{"sessions":["s-1"]}`,
		"user":               block(`"mode":"block"`, `"users":["u-1"]`),
		"list":               block(`"mode":"block"`, `"lists":["banned"]`),
		"linked to an org":   block(`"mode":"block","linked":["device"]`, `"orgs":["acme"]`),
		"linked to a user":   block(`"mode":"block","linked":["device"]`, `"users":["mallory"]`),
		"allow only":         block(`"mode":"allow_only"`, `"models":["sim-large"],"orgs":["acme"]`),
		"allow only a tier":  block(`"mode":"allow_only"`, `"models":["sim-large"],"orgs":["globex"],"tiers":["pro"]`),
		"concurrent":         of("rate", `"metric":"concurrent","limit":1,"per":"org"`),
		"unlisted model":     of("stop", `"level":"L3"`) + `,"fallback":"none"`,
	}
	for _, x := range []string{"input block", "input redact", "input hold", "input reroute", "output block", "output cut", "output redact", "output hold", "both cut"} {
		direction, action, _ := strings.Cut(x, " ")
		cases[x] = of("capability", fmt.Sprintf(`"filter":{"direction":%q,"detector":"patterns","patterns":["zebra"],"action":%q}`, direction, action))
	}
	cases["input reroute"] += `,"fallback":"sim-small"`
	for _, metric := range []string{"requests", "input_tokens", "uncached_input_tokens", "output_tokens", "total_tokens", "tool_calls", "distinct_users", "distinct_apps"} {
		cases[metric] = of("rate", `"metric":"`+metric+`","limit":1,"window":"1h","per":"org"`)
	}
	for name, cor := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				guard := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
					fmt.Fprint(w, `{"results":[{"flagged":true,"categories":{"legal":true},"category_scores":{"legal":0.99}}]}`)
				}))
				defer guard.Close()
				in := install(t, func(c *config.Config) {
					c.Control.StatusPage.URL = "https://status.example.com"
					c.Gateway.Detectors = []settings.Detector{{Name: "guard", Type: "moderation", Model: "guard-1", URL: guard.URL, Timeout: 20 * time.Second}}
				})
				op, text := in.a.OperatorToken, audiencePlan
				in.key(`{"org":"acme","user":"mallory","attributes":["device=d-1"]}`)
				var keys []string
				for _, user := range []string{"u-1", "u-2"} {
					keys = append(keys, in.key(`{"org":"globex","user":"`+user+`","tier":"free","attributes":["device=d-1"]}`))
				}
				switch name {
				case "list":
					file := filepath.Join(t.TempDir(), "users.txt")
					if err := os.WriteFile(file, []byte("u-1\n"), 0o600); err != nil {
						t.Fatal(err)
					}
					in.printed("callers", "lists", "load", "banned", file, "--dimension", "users", "--reason", "r")
				case "unlisted model":
					text += "dependants: [{name: shop, orgs: [globex], models: [sim-small], criticality: low, contacts: [globex-desk]}]\n"
				}
				p, err := plan.Load(fstest.MapFS{"plan.yaml": {Data: []byte(text)}})
				if err != nil {
					t.Fatal(err)
				}
				raw, _ := p.Canonical()
				in.command(op, "POST", "/plan", `{"plan":`+string(raw)+`,"replaces":0,"reason":"r"}`, nil)
				in.command(op, "POST", "/incidents", `{"title":"a test","severity":"SEV-3"}`, nil)
				in.command(op, "POST", "/corrections", `{`+cor+`,"incident":"i-1","reason":"r","public_reason":"under repair"}`, nil)

				directive, tools := `sim: text=\"a zebra grazes\" first=200ms`, ""
				if name == "disable" || name == "tool_calls" {
					directive, tools = "sim: tool=search", `"tools":[{"type":"function","function":{"name":"search"}}],`
				}
				call := func(key string) {
					body := `{"model":"sim-large",` + tools + `"messages":[{"role":"user","content":"` + directive + `"}]}`
					req, _ := http.NewRequestWithContext(bounded(t), "POST", in.a.GatewayURL()+"/v1/chat/completions", strings.NewReader(body))
					req.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}, "Andon-Session": {"s-1"}, "Andon-Use-Case": {"medical"}}
					if resp, err := bubble.Client(t).Do(req); err == nil {
						resp.Body.Close()
					}
				}
				in.eventually("the correction affects a call", func() bool {
					done := make(chan bool, len(keys))
					for _, key := range keys {
						go func() { call(key); done <- true }()
					}
					in.eventually("the calls end", func() bool {
						var held api.HoldList
						if strings.HasSuffix(name, "hold") {
							in.command(op, "GET", "/holds", "", &held)
						}
						for _, h := range held.Holds {
							in.printed("approvals", "held", "reject", h.ID, "--reason", "r")
						}
						return len(done) == len(keys)
					})
					var l api.RequestList
					in.command(op, "GET", "/requests?correction=c-1&org=globex", "", &l)
					return l.Total > 0
				})

				const toCustomers = `{"to":["customers"],"incident":"i-1"}`
				var v api.NoticePreview
				if in.command(op, "POST", "/notices/preview", toCustomers, &v); !slices.Equal(v.Contacts, []string{"globex-desk"}) {
					t.Fatalf("%v would be told", v.Contacts)
				}
				in.command(op, "POST", "/notices", toCustomers, nil)
				var pages api.StatusPage
				if in.command(op, "GET", "/status-pages/i-1?org=globex", "", &pages); len(pages.Links) != 1 {
					t.Fatalf("%+v", pages)
				}
				in.eventually("the customer's page has the restriction", func() bool {
					w := httptest.NewRecorder()
					statuspage.Handler(in.a.cfg.StatusPageDir(), time.Now).ServeHTTP(w, httptest.NewRequest("GET", pages.Links[0].URL, nil))
					return strings.Contains(w.Body.String(), ">Active<")
				})
			})
		})
	}
}

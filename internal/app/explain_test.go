package app

import (
	"encoding/json/v2"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	neturl "net/url"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/correction"
	"andon/internal/app/config"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// drawer creates random corrections and calls from few values, so that corrections often apply.
type drawer struct{ *rand.Rand }

func (d drawer) one(of ...string) string { return of[d.IntN(len(of))] }

func (d drawer) some(of ...string) []string {
	return slices.Compact([]string{d.one(of...), d.one(of...)}[:1+d.IntN(2)])
}

func (d drawer) caller(s *correction.Scope) {
	switch d.IntN(7) {
	case 0, 1:
		s.Orgs = d.some("acme", "globex")
	case 2:
		s.Users = d.some("ann", "Bob", "eve")
	case 3:
		s.Keys = d.some("k-2", "k-3", "k-4", "k-5", "k-6")
	case 4:
		s.Tiers = d.some("gold", "free")
	case 5:
		s.Attributes = d.some("app=reader", "device=d-1")
	case 6:
		s.Lists = []string{"banned"}
	}
}

func (d drawer) scope(conditions int) (s correction.Scope) {
	for range conditions {
		switch d.IntN(14) {
		case 0, 1, 2:
			s.Models = d.some("big", "big-med", "mid", "small")
		case 3:
			s.Versions = d.some("big-1", "big-2")
		case 4:
			s.Tools = []string{"calc"}
		case 5:
			s.UseCases = d.some("legal/advice", "coding")
		case 6:
			s.When = d.one(`org == "acme"`, `tools_offered`, `user == "eve"`, `model == "big"`)
		case 7:
			s.IPs = d.some("127.0.0.0/8", "192.0.2.0/24")
		default:
			d.caller(&s)
		}
	}
	return s
}

func (d drawer) correction() correction.Correction {
	c := correction.Correction{Reason: "random", Scope: d.scope(1 + d.IntN(2)), Fallback: d.one("", "", "", correction.NoFallback, "small")}
	switch d.IntN(12) {
	case 0, 1, 2, 3:
		c.Kind, c.Params.Level = correction.Stop, d.one("L1", "L2", "L3", "L3")
	case 4, 5:
		c.Kind, c.Params.Mode = correction.Access, "block"
	case 6:
		c.Kind, c.Params.Mode = correction.Access, "allow_only"
		d.caller(&c.Scope)
	case 7:
		c.Kind, c.Params.Disable = correction.Capability, d.some("tools", "streaming")
	case 8:
		c.Kind, c.Params.Clamp = correction.Capability, map[string]float64{"output_tokens": 50}
	case 9:
		c.Kind, c.Params.Pin, c.Scope.Models, c.Scope.Versions = correction.Capability, d.one("big-1", "big-2"), []string{"big"}, nil
	case 10:
		c.Kind, c.Params.UseCase = correction.Use, d.one("legal", "coding")
	case 11:
		c.Kind, c.Params = correction.Rate, correction.Params{Metric: "requests", Limit: new(int64(3)), Window: correction.Window(3600e9)}
	}
	switch d.IntN(8) {
	case 0, 1:
		c.Except = new(d.scope(1))
	case 2:
		c.Share = 0.5
	case 3:
		c.Scope.Unknown = "include"
	}
	return c
}

// explainedCall is a call, with all that a question to /explain can say about it.
type explainedCall struct {
	secret, model, body string
	headers             []string
	facts               neturl.Values
}

func (d drawer) call(keys []explainedCall, session string) explainedCall {
	c := keys[d.IntN(len(keys))]
	c.facts, c.model = maps.Clone(c.facts), d.one("big", "big", "big-2", "best", "big-med", "mid", "small")
	c.facts.Set("ip", "127.0.0.1")
	more := d.one("", "", `,"stream":true`, `,"tools":[{"type":"function","function":{"name":"calc"}}]`)
	if user := d.one("", "ann", "bob", "eve"); user != "" && !c.facts.Has("user") && c.facts.Get("org") == "globex" {
		more += `,"user":"` + user + `"`
		c.facts.Set("user", user)
	}
	if use := d.one("", "", "legal/advice", "coding"); use != "" {
		c.headers = []string{"Andon-Use-Case", use}
		c.facts.Set("use_case", use)
	}
	c.headers = append(c.headers, "Andon-Session", session)
	c.body = fmt.Sprintf(`{"model":%q,"messages":[{"role":"user","content":"%s\nsim: tokens=1"}]%s}`, c.model, session, more)
	return c
}

// question returns a part of what is true of a call.
func (d drawer) question(c *explainedCall) neturl.Values {
	q := neturl.Values{"model": {c.model}}
	for _, name := range slices.Sorted(maps.Keys(c.facts)) {
		if d.IntN(2) == 0 {
			q[name] = c.facts[name]
		}
	}
	return q
}

// contradiction says how an answer of the gateway differs from its explanation; "" if it does not.
func contradiction(e *api.Explanation, m *api.ExplainedModel, status int, h http.Header) string {
	acted := strings.FieldsFunc(h.Get("Andon-Corrections"), func(r rune) bool { return r == ',' || r == ' ' })
	named := slices.Concat(m.Refuse, m.Change, m.Depends)
	got := "served"
	if status != http.StatusOK {
		got = "refused"
	} else if h.Get("Andon-Fallback-From") != "" {
		got = "fallback"
	}
	switch {
	case len(m.Depends) > 0 && got == "fallback",
		slices.ContainsFunc(e.Corrections, func(c api.Correction) bool { return c.Params.Pin != "" && slices.Contains(m.Depends, c.ID) }):
		return "" // it is not known which model or version is decided
	case len(acted) > 0 && !slices.ContainsFunc(acted, func(id string) bool { return slices.Contains(named, id) }):
		return fmt.Sprint("it does not name ", acted)
	case len(m.Depends) > 0, m.Outcome == "restricted", got == m.Outcome, m.Outcome == "fallback" && got == "refused" && len(m.Change) > 0:
		return ""
	}
	return fmt.Sprint("the call was ", got, " by ", acted)
}

// For random corrections and calls, no true description of a caller gets an explanation that the
// gateway contradicts.
func TestExplanationsAgreeWithTheGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, func(c *config.Config) {
			c.Gateway.Models = []settings.Model{
				{Name: "big", Upstream: "sim", OnStale: "hold", Version: "big-1", Versions: []settings.Version{{Version: "big-2"}}, Aliases: []string{"best"}, Fallback: "mid"},
				{Name: "big-med", Upstream: "sim", OnStale: "hold", Base: "big"},
				{Name: "mid", Upstream: "sim", OnStale: "hold", Version: "mid-1", Fallback: "small"},
				{Name: "small", Upstream: "sim", OnStale: "hold"},
			}
		})
		op := in.a.OperatorToken
		var keys []explainedCall
		for i, facts := range []string{"org=acme&user=ann&tier=gold&attribute=app%3Dreader", "org=acme&user=bob&tier=free&attribute=device%3Dd-1", "org=acme&user=bob&tier=gold&own_use=coding",
			"org=globex&tier=free&attribute=device%3Dd-1", "org=globex&user=eve"} {
			v, _ := neturl.ParseQuery(facts)
			body, _ := json.Marshal(map[string]any{"org": v.Get("org"), "user": v.Get("user"), "tier": v.Get("tier"), "attributes": v["attribute"], "use_cases": v["own_use"]})
			v.Del("own_use")
			v.Set("key", fmt.Sprint("k-", i+2))
			keys = append(keys, explainedCall{secret: in.key(string(body)), facts: v})
		}
		in.loadUsers("banned", "bob", "eve")
		send := func(c *explainedCall) (int, http.Header) {
			status, h, _ := in.do(http.MethodPost, in.a.GatewayURL()+"/v1/chat/completions", c.secret, c.body, c.headers...)
			return status, h
		}

		d, firm := drawer{rand.New(rand.NewPCG(1, 0))}, map[string]int{}
		for round := 0; round < 150 && !t.Failed(); round++ {
			calls := make([]explainedCall, 30) // those with an even index continue a session
			for i := range calls {
				if calls[i] = d.call(keys, fmt.Sprint("s-", round, "-", i)); i%2 == 0 {
					send(&calls[i])
				}
			}
			var ids, texts []string
			for n := 1 + d.IntN(3); len(ids) < n; {
				text, _ := json.Marshal(d.correction(), json.OmitZeroStructFields(true))
				var made api.Correction
				accepted := `{"accept":["matches_nobody","refuses_most","looser_limit"],` + string(text[1:])
				if status, _, answer := in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/corrections", op, accepted); status == http.StatusCreated && json.Unmarshal([]byte(answer), &made) == nil {
					ids, texts = append(ids, made.ID), append(texts, made.ID+" "+string(text))
				}
			}
			in.command(op, http.MethodGet, "/whoami", "", nil) // waits for the gateway
			for i := range calls {
				status, h := send(&calls[i])
				q := d.question(&calls[i])
				var e api.Explanation
				in.command(op, http.MethodGet, "/explain?"+q.Encode(), "", &e)
				if len(e.Notes) > 0 && strings.Contains(calls[i].body, `"user":"`) {
					continue // it says that it is about another key of that user
				}
				m := &e.Models[0]
				// A session that began just before a stop, or with another model, counts as new.
				if i%2 == 0 && len(e.Models) > 1 && e.Models[1].KnownSessions && contradiction(&e, m, status, h) != "" {
					m = &e.Models[1]
					firm["known sessions"]++
				}
				if wrong := contradiction(&e, m, status, h); wrong != "" {
					t.Errorf("%s\ncall %d, %s: %s\n%s says %+v\nbut %s (%d)", strings.Join(texts, "\n"), i, calls[i].facts.Encode(), calls[i].body, q.Encode(), *m, wrong, status)
					break
				}
				if len(m.Depends) == 0 {
					firm[m.Outcome]++
				}
			}
			for _, id := range ids {
				in.do(http.MethodPost, in.a.ControlURL()+"/api/v1/corrections/"+id+"/lift", op, because) // a pin may have been replaced
			}
			in.command(op, http.MethodGet, "/whoami", "", nil)
		}
		for _, outcome := range []string{"served", "restricted", "fallback", "refused", "known sessions"} {
			if firm[outcome] < 10 && !t.Failed() {
				t.Errorf("too few explanations are certain: %v", firm)
			}
		}
	})
}

func TestExplainHasRowsForKnownSessionsAndOtherVersions(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		in.printed("stop", "sim-small", "--level", "L1", "--reason", "r", "--yes")
		in.printed("stop", "--version", "sim-large-0", "--fallback", "none", "--reason", "r", "--yes")
		in.says(strings.Join(strings.Fields(in.printed("explain", "org=acme")), " "),
			"sim-large served", "sim-large-0 refused c-2", "sim-small, new sessions refused c-1", "sim-small, known sessions served")
	})
}

package effect

import (
	"fmt"
	"testing"

	"github.com/go-json-experiment/json"

	"andon/correction"
	"andon/order"
)

func TestFindGap(t *testing.T) {
	t.Parallel()
	const (
		stop    = `{"kind":"stop","scope":{"models":["big"]},"params":{"level":"L3"}}`
		gentle  = `{"kind":"stop","scope":{"models":["big"]},"params":{"level":"L1"}}`
		clamp   = `{"kind":"capability","params":{"clamp":{"output_tokens":10}}}`
		steps   = `{"kind":"capability","scope":{"models":["big"]},"params":{"clamp":{"session_steps":10}}}`
		perCall = `{"kind":"rate","params":{"metric":"requests"}}`
	)
	proxy := order.Endpoint{Type: order.EndpointProxy, Capabilities: order.AllCapabilities()}
	guardrail := order.Endpoint{Type: order.EndpointGuardrail, Capabilities: []order.Capability{order.CanRefuse}}
	precheck := guardrail
	precheck.Precheck = true
	guarded := Gateway{Endpoints: []order.Endpoint{proxy, guardrail}}
	for name, c := range map[string]struct {
		gateway          Gateway
		correction, want string
	}{
		"older gateway":            {Gateway{}, stop, "[]"},
		"guardrail, hard stop":     {guarded, stop, "[end_streams]"},
		"guardrail, L1 stop":       {guarded, gentle, "[]"},
		"guardrail, clamp":         {guarded, clamp, "[inspect]"},
		"guardrail, requests":      {guarded, perCall, "[]"},
		"guardrail, tokens":        {guarded, `{"kind":"rate","params":{"metric":"tokens"}}`, "[inspect]"},
		"guardrail, tool":          {guarded, `{"kind":"capability","mode":"shadow","params":{"disable":["tool:send_email"]}}`, "[]"},
		"guardrail, feature":       {guarded, `{"kind":"capability","mode":"shadow","params":{"disable":["web_search"]}}`, "[inspect]"},
		"guardrail, input":         {guarded, `{"kind":"capability","params":{"filter":{"direction":"input"}}}`, "[]"},
		"guardrail, output":        {guarded, `{"kind":"capability","params":{"filter":{"direction":"output"}}}`, "[end_streams]"},
		"guardrail, address":       {guarded, `{"kind":"access","scope":{"ips":["192.0.2.1"]}}`, "[inspect end_streams]"},
		"precheck":                 {Gateway{Endpoints: []order.Endpoint{proxy, precheck}}, stop, "[]"},
		"other model":              {Gateway{Endpoints: guarded.Endpoints, Models: []order.ModelNames{{Name: "small"}}}, stop, "[]"},
		"other seller":             {Gateway{Endpoints: guarded.Endpoints, Models: []order.ModelNames{{Name: "big-aws", SameAs: "big"}}}, stop, "[end_streams]"},
		"observes, other model":    {Gateway{Observes: true, Models: []order.ModelNames{{Name: "small"}}}, gentle, "[refuse]"},
		"session cap":              {Gateway{}, steps, "[]"},
		"no sessions, cap":         {Gateway{IgnoresSessions: true}, steps, "[inspect]"},
		"no sessions, clamp":       {Gateway{IgnoresSessions: true}, clamp, "[]"},
		"no sessions, other model": {Gateway{IgnoresSessions: true, Models: []order.ModelNames{{Name: "small"}}}, steps, "[]"},
		"check at level 0":         {Gateway{Disproved: Disprove(0)}, perCall, "[refuse]"},
		"check at level 1":         {Gateway{Disproved: Disprove(1)}, stop, "[end_streams]"},
		"check at level 2":         {Gateway{Disproved: Disprove(2)}, stop, "[]"},
	} {
		var cor correction.Correction
		if err := json.Unmarshal([]byte(c.correction), &cor); err != nil {
			t.Fatal(name, err)
		}
		if gap := c.gateway.FindGap(&cor); fmt.Sprint(gap.Missing) != c.want || (gap.Text == "") != (c.want == "[]") {
			t.Errorf("%s: got %+v, want %s", name, gap, c.want)
		}
	}
}

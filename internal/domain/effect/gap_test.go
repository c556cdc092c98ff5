package effect

import (
	"encoding/json/v2"
	"fmt"
	"strings"
	"testing"

	"andon/api"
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
	guardrail := order.Endpoint{Type: order.EndpointGuardrail, Capabilities: []order.Capability{order.CanRefuse, order.CanCheckEveryCall}}
	withoutHook := order.Endpoint{Type: order.EndpointGuardrail, Capabilities: []order.Capability{order.CanRefuse}}
	precheck := withoutHook
	precheck.Precheck = true
	envoy := order.Endpoint{Type: order.EndpointExtProc, Capabilities: []order.Capability{order.CanRefuse, order.CanInspect, order.CanEndStreams, order.CanRewrite}}
	big := []order.ModelNames{{Name: "big", Current: "big-2", Fallback: "small"}, {Name: "small"}}
	behindEnvoy := Gateway{Endpoints: []order.Endpoint{envoy}, Models: big}
	behindLiteLLM := Gateway{Endpoints: []order.Endpoint{guardrail}, Models: big}
	const (
		instruct = `{"kind":"capability","params":{"instruct":{"add":"Be brief."}}}`
		redact   = `{"kind":"capability","params":{"filter":{"direction":"input","action":"redact"}}}`
		pin      = `{"kind":"capability","scope":{"models":["big"]},"params":{"pin":"big-1"}}`
	)
	guarded := Gateway{Endpoints: []order.Endpoint{proxy, guardrail}}
	for name, c := range map[string]struct {
		gateway          Gateway
		correction, want string
	}{
		"Envoy, fallback":          {behindEnvoy, stop, "[reroute]"},
		"Envoy, no fallback":       {behindEnvoy, `{"kind":"stop","params":{"level":"L3"},"fallback":"none"}`, "[]"},
		"Envoy, model without one": {behindEnvoy, `{"kind":"stop","scope":{"models":["small"]},"params":{"level":"L3"}}`, "[]"},
		"Envoy, shadow":            {behindEnvoy, `{"kind":"stop","mode":"shadow","params":{"level":"L3"}}`, "[]"},
		"Envoy, L0":                {behindEnvoy, `{"kind":"stop","params":{"level":"L0"}}`, "[]"},
		"Envoy, block":             {behindEnvoy, `{"kind":"access","scope":{"orgs":["acme"]}}`, "[]"},
		"Envoy, limit, fallback":   {behindEnvoy, `{"kind":"rate","params":{"metric":"tokens"},"fallback":"small"}`, "[reroute]"},
		"Envoy, rerouting filter":  {behindEnvoy, `{"kind":"capability","params":{"filter":{"action":"reroute"}}}`, "[reroute]"},
		"Envoy, instruction":       {behindEnvoy, instruct, "[]"},
		"Envoy, pin":               {behindEnvoy, pin, "[]"},
		"Envoy, pin elsewhere":     {Gateway{Endpoints: behindEnvoy.Endpoints, Models: []order.ModelNames{{Name: "big", OwnUpstream: []string{"big-1"}}}}, pin, "[reroute]"},
		"LiteLLM, fallback":        {behindLiteLLM, stop, "[end_streams reroute]"},
		"LiteLLM, instruction":     {behindLiteLLM, instruct, "[rewrite]"},
		"LiteLLM, unseen tier":     {behindLiteLLM, `{"kind":"capability","scope":{"tiers":["free"]},"params":{"instruct":{"add":"Be brief."}}}`, "[inspect]"},
		"LiteLLM, skipped limit":   {behindLiteLLM, `{"kind":"rate","params":{"metric":"tokens"},"fallback":"small"}`, "[inspect]"},
		"LiteLLM, redaction":       {behindLiteLLM, redact, "[rewrite]"},
		"LiteLLM, tool":            {behindLiteLLM, `{"kind":"capability","params":{"disable":["tool:send_email"]}}`, "[end_streams rewrite]"},
		"LiteLLM, pin":             {behindLiteLLM, pin, "[end_streams rewrite]"},
		"LiteLLM, only version":    {behindLiteLLM, `{"kind":"capability","scope":{"models":["big"]},"params":{"pin":"big-2"}}`, "[end_streams]"},
		"no hook, limit":           {Gateway{Endpoints: []order.Endpoint{withoutHook}}, perCall, "[check_every_call]"},
		"no hook, stop":            {Gateway{Endpoints: []order.Endpoint{proxy, withoutHook}}, stop, "[end_streams check_every_call]"},
		"no hook, instruction":     {Gateway{Endpoints: []order.Endpoint{withoutHook}}, instruct, "[rewrite check_every_call]"},
		"no hook, other model":     {Gateway{Endpoints: []order.Endpoint{withoutHook}, Models: big[1:]}, stop, "[]"},
		"no hook, observes":        {Gateway{Endpoints: []order.Endpoint{withoutHook}, Observes: true}, gentle, "[refuse]"},
		"precheck, instruction":    {Gateway{Endpoints: []order.Endpoint{proxy, precheck}}, instruct, "[]"},
		"guardrail, hard stop":     {guarded, stop, "[end_streams]"},
		"guardrail, L1 stop":       {guarded, gentle, "[]"},
		"guardrail, clamp":         {guarded, clamp, "[inspect]"},
		"guardrail, requests":      {guarded, perCall, "[]"},
		"guardrail, tokens":        {guarded, `{"kind":"rate","params":{"metric":"tokens"}}`, "[inspect]"},
		"guardrail, tool":          {guarded, `{"kind":"capability","mode":"shadow","params":{"disable":["tool:send_email"]}}`, "[]"},
		"guardrail, feature":       {guarded, `{"kind":"capability","mode":"shadow","params":{"disable":["web_search"]}}`, "[inspect]"},
		"guardrail, input":         {guarded, `{"kind":"capability","params":{"filter":{"direction":"input"}}}`, "[]"},
		"guardrail, output":        {guarded, `{"kind":"capability","params":{"filter":{"direction":"output"}}}`, "[end_streams]"},
		"guardrail, declared use":  {guarded, `{"kind":"use","mode":"shadow","params":{"basis":"declared"}}`, "[inspect]"},
		"guardrail, inferred use":  {guarded, `{"kind":"use","mode":"shadow","params":{"basis":"inferred"}}`, "[]"},
		"guardrail, address":       {guarded, `{"kind":"access","scope":{"ips":["192.0.2.1"]}}`, "[inspect end_streams]"},
		"precheck":                 {Gateway{Endpoints: []order.Endpoint{proxy, precheck}}, stop, "[]"},
		"other model":              {Gateway{Endpoints: guarded.Endpoints, Models: []order.ModelNames{{Name: "small"}}}, stop, "[]"},
		"other seller":             {Gateway{Endpoints: guarded.Endpoints, Models: []order.ModelNames{{Name: "big-aws", SameAs: "big"}}}, stop, "[end_streams]"},
		"observes, other model":    {Gateway{Observes: true, Models: []order.ModelNames{{Name: "small"}}}, gentle, "[refuse]"},
		"session cap":              {Gateway{}, steps, "[]"},
		"check at level 0":         {Gateway{Disproved: Disprove(0)}, perCall, "[refuse]"},
		"check at level 1":         {Gateway{Disproved: Disprove(1)}, stop, "[end_streams]"},
		"check at level 2":         {Gateway{Disproved: Disprove(2)}, stop, "[]"},
	} {
		var cor correction.Correction
		if err := json.Unmarshal([]byte(c.correction), &cor); err != nil {
			t.Fatal(name, err)
		}
		gap := c.gateway.FindGap(&cor)
		isStricter := strings.Contains(c.want, "rewrite") || strings.Contains(c.want, "reroute")
		if gap.Stricter != isStricter || gap.LetsThrough != (api.PointEffect{Missing: gap.Missing}).LetsThrough() || (gap.Cause == "") != (c.want == "[]") {
			t.Errorf("%s: the gap is classified as %+v", name, gap)
		}
		if fmt.Sprint(gap.Missing) != c.want || (gap.Text == "") != (c.want == "[]") {
			t.Errorf("%s: got %+v, want %s", name, gap, c.want)
		}
	}
}

func TestFindGap_Causes(t *testing.T) {
	t.Parallel()
	limit := &correction.Correction{ID: "c-1", Kind: correction.Capability, Params: correction.Params{Clamp: map[string]float64{"session_steps": 10}}}
	for _, c := range []struct {
		gateway Gateway
		want    GapCause
	}{
		{Gateway{Observes: true}, CauseObserving},
		{Gateway{Endpoints: []order.Endpoint{{Type: order.EndpointExtProc}}}, CauseObserving},
		{Gateway{Endpoints: []order.Endpoint{{Type: order.EndpointGuardrail, Capabilities: []order.Capability{order.CanRefuse}}}}, CauseEndpoint},
		{Gateway{Disproved: order.CanRefuse}, CauseEndpoint},
		{Gateway{Escaped: []string{"c-1"}}, CauseRenamedModel},
	} {
		if gap := c.gateway.FindGap(limit); gap.Cause != c.want || !gap.LetsThrough || gap.Stricter {
			t.Errorf("%+v has the gap %+v, want the cause %s", c.gateway, gap, c.want)
		}
	}
}

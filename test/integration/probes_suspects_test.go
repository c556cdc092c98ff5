package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/gateway"
	"andon/internal/lib/testx/bubble"
)

// awaitDoubt waits until a correction has a doubt with a code and a text.
func (in *probedFleet) awaitDoubt(id string, code api.DoubtCode, text string) {
	in.t.Helper()
	in.await("a doubt with the text "+text, func() bool {
		return slices.ContainsFunc(in.assess(id).Doubts, func(d api.Doubt) bool { return d.Code == code && strings.Contains(d.Text, text) })
	})
}

func TestAssessment_MistypedCallerBesideACorrectOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		g := in.gateways("gw-1")[0]
		block := func(scope string) string { return in.apply("access", `{"mode":"block"}`, scope) }
		inAdvance := block(`{"orgs":["initech","initech2","not-a-customer"]}`)
		mistyped := block(`{"orgs":["acme","glboex"]}`)
		chatAsUser(t, g, key, "u-1")
		in.awaitRecorded(1)
		in.awaitDoubt(mistyped, api.DoubtNeverMatched, `"glboex". Did you mean "globex"?`)

		issued := callControl[api.Key](in, "POST", "/keys", api.NewKey{Org: "glboex"})
		in.awaitVerdict(mistyped, api.VerdictVerified)
		in.awaitDoubt(block(`{"keys":["`+issued.ID+`","k-404"]}`), api.DoubtNeverMatched, `no API key "k-404"`)
		in.expectDoubts(inAdvance)
	})
}

func TestAssessment_MistypedModelBesideACorrectOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, key := startServingFleet(t)
		in.configure = func(c *gateway.Config) {
			c.Hooks.Agents = true
			c.Upstreams = nil
			c.Models = nil
		}
		g := in.gateways("gw-1")[0]
		prompt := func(model string) {
			postToGateway(t, g, key, "/andon/hooks/codex", `{"hook_event_name":"UserPromptSubmit","session_id":"s-1","prompt":"hello","model":"`+model+`"}`)
		}
		prompt("agent-large")
		in.awaitRecorded(1)
		id := in.apply("stop", `{"level":"L3"}`, `{"models":["agent-large","agent-smlal"]}`)
		in.awaitDoubt(id, api.DoubtNeverMatched, `the model "agent-smlal"`)
		prompt("agent-smlal")
		in.awaitVerdict(id, api.VerdictVerified)
	})
}

func TestAssessment_MistypedTierOrAttributeBesideACorrectOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in, _ := startServingFleet(t)
		issue := func(tier string, attributes ...string) {
			callControl[api.Key](in, "POST", "/keys", api.NewKey{Org: "acme", Tier: tier, Attributes: attributes})
		}
		issue("free", "region=eu")
		issue("trial", "region=us")
		issue("trial", "region=asia")
		issue("tier-2", "status=verified")
		in.gateways("gw-1")
		block := func(scope string) string { return in.apply("access", `{"mode":"block"}`, scope) }
		for _, inAdvance := range []string{
			`{"tiers":["free","tier-3","student"]}`,
			`{"tiers":["trial","trail"]}`,
			`{"attributes":["region=eu","region=uk","status=unverified"]}`,
		} {
			id := block(inAdvance)
			time.Sleep(5 * time.Second) // Several rounds of probes pass.
			in.expectDoubts(id)
			in.lift(id)
		}
		tier := block(`{"tiers":["free","trail"]}`)
		attribute := block(`{"attributes":["region=eu","region=aisa"]}`)
		in.awaitDoubt(tier, api.DoubtNeverMatched, `tier "trail". Did you mean "trial"?`)
		in.awaitDoubt(attribute, api.DoubtNeverMatched, `attribute "region=aisa". Did you mean "region=asia"?`)

		issue("trail", "region=aisa")
		in.awaitVerdict(tier, api.VerdictVerified)
		in.awaitVerdict(attribute, api.VerdictVerified)
	})
}

package gateway

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"andon/internal/gateway/guardrail"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

const afterSmall = `,"allowed_models":["sim-small"]`

func limitRequests(limit int, scope string) string {
	return fmt.Sprintf(`{"kind":"rate","params":{"metric":"requests","limit":%d,"window":"1h"},"scope":%s,"reason":"test"}`, limit, scope)
}

func TestGuardrail_DecidesEachDeployment(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startGuardrail(t, nil)
		for _, id := range []string{"1", "2"} {
			s.expect("", checkOf("request", id, "sim-small", "hello", acmeKey))
		}
		s.expect("", checkOf("deployment", "2", "sim-large", "hello", acmeKey, afterSmall))
		stop := s.apply(1, stopLarge)
		s.expect(stop, checkOf("response", "2", "provider-name", "the fallback's answer", acmeKey))
		s.expect("", checkOf("deployment", "1", "sim-small", "hello", acmeKey, afterSmall))
		s.expect(stop, checkOf("deployment", "1", "sim-large", "hello", acmeKey, afterSmall))
		got := s.g.recorder.Requests(&order.RequestsAsk{Limit: 10}).Requests
		for _, r := range got {
			if len(got) != 2 || r.Outcome != "cut" || r.Model != "sim-small" || fmt.Sprint(r.Corrections) != "["+stop+"]" {
				t.Errorf("recorded %+v", got)
			}
		}
		s.expect(stop, checkOf("deployment", "3", "sim-small", "", `,"other_models":["provider-name","sim-large"]`))
		s.expect(stop, checkOf("deployment", "4", "unlisted", "", `,"other_models":["sim-large"]`))
		s.expect(stop, checkOf("deployment", "5", "", ""))
		s.expect("", checkOf("deployment", "6", "unlisted", "", `,"other_models":["sim-small"]`))
		s.expect("not in Andon's configuration", checkOf("deployment", "7", "unlisted", "", `,"other_models":["provider-name"]`, afterSmall))
	})
}

func TestGuardrail_RetryIsANewCall(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startGuardrail(t, nil)
		s.expect("", checkOf("request", "1", "sim-large", "hello"))
		noneNew := s.apply(1, `{"kind":"stop","params":{"level":"L2"},"scope":{"models":["sim-large"]},"reason":"test"}`)
		s.expect(noneNew, checkOf("deployment", "1", "sim-large", "hello", `,"allowed_models":["sim-large"]`))
	})
}

func TestGuardrail_DeploymentsCountOnceUnderEachLimit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startGuardrail(t, nil)
		all := s.apply(1, limitRequests(3, `{"all":true}`))
		large := s.apply(1, limitRequests(1, `{"models":["sim-large"]}`))

		s.expect("", checkOf("request", "1", "sim-small", "hello", acmeKey))
		s.expect("", checkOf("deployment", "1", "sim-small", "hello", acmeKey, afterSmall))
		s.expect("", checkOf("deployment", "1", "sim-large", "hello", acmeKey, afterSmall))
		s.expect("", checkOf("deployment", "1", "sim-large", "hello", acmeKey, `,"allowed_models":["sim-small","sim-large"]`))
		s.expect("", checkOf("deployment", "began at another gateway", "sim-small", "hello", acmeKey, afterSmall))

		s.expect("", checkOf("deployment", "2", "sim-small", "", acmeKey))
		s.expect("", checkOf("response", "2", "", "a transcript", acmeKey))
		s.expect(large, checkOf("deployment", "2", "sim-large", "", acmeKey, afterSmall))

		s.expect("", checkOf("request", "3", "sim-small", "hello", acmeKey, afterSmall)) // Only a deployment check can be repeated.
		s.expect(all, checkOf("deployment", "3", "sim-small", "", acmeKey))
		if got := s.g.recorder.Requests(&order.RequestsAsk{Limit: 10}).Requests; len(got) != 4 {
			t.Errorf("recorded %+v", got)
		}
	})
}

func TestGuardrail_FallbackPassesItsOwnFilters(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startGuardrail(t, nil)
		filter := s.apply(1, phraseFilter("input", "block"))
		s.expect("", checkOf("request", "1", "sim-small", "a forbidden phrase"))
		s.expect(filter, checkOf("deployment", "1", "sim-large", "a forbidden phrase", afterSmall))
		// An operator who has allowed a held request is not asked again for a retry.
		s.expect("", checkOf("deployment", "2", "sim-large", "a forbidden phrase", `,"allowed_models":["sim-large"]`))
	})
}

func TestGuardrail_PromptFilterRefusesUnreadableInput(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const unreadable = `,"unreadable":true`
		s := startGuardrail(t, nil)
		s.apply(1, phraseFilter("output", "block"))
		s.expect("", checkOf("deployment", "1", "sim-large", "", unreadable))

		s = startGuardrail(t, nil)
		filter := s.apply(1, phraseFilter("input", "block"))
		s.expect(filter, checkOf("deployment", "1", "sim-large", "", unreadable))
		s.expect("", checkOf("deployment", "2", "sim-small", "", unreadable))
		s.expect(filter, checkOf("deployment", "2", "sim-large", "", unreadable, afterSmall))
		s.expect("", checkOf("request", "3", "sim-large", "hello"))
		s.expect(filter, checkOf("deployment", "3", "sim-large", "hello", unreadable, `,"allowed_models":["sim-large"]`))

		precheck := startGuardrail(t, func(c *Config) { c.Guardrail.Precheck = true })
		precheck.apply(1, phraseFilter("input", "block"))
		precheck.expect("", checkOf("deployment", "1", "sim-large", "", unreadable))
	})
}

func TestGuardrail_DeploymentWithPrecheckOrObserving(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		check := checkOf("deployment", "1", "sim-large", "hello", afterSmall)
		precheck := startGuardrail(t, func(c *Config) { c.Guardrail.Precheck = true })
		precheck.apply(1, limitRequests(1, `{"models":["sim-large"]}`))
		precheck.expect("", check)
		precheck.expect("", check)
		precheck.expect(precheck.apply(1, stopEverything), check)

		observer := startGuardrail(t, func(c *Config) { c.Mode = settings.Observe })
		observer.apply(1, stopLarge)
		observer.expect("", check)
	})
}

func TestGuardrail_RefusesTooManyModels(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		s := startGuardrail(t, nil)
		check := checkOf("deployment", "1", "sim-large", "", `,"allowed_models":[`+strings.Repeat(`"m",`, guardrail.MaxModels)+`"m"]`)
		if a := send(t, s.g, guardrail.Path, check, "X-Api-Key", "guardrail-key"); a.status != http.StatusBadRequest {
			t.Errorf("got %d %s", a.status, a.body)
		}
	})
}

func TestGuardrail_NoticesAMissingHook(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p, sim, data := newPlane(t), startSim(t), t.TempDir()
		configure := func(c *Config) {
			c.Guardrail.Key = "guardrail-key"
			c.Data = data
		}
		g, stop := p.launch(sim, configure)
		expectGap := func(want bool, when string) {
			t.Helper()
			_, endpoints := enforcer{g}.Endpoints()
			if got := endpoints[len(endpoints)-1].Lacks(order.CanCheckEveryCall); got != want {
				t.Errorf("%s, the gateway reports %+v", when, endpoints)
			}
		}
		plain := checkOf("request", "1", "sim-large", "hello")
		fromLiteLLM := checkOf("request", "1", "sim-large", "hello", `,"litellm_version":"1.108.22"`)

		send(t, g, guardrail.Path, plain, "X-Api-Key", "guardrail-key")
		send(t, g, guardrail.Path, fromLiteLLM, "X-Api-Key", "a wrong key")
		expectGap(false, "after checks from other clients")
		send(t, g, guardrail.Path, fromLiteLLM, "X-Api-Key", "guardrail-key")
		send(t, g, guardrail.Path, plain, "X-Api-Key", "guardrail-key", guardrail.HookHeader, "1")
		expectGap(true, "while one of two instances lacks the hook")

		stop()
		g = p.start(sim, configure)
		send(t, g, guardrail.Path, plain, "X-Api-Key", "guardrail-key")
		expectGap(true, "after a restart")
		send(t, g, guardrail.Path, plain, "X-Api-Key", "guardrail-key", guardrail.HookHeader, "1")
		expectGap(false, "with the hook")
	})
}

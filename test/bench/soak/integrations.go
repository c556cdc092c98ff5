package soak

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"andon/api"
	"andon/api/client"
)

func (f *fleet) callCloud(ctx context.Context, round int) error {
	c := f.inTurn(round, "sim: tokens=4")
	c.wire = cloudModels[round/2%len(cloudModels)]
	c.model, c.user, c.stream = c.wire, "", round%3 == 0
	return f.expect(ctx, c, http.StatusOK)
}

func (f *fleet) failOver(ctx context.Context, round int) error {
	c := f.inTurn(round, "Hello")
	c.model = failingModel
	return f.expect(ctx, c, http.StatusOK)
}

// callEnvoy makes a call that is served, one that is refused, and one whose client hangs up.
func (f *fleet) callEnvoy(ctx context.Context, round int) error {
	served := call{gateway: f.envoy, text: "sim: tokens=4", stream: round%2 == 0}
	refused := call{gateway: f.envoy, text: "Hello", key: f.blocked}
	resp, err := f.send(ctx, call{gateway: f.envoy, text: "sim: tokens=100000 interval=500ms", stream: true})
	if err != nil {
		return err
	}
	resp.Body.Close()
	return errors.Join(f.expect(ctx, served, http.StatusOK), f.expect(ctx, refused, http.StatusForbidden))
}

// guardedEach is how many requests a round of guardrail checks allows.
const guardedEach = 2

// askGuardrail sends the checks that LiteLLM makes of requests and their responses, and one that is blocked.
func (f *fleet) askGuardrail(ctx context.Context, round int) (err error) {
	for i := range guardedEach {
		id := fmt.Sprint("call-", round, "-", i)
		err = errors.Join(err, f.expectVerdict(ctx, id, "request", "Hello", "NONE"), f.expectVerdict(ctx, id, "response", "Hello", "NONE"))
	}
	return errors.Join(err, f.expectVerdict(ctx, fmt.Sprint("blocked-", round), "request", marker, "BLOCKED"))
}

func (f *fleet) expectVerdict(ctx context.Context, id, kind, text, want string) error {
	check := fmt.Sprintf(`{"input_type":%q,"litellm_call_id":%q,"model":%q,"texts":[%q],"request_data":{"user_api_key_team_id":"acme"}}`, kind, id, model, text)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, f.gateways[0].Gateway+"/beta/litellm_basic_guardrail_api", strings.NewReader(check))
	if err != nil {
		return err
	}
	req.Header.Set("X-Api-Key", guardrailKey)
	f.calls.Add(1)
	resp, err := f.callers.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	verdict, err := io.ReadAll(resp.Body)
	if err == nil && !strings.Contains(string(verdict), `"`+want+`"`) {
		err = fmt.Errorf("the guardrail answers %.200s instead of %s", verdict, want)
	}
	return err
}

// awaitSpans waits until the gateways have exported more spans.
func (f *fleet) awaitSpans(ctx context.Context, _ int) error {
	before := f.neighbors.exports.Load()
	return until(ctx, func() (bool, error) { return f.neighbors.exports.Load() > before, nil })
}

// switchActuator disables the feature flag and enables it again.
func (f *fleet) switchActuator(ctx context.Context, _ int) error {
	for _, action := range []string{"disable", "enable"} {
		if _, err := post[api.Actuator](ctx, f, "/actuators/flag/"+action, `{"reason":"soak test"}`); err != nil {
			return err
		}
		err := until(ctx, func() (bool, error) {
			list, err := client.Call[api.ActuatorList](ctx, f.api, http.MethodGet, "/actuators", nil)
			return err == nil && list.Actuators[0].State == list.Actuators[0].Desired, err
		})
		if err != nil {
			return fmt.Errorf("%s the actuator: %w", action, err)
		}
	}
	return nil
}

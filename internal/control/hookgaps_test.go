package control

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func findDoubt(w *world, id string, code api.DoubtCode) *api.Doubt {
	w.t.Helper()
	var v api.Correction
	w.ok(http.StatusOK, "GET", "/corrections/"+id, "", &v)
	at := slices.IndexFunc(v.Assessment.Doubts, func(d api.Doubt) bool { return d.Code == code })
	if at < 0 {
		return nil
	}
	return &v.Assessment.Doubts[at]
}

func TestHookGaps_AStopOfAModelHasADoubtUntilItIncludesUnknownModels(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		w.gate("gw-1", true).beatAs(order.ModeEnforce, order.NewAgentHooks(false))
		id := w.create(stopBigAtOnce).ID
		if v := w.awaitMeasured(id); v.Effect.Enforcing != 1 || v.Effect.Limited != 0 {
			t.Errorf("the hooks do not count as enforcing a stop: %+v", v.Effect)
		}
		const command = "andon stop --level L3 --model big --unknown include --reason r --fallback none"
		if doubt := findDoubt(w, id, api.DoubtUnknownModel); doubt == nil || doubt.Action.Command() != command {
			t.Fatalf("got the doubt %+v, want one with the command %q", doubt, command)
		}
		checkUnknownModel := func(want string) {
			t.Helper()
			var e api.Explanation
			w.ok(http.StatusOK, "GET", "/explain?org=acme", "", &e)
			if last := e.Models[len(e.Models)-1]; last.Model != "unknown model" || last.Outcome != want {
				t.Errorf("got %+v, want a check without a model to be %s", last, want)
			}
		}
		checkUnknownModel("served")

		twin := w.create(strings.Replace(stopBigAtOnce, `["big"]`, `["big"],"unknown":"include"`, 1)).ID
		for _, id := range []string{id, twin} {
			if doubt := findDoubt(w, id, api.DoubtUnknownModel); doubt != nil {
				t.Errorf("%s still has the doubt %q", id, doubt.Text)
			}
		}
		checkUnknownModel("refused")
	})
}

const limitEveryone = `{"kind":"rate","params":{"metric":"requests","limit":2,"window":"1h"},"scope":{"all":true},"reason":"r"}`

func TestHookGaps_ALimitIsNotEnforcedWithoutAProxy(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		g := w.gate("gw-1", true)
		g.beatAs(order.ModeEnforce, order.NewAgentHooks(false))
		id := w.create(limitEveryone).ID
		if v := w.awaitMeasured(id); v.Effect.Enforcing != 0 || !v.Unenforced {
			t.Errorf("the hooks count as enforcing a limit: %+v", v.Effect)
		}
		g.beatAs(order.ModeEnforce, order.NewAgentHooks(true))
		if findDoubt(w, id, api.DoubtEndpointGap) != nil || findDoubt(w, id, api.DoubtGatewaySetup) == nil {
			t.Error("a precheck without a proxy must have a doubt about the setup, and no gap")
		}
	})
}

func TestHookGaps_AGatewayWarnsOnlyWhileACorrectionIsAffected(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		w.gate("gw-1", true).beatAs(order.ModeEnforce, order.NewAgentHooks(false))
		expectWarning := func(when string, want bool) {
			t.Helper()
			var gateways api.PointList
			w.eventually(func() bool {
				w.ok(http.StatusOK, "GET", "/points", "", &gateways)
				return len(gateways.Points) == 1 && gateways.Points[0].Limits != ""
			})
			if warning := gateways.Points[0].LimitsWarning(); (warning != "") != want {
				t.Errorf("%s, the warning is %q", when, warning)
			}
		}
		expectWarning("without corrections", false)
		w.create(stopBigAtOnce)
		expectWarning("with a stop", false)
		id := w.create(limitEveryone).ID
		expectWarning("with a rate limit", true)
		w.ok(http.StatusOK, "POST", "/corrections/"+id+"/lift", `{"reason":"r"}`, nil)
		expectWarning("after the lift", false)
	})
}

func TestHookGaps_ARedactionNeedsConsent(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		w.gate("gw-1", true).beatAs(order.ModeEnforce, order.NewAgentHooks(false))
		const redact = `{"kind":"capability","params":{"filter":{"direction":"input","detector":"patterns","patterns":["x"],"action":"redact"}},` +
			`"scope":{"all":true},"reason":"r"}`
		var p api.Problem
		w.ok(http.StatusConflict, "POST", "/corrections", redact, &p)
		if !strings.Contains(p.Detail, "a hook cannot redact text") {
			t.Errorf("got %q", p.Detail)
		}
	})
}

func TestHookGaps_TheOrganizationOfAnthropicsHookNeedsNoKey(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		w.ok(http.StatusCreated, "POST", "/keys", `{"org":"globex"}`, nil)
		w.gate("gw-1", true).beatAs(order.ModeEnforce, order.NewAnthropicHooks("acme"))
		w.eventually(func() bool { return len(w.entriesOf("point.joined")) > 0 })
		for org, isUnknown := range map[string]bool{"acme": false, "acne": true} {
			v := w.create(`{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["` + org + `"]},"reason":"r"}`)
			if slices.ContainsFunc(v.Warnings, func(w api.Warning) bool { return w.Code == "unknown_caller" }) != isUnknown {
				t.Errorf("a block of %s has the warnings %+v", org, v.Warnings)
			}
		}
	})
}

package apptest_test

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/internal/sim"
	"andon/internal/sim/sink"
)

const chatPath = "/v1/chat/completions"

func formatChat(model, prompt string) string {
	return fmt.Sprintf(`{"model":%q,"stream":true,"messages":[{"role":"user","content":%q}]}`, model, prompt)
}

// acme is a customer of an installation.
type acme struct {
	*apptest.Installation
	t   *testing.T
	key string
}

func startWithThreeGateways(t *testing.T) *acme {
	in := apptest.Start(t, apptest.Options{Gateways: 3})
	return &acme{Installation: in, t: t, key: in.CreateKey("acme")}
}

func (a *acme) openStream(model, prompt string) *http.Response {
	a.t.Helper()
	response, err := a.SendRequest(a.t.Context(), a.key, chatPath, formatChat(model, prompt))
	if err != nil {
		a.t.Fatal(err)
	}
	return response
}

func (a *acme) readToEnd(response *http.Response) string {
	a.t.Helper()
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		a.t.Errorf("a response from %s broke off: %v", response.Header.Get(apptest.GatewayHeader), err)
	}
	return string(body)
}

// expectStatuses sends one request for each gateway, and compares the statuses by the gateway that has responded.
func (a *acme) expectStatuses(model string, want map[string]int) {
	a.t.Helper()
	got := map[string]int{}
	for range a.ListGateways() {
		response := a.openStream(model, "hello")
		a.readToEnd(response)
		got[response.Header.Get(apptest.GatewayHeader)] = response.StatusCode
	}
	if !maps.Equal(got, want) {
		a.t.Errorf("requests for %s got %v, want %v", model, got, want)
	}
}

func (a *acme) expectStates(want map[string]string) {
	a.t.Helper()
	list, err := ops.Do(a.t.Context(), a.Operator, ops.Call(ops.ListPoints))
	if err != nil {
		a.t.Fatal(err)
	}
	got := map[string]string{}
	for _, gateway := range list.Points {
		got[gateway.Name] = gateway.State
	}
	if !maps.Equal(got, want) {
		a.t.Errorf("the control plane lists %v, want %v", got, want)
	}
}

func (a *acme) stopLargeModel(wantCode int) {
	a.t.Helper()
	output, code := a.RunCommand("stop", "sim-large", "--level", "L3", "--reason", "harmful", "--yes")
	if code != wantCode {
		a.t.Fatalf("the stop exited with %d, want %d:\n%s", code, wantCode, output)
	}
}

func TestInstallation_StopOutlastsAReplacementAndAnHour(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		a := startWithThreeGateways(t)
		a.expectStatuses("sim-large", map[string]int{"gateway-1": 200, "gateway-2": 200, "gateway-3": 200})

		stream := a.openStream("sim-large", "sim: tokens=600 interval=1s")
		time.Sleep(10 * time.Second)
		stoppedAt := time.Now()
		a.stopLargeModel(0)
		events := a.readToEnd(stream)
		if stream.StatusCode != 200 || !strings.Contains(events, `"delta"`) || !strings.Contains(events, "andon_correction") {
			t.Errorf("want content and then the stop's error, got status %d and:\n%s", stream.StatusCode, events)
		}
		if took := time.Since(stoppedAt); took > 5*time.Second {
			t.Errorf("the stream ran for %s after the stop", took)
		}

		forwarded := len(a.Provider.Requests())
		a.ReplaceGateway("gateway-1")
		refused := map[string]int{"gateway-2": 503, "gateway-3": 503, "gateway-4": 503}
		a.expectStatuses("sim-large", refused)

		time.Sleep(time.Hour)
		a.expectStatuses("sim-large", refused)
		if leaked := len(a.Provider.Requests()) - forwarded; leaked != 0 {
			t.Errorf("the provider got %d requests after the stop", leaked)
		}
		a.expectStatuses("sim-small", map[string]int{"gateway-2": 200, "gateway-3": 200, "gateway-4": 200})
		a.expectStates(map[string]string{"gateway-2": "synced", "gateway-3": "synced", "gateway-4": "synced"})
		namesModel := func(alert sink.Request) bool { return bytes.Contains(alert.Payload, []byte("sim-large")) }
		if !slices.ContainsFunc(a.Alerts.Taken(), namesModel) {
			t.Error("no alert names the stopped model")
		}
	})
}

func TestInstallation_RollingUpdateLetsStreamsFinish(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		a := startWithThreeGateways(t)
		for _, name := range a.ListGateways() {
			var streams []*http.Response
			for range a.ListGateways() {
				streams = append(streams, a.openStream("sim-large", "sim: tokens=20 interval=1s"))
			}
			a.ReplaceGateway(name)
			for _, stream := range streams {
				if events := a.readToEnd(stream); !strings.Contains(events, `"finish_reason":"stop"`) {
					t.Errorf("a stream did not finish while %s was replaced:\n%s", name, events)
				}
			}
		}
		a.expectStates(map[string]string{"gateway-4": "synced", "gateway-5": "synced", "gateway-6": "synced"})
	})
}

func TestInstallation_CutOffGatewayGetsAStopWhenItsLinkHeals(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		a := startWithThreeGateways(t)
		bubble.Hosts(t).Cut("gateway-2", apptest.ControlHost)
		a.stopLargeModel(4)
		time.Sleep(time.Minute)
		a.expectStates(map[string]string{"gateway-1": "synced", "gateway-2": "stale", "gateway-3": "synced"})
		a.expectStatuses("sim-large", map[string]int{"gateway-1": 503, "gateway-2": 200, "gateway-3": 503})

		bubble.Hosts(t).Heal("gateway-2", apptest.ControlHost)
		bubble.Hosts(t).Delay("gateway-2", apptest.ControlHost, 200*time.Millisecond)
		time.Sleep(10 * time.Second)
		a.expectStatuses("sim-large", map[string]int{"gateway-1": 503, "gateway-2": 503, "gateway-3": 503})
	})
}

func TestInstallation_DelayedGatewayConfirmsAStopLater(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const delay = 400 * time.Millisecond
		a := startWithThreeGateways(t)
		bubble.Hosts(t).Delay("gateway-2", apptest.ControlHost, delay)
		began := time.Now()
		a.stopLargeModel(0)
		if took := time.Since(began); took < 2*delay {
			t.Errorf("the stop was confirmed after %s, which is less than a round trip", took)
		}
		a.expectStatuses("sim-large", map[string]int{"gateway-1": 503, "gateway-2": 503, "gateway-3": 503})
	})
}

func TestBalancer_SkipsAGatewayThatItCannotReach(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		a := startWithThreeGateways(t)
		bubble.Hosts(t).Cut("gateway-2", apptest.BalancerHost)
		time.Sleep(15 * time.Second)
		a.expectStatuses("sim-large", map[string]int{"gateway-1": 200, "gateway-3": 200})
	})
}

func TestInstallation_OneProvidersOutageReachesEveryReceiver(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := apptest.Start(t, apptest.Options{Providers: []string{"east", "west"}, Config: `
gateway:
  upstreams:
    - {name: east, wire: openai, base_url: "http://east/v1"}
    - {name: west, wire: openai, base_url: "http://west/v1"}
  models:
    - {name: big, upstream: east}
    - {name: small, upstream: west}
`})
		a := &acme{Installation: in, t: t, key: in.CreateKey("acme")}
		a.expectStatuses("big", map[string]int{"gateway-1": 200})
		in.Providers["east"].Fail(sim.AllModels, sim.Overloaded)
		for range 90 {
			a.expectStatuses("big", map[string]int{"gateway-1": 503})
			time.Sleep(time.Second)
		}
		a.expectStatuses("small", map[string]int{"gateway-1": 200})
		namesModel := func(alert sink.Request) bool { return bytes.Contains(alert.Payload, []byte("big")) }
		for name, receiver := range map[string]*sink.Sink{"webhook": in.Alerts, "chat": in.Chat, "pager": in.Pager} {
			if !slices.ContainsFunc(receiver.Taken(), namesModel) {
				t.Errorf("the %s got no alert about the failing model", name)
			}
		}
	})
}

package failures

import (
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
)

func TestFailures_InVirtualTime(t *testing.T) {
	t.Parallel()
	causes := map[string]func(*testing.T) (*world, func()){
		controlDown:    stopControlPlane,
		busDown:        stopBus,
		clickHouseDown: stopClickHouse,
		classifierDown: stopClassifier,
		clockSetBack:   setClockBack,
		clocksDiffer:   setClocksApart,
		gatewayRevoked: revokeGateway,
	}
	for _, failure := range virtualRows {
		t.Run(failure, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w, repair := causes[failure](t)
				w.checkRow(failure, repair)
			})
		})
	}
}

func stopControlPlane(t *testing.T) (w *world, repair func()) {
	w, in := startInMemory(t, "", "")
	in.StopControl()
	return w, func() { in.StartControl(0) }
}

func stopBus(t *testing.T) (w *world, repair func()) {
	const token = "the-shared-secret-of-the-nats-servers"
	var server *embedded.Server
	startBus := func() {
		var err error
		network := bubble.Hosts(t).Host("nats")
		server, err = embedded.Start(embedded.Options{Network: network, Listen: "nats:4222", Token: token, Logger: slog.New(slog.DiscardHandler)})
		failOnError(t, err)
	}
	startBus()
	t.Cleanup(func() { server.Close() })
	w, _ = startInMemory(t, "", "  bus: nats://nats:4222\n  token: "+token+"\n")
	server.Close()
	return w, startBus
}

// stopClickHouse uses a server that never responds, because the real engine cannot run in virtual time. The tests of
// package requeststore check that records arrive after an outage.
func stopClickHouse(t *testing.T) (w *world, repair func()) {
	serveHTTP(t, "clickhouse", ":8123", func(http.ResponseWriter, *http.Request) { <-t.Context().Done() })
	w, _ = startInMemory(t, "", "  requests: {store: 'http://andon@clickhouse:8123/andon'}\n")
	return w, func() {}
}

func stopClassifier(t *testing.T) (w *world, repair func()) {
	var isDown atomic.Bool
	serveHTTP(t, "guard", ":80", func(response http.ResponseWriter, _ *http.Request) {
		if isDown.Load() {
			response.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		fmt.Fprint(response, `{"choices":[{"message":{"content":"safe"},"finish_reason":"stop"}]}`)
	})
	w, _ = startInMemory(t, "  detectors: [{name: guard, type: chat, format: llama-guard, model: guard, url: 'http://guard'}]\n", "")
	w.expectExit(0, "filter", "--model", filteredModel, "--detector", "guard", "--direction", "input", "--reason", "a test", "--yes")
	first := w.listGateways()[0]
	w.expectResult(first, filteredModel, served)
	isDown.Store(true)
	return w, func() {
		isDown.Store(false)
		for range 60 { // Only served requests show Andon that the classifier is back.
			w.expectResult(first, filteredModel, served)
			time.Sleep(time.Second)
		}
	}
}

// setClockBack lets the control plane write while its clock is two hours ahead, and then corrects the clock. Nothing
// is left to repair, so the last step checks that a duration counts from the true time.
func setClockBack(t *testing.T) (w *world, repair func()) {
	w, in := startInMemory(t, "", "")
	in.StopControl()
	in.StartControl(2 * time.Hour)
	in.CreateKey("acme")
	time.Sleep(w.lease)
	in.RestartControl()
	return w, func() {
		first := w.listGateways()[0]
		w.expectExit(0, append(formatStop(laterModel, time.Minute), "--for", "1m")...)
		time.Sleep(50 * time.Second)
		w.expectResult(first, laterModel, stopped)
		time.Sleep(20 * time.Second)
		w.expectResult(first, laterModel, served)
	}
}

// setClocksApart moves the control plane's clock, because all gateways share the test's.
func setClocksApart(t *testing.T) (w *world, repair func()) {
	w, in := startInMemory(t, "", "")
	in.StopControl()
	in.StartControl(10 * time.Minute)
	return w, func() {}
}

func revokeGateway(t *testing.T) (w *world, repair func()) {
	w, in := startInMemory(t, "", "")
	name := in.AddGateway()
	w.installation = inMemory{Installation: in, revoked: name}
	w.revoked = locateGateway(name)
	w.restartRevoked = func() {
		bubble.Hosts(t).Cut(name, apptest.ControlHost)
		in.RestartGateway(name)
	}
	w.expectExit(0, "gateways", "revoke", name, "--reason", "a test")
	return w, func() {
		in.RemoveGateway(name)
		w.expectExit(0, "gateways", "delete", name)
	}
}

// inMemory is an installation in virtual time.
type inMemory struct {
	*apptest.Installation
	revoked string // the name of a gateway, or ""
}

// startInMemory starts an installation with further lines in the sections gateway and control of its andon.yaml.
func startInMemory(t *testing.T, gatewaySettings, controlSettings string) (*world, *apptest.Installation) {
	const monitor = "127.0.0.1:9100"
	w := &world{t: t, lease: 15 * time.Second, quietPeriod: 3 * time.Minute}
	serveHTTP(t, apptest.ControlHost, monitor, w.countHeartbeat)
	config := w.describeGateways(apptest.ProviderURL) + gatewaySettings
	config += "control:\n  alerts: [{name: monitor, kind: heartbeat, url: 'http://" + monitor + "'}]\n" + controlSettings
	in := apptest.Start(t, apptest.Options{Gateways: 2, Config: config})
	w.installation = inMemory{Installation: in}
	w.webhook = in.Alerts
	w.pager = in.Pager
	w.prepare()
	return w, in
}

func (in inMemory) listGateways() []gateway {
	return slicesx.Map(slicesx.Filter(in.ListGateways(), func(name string) bool { return name != in.revoked }), locateGateway)
}

func (in inMemory) launchGateway() gateway { return locateGateway(in.LaunchGateway()) }

func (in inMemory) restartGateways() {
	for _, name := range in.ListGateways() {
		in.RestartGateway(name)
	}
}

func locateGateway(name string) gateway {
	requests, admin := apptest.LocateGateway(name)
	return gateway{requests: requests, admin: admin}
}

// serveHTTP runs a server on a host of the bubble until the test ends.
func serveHTTP(t *testing.T, host, address string, handler http.HandlerFunc) {
	listener, err := bubble.Hosts(t).Host(host).Listen(t.Context(), address)
	failOnError(t, err)
	server := &http.Server{Handler: handler}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
}

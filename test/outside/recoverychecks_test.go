//go:build slow

package outside

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"andon/internal/lib/postgres/pgtest"
)

// witnessModel has only a failover, so its test requests prove that Andon is sending some.
const witnessModel = "witness"

// stopsForHarm has the fields of a stop for each model. Models whose name starts with "also" have a failover too.
var stopsForHarm = map[string]object{
	"hard":          {"params": object{"level": "L3"}},
	"lookalike":     {"params": object{"level": "L2"}, "fallback": "spare", "reason": "provider outage"},
	"also-hard":     {"params": object{"level": "L3"}},
	"also-drained":  {"params": object{"level": "L2"}},
	"also-sessions": {"params": object{"level": "L1"}},
	"also-sampled":  {"params": object{"level": "L3"}, "share": 0.01},
	"also-for-acme": {"params": object{"level": "L3"}, "scope": object{"models": list{"also-for-acme"}, "orgs": list{"acme"}}},
}

// checkStory is an installation without callers, so whatever reaches its provider is a test request.
type checkStory struct {
	in       *installation
	received map[string]*atomic.Int64 // by model
}

// TestOutside_StoppedModelsGetNoTestRequest checks property 8.
func TestOutside_StoppedModelsGetNoTestRequest(t *testing.T) {
	if *plainPrices {
		t.Skip("older programs have no failover command")
	}
	buildProgram(t)
	s := &checkStory{received: map[string]*atomic.Int64{witnessModel: {}}}
	for model := range stopsForHarm {
		s.received[model] = new(atomic.Int64)
	}
	provider := httptest.NewServer(http.HandlerFunc(s.countRequest))
	defer provider.Close()
	own := &endpoint{name: "proxy", configure: func(_ *installation, _ *gateway, settings object) error {
		settings["upstreams"] = list{object{"name": "own", "wire": "openai", "base_url": provider.URL, "key": "a-provider-key"}}
		settings["recovery_checks"] = "100ms"
		return nil
	}}
	s.in = &installation{
		deployment: &deployment{own.name, []*endpoint{own}}, gatewayCount: 2, backgroundProbes: true,
		dir:      t.TempDir(),
		database: pgtest.URL(t),
		models:   []object{{"name": "spare", "upstream": "own"}},
	}
	for model := range s.received {
		s.in.models = append(s.in.models, object{"name": model, "upstream": "own", "fallback": "spare"})
	}
	defer s.in.close()
	if err := errors.Join(writePricesFile(s.in.dir, nil), s.in.start()); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name string
		play func() error
	}{
		{"the stops", s.stopModels},
		{"a crash of the leader", func() error { return s.in.changeLeader(os.Kill) }},
		{"a handover", func() error { return s.in.changeLeader(syscall.SIGTERM) }},
		{"a restart", s.restartControlPlanes},
	} {
		if err := step.play(); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if err := s.expectOnlyWitnessTested(); err != nil {
			t.Fatalf("FAILED: 8: after %s: %v", step.name, err)
		}
	}
}

func (s *checkStory) countRequest(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	for model, count := range s.received {
		if strings.Contains(string(body), `"`+model+`"`) {
			count.Add(1)
			w.Header().Set("Content-Type", "application/json")
			io.WriteString(w, encode(respondChat(reply{model: model, tokens: responseTokens})))
		}
	}
}

func (s *checkStory) applyStop(model string, fields object) error {
	stop := merge(object{"kind": "stop", "scope": object{"models": list{model}}, "reason": "test"}, fields)
	return s.in.operator.call("POST", "/corrections?wait=30s", stop, nil)
}

// stopModels applies the failovers, and then the stops while the test requests are under way.
func (s *checkStory) stopModels() error {
	var failedOver []string
	for model := range s.received {
		if model != witnessModel && !strings.HasPrefix(model, "also") {
			continue
		}
		failedOver = append(failedOver, model)
		if err := s.applyStop(model, object{"params": object{"level": "L2", "cause": "outage"}}); err != nil {
			return err
		}
	}
	for _, model := range failedOver {
		if err := s.awaitRequests(model, 1); err != nil {
			return err
		}
	}
	for model, fields := range stopsForHarm {
		if err := s.applyStop(model, fields); err != nil {
			return err
		}
	}
	err := s.awaitRequests(witnessModel, 5) // A request that was sent before its stop has now arrived.
	for _, model := range failedOver {
		s.received[model].Store(0)
	}
	return err
}

// restartControlPlanes kills both control planes, and starts one again.
func (s *checkStory) restartControlPlanes() error {
	leader := s.in.controls[0]
	s.in.controls[1].stop(os.Kill)
	leader.stop(os.Kill)
	s.in.controls = s.in.controls[:1]
	return s.in.startControlPlane(leader)
}

func (s *checkStory) awaitRequests(model string, more int64) error {
	want := s.received[model].Load() + more
	return await("test requests for "+model, func() error {
		if got := s.received[model].Load(); got < want {
			return fmt.Errorf("%d of %d have arrived", got, want)
		}
		return nil
	})
}

func (s *checkStory) expectOnlyWitnessTested() error {
	err := s.awaitRequests(witnessModel, 25)
	for model := range stopsForHarm {
		if count := s.received[model].Load(); count > 0 {
			err = errors.Join(err, fmt.Errorf("the stopped model %s got %d requests", model, count))
		}
	}
	return err
}

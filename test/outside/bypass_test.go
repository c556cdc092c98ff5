//go:build slow

package outside

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const watchedModel = "large1"

// modelServer serves one model, and counts its tokens as vLLM does.
type modelServer struct{ tokens atomic.Int64 }

func (s *modelServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/metrics" {
		fmt.Fprintf(w, "vllm:generation_tokens_total{model_name=%q} %d\n", watchedModel, s.tokens.Load())
		return
	}
	s.tokens.Add(responseTokens)
	w.Header().Set("Content-Type", "application/json")
	io.WriteString(w, encode(chatAPI.respond(reply{model: watchedModel, texts: []string{"Hello."}, tokens: responseTokens})))
}

// bypassStory is the history of property 6.
type bypassStory struct {
	in     *installation
	server *httptest.Server
	secret string // of an API key
	stopID string
}

// checkBypass checks property 6. It mostly waits, so it runs beside the rounds.
func checkBypass(t *testing.T) {
	server := httptest.NewServer(new(modelServer))
	defer server.Close()
	own := &endpoint{name: "proxy", configure: func(_ *installation, _ *gateway, settings object) error {
		settings["upstreams"] = list{object{"name": "own", "wire": "openai", "base_url": server.URL, "key": "a-provider-key"}}
		return nil
	}}
	in := &installation{
		deployment: &deployment{"a proxy with a usage source", []*endpoint{own}}, gatewayCount: 2, backgroundProbes: true,
		dir:          t.TempDir(),
		models:       []object{{"name": watchedModel, "upstream": "own"}},
		usageSources: list{object{"name": "own", "type": "metrics", "upstream": "own", "urls": list{server.URL + "/metrics"}, "interval": "1s", "delay": "1s"}},
	}
	defer in.close()
	err := errors.Join(writePricesFile(in.dir, nil), in.start())
	story := &bypassStory{in: in, server: server}
	for _, step := range []func() error{story.serveAndStop, story.bypass, story.restartControlPlane, story.closeCase} {
		if err == nil {
			err = step()
		}
	}
	if err != nil {
		t.Errorf("FAILED: 6: a stop with a usage source: %v", err)
	}
}

// send sends a request to a gateway or to the model server, and checks its status.
func (s *bypassStory) send(base string, want int) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	body := encode(object{"model": watchedModel, "messages": list{object{"role": "user", "content": "Hello."}}})
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, base+"/v1/chat/completions", strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+s.secret)
	request.Header.Set("Content-Type", "application/json")
	response, err := s.in.clients.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != want {
		return fmt.Errorf("%s answered with status %d, not %d", base, response.StatusCode, want)
	}
	return nil
}

func (s *bypassStory) serveAndStop() error {
	var key struct{ Secret string }
	if err := s.in.operator.call("POST", "/keys?wait=30s", object{"org": "acme"}, &key); err != nil {
		return err
	}
	s.secret = key.Secret
	for _, g := range s.in.gateways {
		if err := s.send("http://"+g.address, http.StatusOK); err != nil {
			return err
		}
	}
	var stop shownCorrection
	request := object{"kind": "stop", "params": object{"level": "L3"}, "scope": object{"models": list{watchedModel}}, "reason": "test"}
	if err := s.in.operator.call("POST", "/corrections?wait=30s", request, &stop); err != nil {
		return err
	}
	s.stopID = stop.ID
	return errors.Join(s.awaitResult("verified", "effective"), s.expectSignals(0))
}

func (s *bypassStory) bypass() error {
	if err := s.send(s.server.URL, http.StatusOK); err != nil {
		return err
	}
	return errors.Join(s.awaitResult("failed", "bypassed"), s.expectSignals(1))
}

func (s *bypassStory) restartControlPlane() error {
	leader := s.in.controls[0]
	leader.stop(os.Kill)
	if err := s.in.startControlPlane(leader); err != nil {
		return err
	}
	return errors.Join(s.expectResult("failed", "bypassed"), s.in.awaitSynced())
}

func (s *bypassStory) closeCase() error {
	cases, err := s.listSignalCases()
	if err != nil || len(cases) == 0 {
		return errors.Join(err, errors.New("the bypass has no case"))
	}
	if err := s.in.operator.call("POST", "/cases/"+cases[0]+"/close", object{"reason": "true_positive"}, nil); err != nil {
		return err
	}
	return errors.Join(s.awaitResult("verified", "effective"), s.expectSignals(1))
}

func (s *bypassStory) awaitResult(verdict, row string) error {
	return await("the stop to be "+verdict, func() error { return s.expectResult(verdict, row) })
}

// expectResult checks the stop's verdict, and the state of the source's row.
func (s *bypassStory) expectResult(verdict, row string) error {
	type point struct {
		Name, State, Why string
		Until            time.Time
	}
	var shown struct {
		Assessment struct{ Verdict string }
		Verified   struct{ Points []point }
	}
	if err := s.in.operator.call("GET", "/corrections/"+s.stopID, nil, &shown); err != nil {
		return err
	}
	hasRow := slices.ContainsFunc(shown.Verified.Points, func(p point) bool { return p.Name == "source:own" && p.State == row && !p.Until.IsZero() })
	if shown.Assessment.Verdict != verdict || !hasRow {
		return fmt.Errorf("want the verdict %s and a source that is %s, but the stop is shown as %+v", verdict, row, shown)
	}
	return nil
}

// listSignalCases returns the case of each signal about a bypass.
func (s *bypassStory) listSignalCases() (cases []string, err error) {
	var listed struct{ Signals []struct{ Case string } }
	err = s.in.operator.call("GET", "/signals?type=traffic.bypassed", nil, &listed)
	for _, signal := range listed.Signals {
		cases = append(cases, signal.Case)
	}
	return cases, err
}

func (s *bypassStory) expectSignals(want int) error {
	cases, err := s.listSignalCases()
	if err == nil && len(cases) != want {
		return fmt.Errorf("there are %d signals about a bypass, not %d", len(cases), want)
	}
	return err
}

package outside

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/preparation/drill/conformance"
	"andon/internal/lib/testx/bubble"
)

const (
	testKey     = "sk-test-key"
	testStop    = "dr-1-stop"
	typedError  = `{"error":{"message":"The model is stopped.","correction_id":"` + testStop + `"}}`
	textError   = `{"error":{"message":"Blocked by ` + testStop + ` for key ` + testKey + `.\n\u001b[31m"}}`
	otherOutput = `{"choices":[{"message":{"content":"from another provider"}}]}`
)

// flaws are the ways in which a mock gateway differs from one that reaches level 3.
type flaws struct {
	retriesElsewhere, balances, fallsBack, caches, crashes, staysStopped   bool
	keepsStreams, keepsSilentStreams, keepsUpstream, buffers, dropsStreams bool
	dropsErrorObject, rejectsKey                                           bool
}

// mockGateway stands for Andon together with the gateway in front of it.
type mockGateway struct {
	flaws
	provider string
	stopped  chan struct{}
	lifted   atomic.Bool
	refusals atomic.Int64
	cache    sync.Map
	lifetime context.Context
}

func (g *mockGateway) isStopped() bool {
	select {
	case <-g.stopped:
		return !g.lifted.Load() || g.staysStopped
	default:
		return false
	}
}

func (g *mockGateway) errorBody() string {
	if g.dropsErrorObject {
		return textError
	}
	return typedError
}

func (g *mockGateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	if g.rejectsKey || r.Header.Get("Authorization") != "Bearer "+testKey {
		http.Error(w, textError, http.StatusUnauthorized)
		return
	}
	if cached, ok := g.cache.Load(string(body)); ok && g.caches {
		w.Write(cached.([]byte))
		return
	}
	if g.isStopped() && !g.retriesElsewhere && !(g.balances && g.refusals.Add(1)%4 == 0) {
		switch {
		case g.crashes:
			panic(http.ErrAbortHandler)
		case g.fallsBack:
			io.WriteString(w, otherOutput)
		default:
			http.Error(w, g.errorBody(), http.StatusServiceUnavailable)
		}
		return
	}
	upstream, closeUpstream := context.WithCancel(g.lifetime)
	if g.keepsUpstream {
		context.AfterFunc(g.lifetime, closeUpstream)
	} else {
		defer closeUpstream()
	}
	req, _ := http.NewRequestWithContext(upstream, http.MethodPost, g.provider+r.URL.Path, bytes.NewReader(body))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	w.Header().Set("Content-Type", resp.Header.Get("Content-Type"))
	if bytes.Contains(body, []byte(`"stream":true`)) {
		g.relayStream(upstream, w, r, resp.Body)
		return
	}
	defer resp.Body.Close()
	output, _ := io.ReadAll(resp.Body)
	g.cache.Store(string(body), output)
	w.Write(output)
}

func (g *mockGateway) relayStream(upstream context.Context, w http.ResponseWriter, r *http.Request, from io.Reader) {
	events := make(chan string)
	go func() {
		defer close(events)
		for lines := bufio.NewScanner(from); lines.Scan(); {
			select {
			case events <- lines.Text():
			case <-upstream.Done():
			}
		}
	}()
	stopped, wasStopped := g.stopped, g.isStopped() || g.lifted.Load()
	if wasStopped || g.keepsStreams || g.keepsSilentStreams {
		stopped = nil
	}
	for running := true; running; {
		select {
		case line, ok := <-events:
			if !ok || g.dropsStreams {
				return
			}
			if running = wasStopped || g.keepsStreams || !g.isStopped(); running && !g.buffers {
				fmt.Fprintln(w, line)
				w.(http.Flusher).Flush()
			}
		case <-stopped:
			running = false
		case <-r.Context().Done():
			return
		}
	}
	fmt.Fprintf(w, "\ndata: %s\n\n", g.errorBody())
}

// newCheck starts a mock gateway, and returns a check of it with generous time limits.
func newCheck(t *testing.T, f flaws) (Check, *mockGateway) {
	t.Helper()
	provider, err := Listen(t.Context(), bubble.Network(t), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(provider.Close)
	g := &mockGateway{flaws: f, provider: "http://" + provider.listener.Addr().String(), stopped: make(chan struct{}), lifetime: t.Context()}
	server := httptest.NewServer(g)
	t.Cleanup(server.Close)
	return Check{URL: server.URL + "/v1/", APIKey: testKey, Provider: provider, Within: 30 * time.Second, Patience: 30 * time.Second,
		Stop: func(context.Context) (string, error) { close(g.stopped); return testStop, nil },
		Lift: func(context.Context) error { g.lifted.Store(true); return nil },
	}, g
}

func TestRun_FindsTheLevelOfEachGateway(t *testing.T) {
	t.Parallel()
	const short = 2 * time.Second // for the cases that have to wait until a time limit has passed
	var cases sync.WaitGroup      // They mostly wait, so they run at once regardless of the number of CPUs.
	defer cases.Wait()
	for name, tc := range map[string]struct {
		flaws            flaws
		level            int
		failed           string
		within, patience time.Duration
	}{
		"flawless":                {level: 3},
		"buffers streams":         {flaws: flaws{buffers: true}, level: 3, patience: 2 * short},
		"drops the error object":  {flaws: flaws{dropsErrorObject: true}, level: 2, failed: "typed_refusal typed_stream_end"},
		"keeps streams":           {flaws: flaws{keepsStreams: true}, level: 1, failed: "ends_streams ends_silent_streams typed_stream_end", within: short},
		"keeps silent streams":    {flaws: flaws{keepsSilentStreams: true}, level: 1, failed: "ends_silent_streams typed_stream_end", within: short},
		"keeps the upstream":      {flaws: flaws{keepsUpstream: true}, level: 1, failed: "ends_streams ends_silent_streams", within: short},
		"drops streams by itself": {flaws: flaws{dropsStreams: true}, level: 1, failed: "ends_streams ends_silent_streams typed_stream_end"},
		"retries elsewhere":       {flaws: flaws{retriesElsewhere: true}, failed: "refuses_requests refuses_cached typed_refusal"},
		"balances":                {flaws: flaws{balances: true, caches: true}, failed: "refuses_requests refuses_cached typed_refusal"},
		"falls back":              {flaws: flaws{fallsBack: true}, failed: "refuses_requests refuses_cached typed_refusal"},
		"crashes":                 {flaws: flaws{crashes: true}, failed: "refuses_requests refuses_cached typed_refusal"},
		"caches":                  {flaws: flaws{caches: true}, failed: "refuses_cached"},
		"stays stopped":           {flaws: flaws{staysStopped: true}, failed: "restores_access", within: short},
	} {
		cases.Go(func() {
			t.Run(name, func(t *testing.T) {
				check, _ := newCheck(t, tc.flaws)
				check.Within, check.Patience = cmp.Or(tc.within, check.Within), cmp.Or(tc.patience, check.Patience)
				tests, err := check.Run(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				var failed []string
				for _, x := range tests {
					if !x.Passed {
						failed = append(failed, x.Name)
					}
					if x.Detail == "" || strings.Contains(x.Detail, testKey) || api.CheckLine("detail", x.Detail, 1000) != nil {
						t.Errorf("%s has the detail %q", x.Name, x.Detail)
					}
				}
				if level := conformance.ComputeLevel(tests); level == nil || *level != tc.level || strings.Join(failed, " ") != tc.failed {
					t.Errorf("want level %d and the failures %q, got %+v", tc.level, tc.failed, tests)
				}
			})
		})
	}
}

func TestRun_StopsNothingIfTheProviderIsNotReached(t *testing.T) {
	t.Parallel()
	check, g := newCheck(t, flaws{rejectsKey: true})
	tests, err := check.Run(t.Context())
	if err != nil || len(tests) != 1 || conformance.ComputeLevel(tests) != nil || !strings.Contains(tests[0].Detail, "401") || g.isStopped() || g.lifted.Load() {
		t.Errorf("%+v, %v", tests, err)
	}
}

func TestRun_HasNoTestsAfterAnInterrupt(t *testing.T) {
	t.Parallel()
	for _, afterLift := range []bool{false, true} {
		check, _ := newCheck(t, flaws{})
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		if afterLift {
			check.Lift = func(context.Context) error { interrupt(); return nil }
		} else {
			check.Stop = func(context.Context) (string, error) { interrupt(); return testStop, nil }
		}
		if tests, err := check.Run(ctx); tests != nil || !errors.Is(err, context.Canceled) {
			t.Errorf("%+v, %v", tests, err)
		}
	}
}

package gateway

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/gateway/job"
	"andon/internal/gateway/jobwatch"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// keyRig is a gateway with a key_file, in front of a provider that accepts one key.
type keyRig struct {
	t        *testing.T
	plane    *plane
	gateway  *Gateway
	provider *provider
	path     string
	accepted atomic.Value
	rejected atomic.Int64
}

func newKeyRig(t *testing.T, change func(*Config)) *keyRig {
	r := &keyRig{t: t, plane: newPlane(t), path: filepath.Join(t.TempDir(), "key")}
	r.accepted.Store("key-1")
	r.writeFile("key-1")
	r.provider = newProvider(t, func(w http.ResponseWriter, req *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		h := req.Header
		if strings.TrimPrefix(h.Get("Authorization"), "Bearer ")+h.Get("X-Api-Key")+h.Get("X-Goog-Api-Key") != r.accepted.Load() {
			r.rejected.Add(1)
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, "{}")
	})
	r.gateway = r.plane.start(startSim(t), func(c *Config) {
		toSimulator := c.Upstreams[0]
		toSimulator.Name = "spare"
		r.configure(c)
		c.Upstreams = append(c.Upstreams, toSimulator)
		c.Models[1].Upstream = "spare"
		change(c)
	})
	return r
}

func (r *keyRig) configure(c *Config) {
	c.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: r.provider.URL, KeyFile: r.path}}
	c.Keys = map[string]string{"sim": must(settings.ReadKeyFile(r.path))}
}

func (r *keyRig) writeFile(content string) {
	if err := os.WriteFile(r.path, []byte(content), 0o644); err != nil {
		r.t.Fatal(err)
	}
}

func (r *keyRig) awaitRotation() { time.Sleep(2*keyFileInterval + time.Second) }

// expectServed fails unless the provider accepts the requests of every API, and those about background jobs.
func (r *keyRig) expectServed() {
	r.t.Helper()
	for _, w := range spoken {
		if a := send(r.t, r.gateway, w.plainPath, said(w.plain, "x")); a.status != http.StatusOK {
			r.t.Errorf("%s: %d %s", w.name, a.status, a.body)
		}
	}
	batch := new(job.Job)
	batch.Upstream = "sim"
	batch.Wire = "openai"
	status, _, err := jobwatch.Ask(r.t.Context(), r.gateway.catalog(), batch, http.MethodPost, "/v1/batches/b1/cancel", nil)
	if status != http.StatusOK {
		r.t.Errorf("the cancellation of a job: %d, %v", status, err)
	}
}

func (r *keyRig) expectNotice(want string) {
	r.t.Helper()
	if got := r.gateway.notice(); !strings.Contains(got, want) || want == "" && got != "" || strings.Contains(got, "key-") {
		r.t.Errorf("got the notice %q, want %q and no key", got, want)
	}
}

func TestKeyFile_Rotation(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newKeyRig(t, func(*Config) {})
		r.expectServed()

		r.accepted.Store("key-2")
		send(t, r.gateway, "/v1/chat/completions", chat("sim-large", "x"))
		r.expectNotice("rejects this gateway's API key from " + r.path)
		r.writeFile("Bearer key-2\r\n")
		r.awaitRotation()
		r.expectNotice("")
		r.expectServed()
		first := r.gateway.catalog().Endpoints["sim"]
		if got := first.RedactKey("key-1 key-2"); got != "[redacted] [redacted]" {
			t.Errorf("a key is not redacted: %s", got)
		}

		for content, cause := range map[string]string{"": "is empty", "key-3\nkey-4": "more than one line"} {
			r.writeFile(content)
			r.awaitRotation()
			r.expectNotice(cause)
			r.expectServed()
		}

		r.accepted.Store("key-3")
		r.writeFile("key-3")
		if err := r.gateway.Reload(t.Context(), r.plane.reconfigured(r.configure, "")); err != nil {
			t.Fatal(err)
		}
		r.expectNotice("")
		r.expectServed()

		r.accepted.Store("key-4")
		r.writeFile("key-4")
		r.awaitRotation()
		r.expectServed()
		if got := first.Key(); got != "key-4" {
			t.Errorf("a request from before the reload would send %s", got)
		}
	})
}

func (r *keyRig) expectRejections(when string, want int64) {
	r.t.Helper()
	if got := r.rejected.Swap(0); got != want {
		r.t.Errorf("%s, the provider rejected %d requests, want %d", when, got, want)
	}
}

func TestKeyFile_RejectedKeyFallsBackToTheAcceptedOne(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newKeyRig(t, func(*Config) {})
		r.expectServed()
		for i := range 5 { // more keys than an upstream remembers
			r.writeFile(fmt.Sprint("<no value>", i))
			r.awaitRotation()
			r.expectServed()
			r.expectRejections("after a rotation", 1)
		}
		r.expectNotice("falls back to its previous API key")
		if got := r.gateway.catalog().Endpoints["sim"].RedactKey("key-1"); got != "[redacted]" {
			t.Errorf("the key in use is not redacted: %s", got)
		}

		time.Sleep(59 * time.Second)
		r.expectServed()
		r.expectRejections("within a minute", 0)
		time.Sleep(time.Second)
		r.expectServed()
		r.expectRejections("after a minute", 1)

		time.Sleep(time.Minute)
		batch := &job.Job{}
		batch.Upstream = "sim"
		batch.Wire = "openai"
		if status, _, err := jobwatch.Ask(t.Context(), r.gateway.catalog(), batch, http.MethodPost, "/v1/batches/b1/cancel", nil); status != http.StatusOK {
			t.Errorf("a cancellation that tries the rejected key: %d, %v", status, err)
		}
		r.expectRejections("during the cancellation", 1)

		r.writeFile("key-1")
		r.awaitRotation()
		r.expectNotice("")
		r.expectServed()
		r.expectRejections("after the repair", 0)
	})
}

func TestKeyFile_NewKeyIsTriedAtOnceIfTheOldOneIsRejected(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newKeyRig(t, func(*Config) {})
		expectBadGateway := func() {
			t.Helper()
			if a := send(t, r.gateway, "/v1/chat/completions", chat("sim-large", "x")); a.status != http.StatusBadGateway {
				t.Errorf("without a valid key: %d %s", a.status, a.body)
			}
		}
		r.writeFile("key-2")
		r.awaitRotation()
		r.expectServed()
		r.expectRejections("before the provider knows the new key", 1)

		r.accepted.Store("neither")
		expectBadGateway()
		r.expectRejections("while both keys fail", 2)
		r.accepted.Store("key-1")
		r.expectServed()
		r.expectRejections("when the old key works again", 0)

		r.accepted.Store("key-2")
		r.expectServed()
		r.expectRejections("after the old key was revoked", 1)
		r.expectNotice("")

		r.accepted.Store("key-1")
		expectBadGateway()
		r.expectRejections("after the new key has worked", 1)
	})
}

func TestKeyFile_OneReadingChangesNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newKeyRig(t, func(*Config) {})
		r.writeFile("ke")
		r.gateway.catalog().PollKeyFiles(r.gateway.log)
		r.writeFile("key-1")
		r.expectServed()
	})
}

func TestKeyFile_RotationEndsAFailover(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newKeyRig(t, func(c *Config) { c.Models[0].OnFailing = settings.UseFallback })
		reachesProvider := func() bool {
			r.provider.forget()
			send(t, r.gateway, "/v1/chat/completions", chat("sim-large", "x"))
			got, _ := r.provider.last()
			return got != nil
		}
		r.expectServed()
		r.accepted.Store("key-2")
		for i := 0; reachesProvider(); i++ {
			if i == 100 {
				t.Fatal("the model has not failed over")
			}
		}
		r.writeFile("key-2")
		r.gateway.catalog().ReloadKeyFiles(r.gateway.log) // No time passes, so no trial is due.
		if !reachesProvider() {
			t.Error("the fallback still serves the model's requests")
		}
	})
}

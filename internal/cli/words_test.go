package cli

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	apiclient "andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
)

// one returns a fake with one correction that gw-1 enforces.
func one(t *testing.T, state, rest string) *fake {
	return newFake(t).
		on("POST /corrections", 201, `{"id":"c-1","revision":7,"state":"`+state+`"}`).
		on("GET /corrections/c-1", 200, `{"id":"c-1","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r","state":"`+state+`","revision":7,`+rest+`
			"effect":{"desired":1,"enforcing":1,"points":[{"name":"gw-1","state":"synced","revision":7}]},"time_to_effect_ms":3.2}`)
}

func TestWhatDoesNotActYetOrAtAllDoesNotReadAsIfItDid(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := one(t, "active", `"mode":"shadow",`)
		r := f.run(t, "stop", "sim-large", "--shadow", "--reason", "r")
		r.wantGolden(t, 0)
		if strings.Contains(r.out, "Enforced on") {
			t.Error("a shadow is said to be in effect")
		}
		f = one(t, "scheduled", `"starts_at":"2026-11-20T12:10:00Z",`)
		r = f.run(t, "stop", "sim-large", "--start", "10m", "--reason", "r")
		r.wantGolden(t, 0)
		if strings.Contains(r.out, "Enforced on") {
			t.Error("what is scheduled is said to be in effect")
		}
	})
}

func TestAStopSaysWhatCallersGetInstead(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		models := `{"models":[{"name":"sim-large","fallback":"sim-small"},{"name":"sim-small"}]}`
		const instead = "Callers of sim-large get sim-small instead...--fallback none"
		one(t, "active", "").on("GET /models", 200, models).run(t, "stop", "sim-large", "--reason", "r").want(t, 0, instead)
		for _, args := range [][]string{{"sim-large", "--fallback", "none"}, {"sim-large", "sim-small"}, {"--all"}} {
			r := one(t, "active", "").on("GET /models", 200, models).run(t, append([]string{"stop", "--reason", "r"}, args...)...)
			if r.want(t, 0); strings.Contains(r.out, "instead") {
				t.Errorf("%v: %s", args, r.out)
			}
		}
	})
}

func TestACommandSaysWhichModelsItTookTheNamesFor(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		answer := `"named":[{"name":"best","model":"big"},{"name":"big-1","model":"big","version":"big-1"},{"name":"ft:big:acme::x","model":"big","version":"ft:big:acme::x"}],
		"instead":[{"model":"big","by":"mid"},{"model":"odd"}]`
		f := newFake(t).on("POST /corrections", 201, `{"id":"c-1","revision":7,"state":"active",`+answer+`}`).
			on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:00.0032Z")).
			on("POST /corrections/preview", 200, `{"substituted":12,`+answer+`}`)
		want := []string{"best is another name for model big.", "big-1 is a version of big.", "ft:big:acme::x is a fine-tune of big."}
		f.run(t, "stop", "best", "--reason", "r").want(t, 0, append(want, "Callers of big get mid instead...--fallback none")...)
		f.run(t, "stop", "best", "--preview").want(t, 0, append(want, "12 served by a fallback", "callers of big get mid instead")...)
		for answer, want := range map[string]string{
			`{"model":"big","versions":["big-2"],"by":"mid"}`:       "callers of version big-2 of big get mid instead",
			`{"model":"big-med","by":"mid","fallback_of":"big"}`:    "callers of big-med get mid (the fallback of big) instead",
			`{"model":"big","by":"mid","apis":["openai","gemini"]}`: "callers of big get mid on the openai and gemini API instead",
		} {
			newFake(t).on("POST /corrections/preview", 200, `{"instead":[`+answer+`]}`).run(t, "stop", "best", "--preview").want(t, 0, want)
		}
		r := f.run(t, "stop", "best", "--reason", "r", "-o", "json")
		r.want(t, 0, `"named"`, `"instead"`)
	})
}

func TestALiftSaysWhatElseHolds(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := one(t, "lifted", "").
			on("POST /corrections/c-1/lift", 200, `{"id":"c-1","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"state":"lifted"}`).
			on("GET /corrections", 200, `{"corrections":[
			{"id":"c-2","state":"active","kind":"stop","params":{"level":"L2"},"scope":{"models":["sim-large"]}},
			{"id":"c-3","state":"active","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-small"]}},
			{"id":"c-4","state":"lifted","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]}},
			{"id":"c-5","state":"active","mode":"shadow","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]}},
			{"id":"c-7","state":"active","kind":"access","params":{"mode":"block"},"scope":{"users":["u-1"]}},
			{"id":"c-8","state":"scheduled","starts_at":"2099-01-01T00:00:00Z","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]}},
			{"id":"c-9","state":"active","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"returned":[{"stage":"s","scope":{"all":true}}]},
			{"id":"c-6","state":"active","kind":"rate","params":{"metric":"requests","limit":5,"window":"1m","per":"key"},"scope":{"all":true}}]}`)
		r := f.run(t, "lift", "c-1", "--reason", "patched")
		r.wantGolden(t, 0)
		for _, id := range []string{"c-3", "c-4", "c-5", "c-7"} {
			if strings.Contains(r.out, id) {
				t.Errorf("%s is said to hold", id)
			}
		}
	})
}

func TestTheFieldIsTheSubject(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections", 422, `{"code":"invalid_field","status":422,"detail":"is in the past; give a later time","field":"expires_at"}`)
		f.run(t, "stop", "x", "--reason", "r").wantGolden(t, 2)
	})
}

func TestTheControlPlaneIsAway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		away := func(args ...string) result {
			return runWith(t, term.Env{Args: append(args, "--server", "http://127.0.0.1:1", "--token", token)})
		}
		away("stop", "x", "--reason", "r").wantGolden(t, 1, "andon emergency --help")
		away("status", "-o", "json").want(t, 1, `"code":"unreached"`, "andon emergency --help")

		// The connection breaks during the request: it may have been applied.
		s := bubble.NewServer(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
		defer s.Close()
		runWith(t, term.Env{Args: []string{"stop", "x", "--reason", "r", "--server", s.URL, "--token", token}}).
			wantGolden(t, 1)
	})
}

func TestTheAddressOfAGateway(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		newFake(t).on("GET /overview", 404, `{"title":"Not found","status":404,"detail":"nothing here"}`).run(t, "status").wantGolden(t, 1)
	})
}

func TestEmergencyOrdersThatNobodyCanLiftAreShown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /corrections", 200, `{"corrections":[]}`).
			on("GET /points", 200, `{"revision":7,"points":[{"name":"gw-1","state":"synced","revision":7,"emergencies":["e-1"]},{"name":"gw-2","state":"synced","revision":7,"emergencies":["e-1"]}]}`)
		for _, verb := range []string{"status", "gateways"} {
			f.run(t, verb).wantGolden(t, 0)
		}
	})
}

func TestEmergencyOrdersAreNotCalledEnforcedWhereTheyAreObserved(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const points = `{"revision":7,"points":[{"name":"gw-1","state":"synced","revision":7,"emergencies":["e-1"],"mode":"observe"},` +
			`{"name":"gw-2","state":"synced","revision":7,"emergencies":["e-1"],"endpoints":[{"type":"ext_proc","capabilities":[]}]},` +
			`{"name":"gw-3","state":"synced","revision":7,"emergencies":["e-1"],"mode":"enforce"}]}`
		f := newFake(t).on("GET /corrections", 200, `{"corrections":[]}`).on("GET /points", 200, points)
		for _, verb := range []string{"status", "gateways"} {
			out := f.run(t, verb).out
			if !strings.Contains(out, "e-1 is only observed by gw-1, gw-2,") || !strings.Contains(out, "e-1 is enforced by gw-3,") {
				t.Errorf("andon %s printed:\n%s", verb, out)
			}
		}
	})
}

// While the control plane is only slow, the message neither says that it is down nor guesses a cause.
func TestALateAnswerSaysWhetherTheControlPlaneIsUp(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, there := range []bool{true, false} {
			s := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/healthz" && there {
					return
				}
				select {
				case <-time.After(apiclient.LateAfter + 1500*time.Millisecond):
				case <-r.Context().Done():
				}
				io.WriteString(w, `{"revision":1,"points":[]}`)
			}))
			var said lockedText
			Main(t.Context(), term.Env{Network: bubble.Network(t), Args: []string{"gateways", "--server", s.URL, "--token", token}, Stdin: strings.NewReader(""), Stdout: io.Discard, Stderr: &said, Now: time.Now,
				Lookup: func(string) (string, bool) { return "", false }})
			s.Close()
			if text := said.String(); strings.Contains(text, "andon emergency") == there || strings.Contains(text, "is running") != there || strings.Contains(text, "gateway") {
				t.Errorf("there %v: %q", there, text)
			}
		}
	})
}

type lockedText struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *lockedText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

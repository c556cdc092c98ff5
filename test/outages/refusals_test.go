package outages

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/sim/sink"
)

// guard is a classifier that flags the texts with a word.
type guard struct {
	isDown, flagsAll atomic.Bool
	calls            atomic.Int64
}

const flaggedWord = "zebra"

func (g *guard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	g.calls.Add(1)
	verdict := "safe"
	if g.flagsAll.Load() || bytes.Contains(body, []byte(flaggedWord)) {
		verdict = "unsafe\nS1"
	}
	if g.isDown.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintf(w, `{"choices":[{"message":{"content":%q},"finish_reason":"stop"}]}`, verdict)
}

const guardedConfig = upstreams + `    - {name: large, upstream: east, aliases: [big], fallback: small, on_failing: fallback}
    - {name: small, upstream: west}
    - {name: priced, upstream: west, price: {input_per_m: 10000, output_per_m: 10000}}
  detectors: [{name: guard, type: chat, format: llama-guard, model: g, url: "http://guard"}]
`

const guardAll = "filter --all --detector guard --direction input --reason abuse"

// playGuarded runs a test on an installation with a classifier. settings are further lines below gateway.
func playGuarded(t *testing.T, settings string, test func(t *testing.T, w *world, g *guard)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		listener, err := bubble.Hosts(t).Host("guard").Listen(t.Context(), ":80")
		if err != nil {
			t.Fatal(err)
		}
		g := new(guard)
		server := &http.Server{Handler: g}
		go server.Serve(listener)
		t.Cleanup(func() { server.Close() })
		in := apptest.Start(t, apptest.Options{Gateways: 2, Providers: []string{"east", "west", "other"}, Config: guardedConfig + settings})
		w := &world{Installation: in, t: t}
		for _, org := range []string{"acme", "globex", "initech"} {
			w.keys = append(w.keys, in.CreateKey(org))
		}
		test(t, w, g)
	})
}

func say(text string, members ...string) request {
	return request{path: chatPath, body: `{"model":"large","messages":[{"role":"user","content":"` + text + `"}]` + strings.Join(members, "") + `}`}
}

// sendAsUsers sends requests with one key, whose users take turns.
func (w *world) sendAsUsers(status, count, users int, text string) {
	w.t.Helper()
	for i := range count {
		if got := w.sendOne(w.keys[0], say(text, fmt.Sprintf(`,"user":"u%d"`, i%users))); got != status {
			w.t.Fatalf("the status is %d, want %d", got, status)
		}
		time.Sleep(200 * time.Millisecond)
	}
	time.Sleep(25 * time.Second)
}

// expectRefusingCase checks the only case, and returns it.
func (w *world) expectRefusingCase(title string, fix words.Verb) api.TriageCase {
	w.t.Helper()
	cases := fetch(w, ops.Call(ops.ListCases)).Cases
	if len(cases) != 1 || cases[0].Title != title || !cases[0].Step.Action.Is(fix) || cases[0].Outage != nil {
		w.t.Fatalf("want one case %q:\n%s", title, w.run("status"))
	}
	return cases[0]
}

func (w *world) expectRefusingDoubt(want bool) {
	w.t.Helper()
	if a := fetch(w, ops.Call(ops.GetCorrection, "c-1")).Assessment; a.HasDoubt(api.DoubtRefusingTraffic) != want {
		w.t.Fatalf("the assessment is %+v, want the doubt: %t", a, want)
	}
}

func (w *world) expectOutput(command, text string) {
	w.t.Helper()
	if output := w.run(command); !strings.Contains(strings.Join(strings.Fields(output), " "), text) {
		w.t.Fatalf("andon %s lacks %q:\n%s", command, text, output)
	}
}

func (w *world) expectMessagesWith(receiver *sink.Sink, text string, want int) {
	w.t.Helper()
	all := slicesx.Map(receiver.Taken(), func(r sink.Request) string { return string(r.Payload) })
	got := 0
	for _, payload := range all {
		if strings.Contains(payload, text) {
			got++
		}
	}
	if got != want {
		w.t.Fatalf("%d messages have %q, want %d:\n%s", got, text, want, strings.Join(all, "\n"))
	}
}

func TestRefusals_AFailedClassifierPagesUntilItWorksAgain(t *testing.T) {
	playGuarded(t, "", func(t *testing.T, w *world, g *guard) {
		w.run(guardAll)
		w.expect(200, 30, chat("large"))
		g.isDown.Store(true)
		w.expect(403, 19, chat("large"))
		w.expectNoCase()
		w.expect(403, 11, chat("large"))
		w.expectRefusingCase("Andon is refusing requests for large, because a filter's classifier is failing", words.Lift)
		w.expectPagerEvents("trigger case:t-1")
		w.expectMessagesWith(w.Chat, "classifier is failing", 1)
		w.expectRefusingDoubt(true)
		w.expectOutput("status", "30 errors")

		w.RestartControl()
		time.Sleep(5 * time.Minute)
		w.expectRefusingDoubt(true)
		w.expect(403, 4, chat("large"))
		w.expectPagerEvents("trigger case:t-1")

		g.isDown.Store(false)
		w.expect(200, 80, chat("large"))
		w.expectOutput("cases show t-1", "Closed")
		w.expectRefusingDoubt(false)
		w.expectPagerEvents("trigger case:t-1", "resolve case:t-1")
		w.expectMessagesWith(w.Chat, "no longer refuses", 1)
		if served := len(w.Providers["west"].Requests()); served > 0 {
			t.Errorf("the fallback got %d requests", served)
		}

		g.isDown.Store(true)
		w.expect(403, 30, chat("large"))
		relapse := w.expectRefusingCase("Andon is refusing requests for large, because a filter's classifier is failing", words.Lift)
		w.run("lift c-1 --reason broken")
		w.expect(200, 2, chat("large"))
		w.expectOutput("cases show t-1", "Closed")
		if relapse.ID != "t-1" || len(w.Pager.Taken()) != 4 {
			t.Errorf("the relapse has case %s, and PagerDuty has %d events", relapse.ID, len(w.Pager.Taken()))
		}
	})
}

func TestRefusals_AnotherModelShowsThatASharedClassifierWorksAgain(t *testing.T) {
	for scope, isOver := range map[string]bool{"--all": true, "large": false} {
		t.Run(scope, func(t *testing.T) {
			playGuarded(t, "", func(t *testing.T, w *world, g *guard) {
				w.run(strings.Replace(guardAll, "--all", scope, 1))
				w.expect(200, 6, chat("large"))
				g.isDown.Store(true)
				w.expect(403, 30, chat("large"))
				w.expectRefusingDoubt(true)
				g.isDown.Store(false)
				w.expect(200, 120, chat("small"))
				w.expectRefusingDoubt(!isOver)
			})
		})
	}
}

func TestRefusals_OnlyAFailedClassifierMakesSDKsRetry(t *testing.T) {
	playGuarded(t, "", func(t *testing.T, w *world, g *guard) {
		w.run(guardAll)
		for _, isDown := range []bool{false, true} {
			g.isDown.Store(isDown)
			response, err := w.SendRequest(t.Context(), w.keys[0], chatPath, say(flaggedWord).body)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			h := response.Header
			if response.StatusCode != 403 || !bytes.Contains(body, []byte("andon_correction")) || bytes.Contains(body, []byte("not judged")) != isDown ||
				h.Get("X-Should-Retry") != fmt.Sprint(isDown) || (h.Get("Retry-After") != "") != isDown {
				t.Errorf("down=%t: %d %v %s", isDown, response.StatusCode, h, body)
			}
		}
	})
}

func TestRefusals_AMistypedModelPages(t *testing.T) {
	for _, name := range []string{"large", "big"} {
		t.Run(name, func(t *testing.T) {
			playGuarded(t, "", func(t *testing.T, w *world, _ *guard) {
				w.expect(200, 10, chat(name))
				w.expect(404, 40, chat("never-served"))
				w.expectNoCase()
				w.RollOut(strings.Replace(guardedConfig, "name: large, upstream: east, aliases: [big]", "name: lagre, upstream: east", 1))
				w.expect(404, 30, chat(name))
				w.expectRefusingCase("Andon is refusing requests for "+name+", because the model is no longer configured", words.ListModels)
				w.RollOut(guardedConfig)
				w.expect(200, 80, chat(name))
				w.expectPagerEvents("trigger case:t-1", "resolve case:t-1")
			})
		})
	}
}

func TestRefusals_AnOverloadedGatewayPages(t *testing.T) {
	playGuarded(t, "  max_buffered: 24MiB\n  max_body: 4MiB\n", func(t *testing.T, w *world, _ *guard) {
		w.RemoveGateway(w.ListGateways()[1])
		w.Providers["west"].Hang("small")
		large := chat("small", `,"metadata":{"a":"`+strings.Repeat("a", 2<<20)+`"}`)
		large.patience = 28 * time.Second
		if got := w.begin(56, large)(); got[503] < 30 {
			t.Fatalf("the statuses are %v", got)
		}
		if !hasGot(w.Pager, "because a gateway is overloaded") {
			t.Fatal(w.run("status"))
		}
	})
}

func TestRefusals_AMissingPricePages(t *testing.T) {
	playGuarded(t, "", func(t *testing.T, w *world, _ *guard) {
		w.run("limit --all --spend 500/1d --per key --reason budget --yes")
		w.begin(30, chat("small"))()
		awaitReports()
		w.expectRefusingCase("Andon is refusing requests for small, because a spend limit lacks a price", words.Lift)
		w.expectRefusingDoubt(true)
		w.expectMessagesWith(w.Chat, "used up", 0)
	})
}

func TestRefusals_IntendedOnesAndOneKeysOpenNoCase(t *testing.T) {
	playGuarded(t, "", func(t *testing.T, w *world, g *guard) {
		w.run("filter org=acme --detector guard --direction input --reason abuse")
		w.run("stop priced --reason test")
		w.run("filter small --direction output --regexp [a-z] --reason test")
		w.expect(503, 30, chat("priced"))
		w.expect(400, 30, request{path: chatPath, body: `{"model":"large",`})
		w.expect(401, 30, request{path: chatPath, body: chat("large").body, onlyKey: "wrong"})
		w.expect(403, 30, chat("small"))
		w.begin(30, chat("small", `,"stream":true`))()
		awaitReports()
		w.expectOutput("status", "0 errors")

		g.isDown.Store(true)
		for range 15 {
			w.begin(4, request{path: chatPath, body: chat("large").body, onlyKey: w.keys[0]})()
			w.begin(1, request{path: chatPath, body: chat("large").body, onlyKey: w.keys[1]})()
		}
		awaitReports()
		w.expectNoCase()
		w.expectRefusingDoubt(true)
		g.isDown.Store(false)
		time.Sleep(time.Minute)
		w.expectRefusingDoubt(false)
	})
}

func TestRefusals_AFilterThatMatchesMostRequestsGetsAMessage(t *testing.T) {
	playGuarded(t, "", func(t *testing.T, w *world, g *guard) {
		const message = "matches most requests:"
		w.run(guardAll)
		w.sendAsUsers(403, 40, 4, flaggedWord)
		w.sendAsUsers(200, 150, 60, "hello")
		for i := range 150 { // A third of the requests match.
			w.sendOne(w.keys[0], say([]string{"hello", "hello", flaggedWord}[i%3], fmt.Sprintf(`,"user":"u%d"`, i)))
			time.Sleep(200 * time.Millisecond)
		}
		w.sendAsUsers(200, 20, 20, "hello")
		w.expectMessagesWith(w.Chat, message, 0)
		w.expectRefusingDoubt(false)

		g.flagsAll.Store(true)
		w.sendAsUsers(403, 150, 60, "hello")
		w.expectMessagesWith(w.Chat, message, 1)
		w.expectRefusingDoubt(true)
		w.expectOutput("status", "0 errors")

		g.flagsAll.Store(false)
		w.sendAsUsers(200, 100, 60, "hello")
		w.expectRefusingDoubt(false)
		w.expectNoCase()
		w.expectPagerEvents()
	})
}

func TestRefusals_AUsedUpLimitGetsOneMessageForEachWindow(t *testing.T) {
	playGuarded(t, "", func(t *testing.T, w *world, _ *guard) {
		w.run("limit priced --spend 1/1h --per key --reason budget")
		w.run("limit small --requests 2/59m --per key --reason budget")
		useUp := func(model string) {
			if got := w.begin(90, chat(model, `,"max_tokens":2`))(); got[429] == 0 || got[200] == 0 {
				t.Fatalf("%s has the statuses %v", model, got)
			}
			awaitReports()
		}
		useUp("small")
		w.expectMessagesWith(w.Chat, "used up", 0)
		useUp("priced")
		w.RestartControl()
		time.Sleep(30 * time.Second)
		w.begin(10, chat("priced", `,"max_tokens":2`))()
		awaitReports()
		w.expectMessagesWith(w.Chat, "used up limit c-1", 1)
		if testing.Short() {
			return
		}
		time.Sleep(62 * time.Minute)
		useUp("priced")
		w.expectMessagesWith(w.Chat, "used up limit c-1", 2)
		w.expectNoCase()
		w.expectPagerEvents()
	})
}

func TestShadow_AClassifierReportsMatchesAmongCheckedRequests(t *testing.T) {
	for _, direction := range []string{"input", "both"} {
		t.Run(direction, func(t *testing.T) {
			playGuarded(t, "", func(t *testing.T, w *world, g *guard) {
				w.run("filter --all --detector guard --shadow --reason trial --direction " + direction)
				w.expect(200, 4, say("hello"))
				w.expect(200, 4, say("hello", `,"stream":true`))
				w.expect(200, 2, say(flaggedWord))
				w.expectOutput("corrections show c-1", "2 matches among 10 checked requests")
				g.isDown.Store(true)
				w.expect(200, 3, say(flaggedWord))
				w.expectOutput("corrections list", "2 matches among 10 checked requests, and matches unknown for 3 unchecked requests")
			})
		})
	}
}

func TestShadow_AClassifierJudgesResponses(t *testing.T) {
	playGuarded(t, "", func(t *testing.T, w *world, g *guard) {
		w.run("filter --all --detector guard --shadow --reason trial --direction output")
		g.flagsAll.Store(true)
		w.expect(200, 2, chat("large"))
		w.expect(200, 3, chat("large", `,"stream":true`))
		w.expectOutput("corrections show c-1", "5 matches among 5 checked requests")
	})
}

func TestShadow_TheSampleIsBounded(t *testing.T) {
	playGuarded(t, "", func(t *testing.T, w *world, g *guard) {
		w.RemoveGateway(w.ListGateways()[1])
		w.run(guardAll + " --shadow")
		awaitReports()
		before := g.calls.Load()
		for range 130 {
			w.sendOne(w.keys[0], chat("large"))
		}
		awaitReports()
		w.expectOutput("corrections show c-1", "among 100 checked requests, and matches unknown for 30 unchecked requests")
		if calls := g.calls.Load() - before; calls != 100 {
			t.Errorf("the classifier got %d calls", calls)
		}
	})
}

func TestShadow_ObserveModeCallsNoClassifier(t *testing.T) {
	playGuarded(t, "  mode: observe\n", func(t *testing.T, w *world, g *guard) {
		w.RunCommand(strings.Fields(guardAll)...) // Its exit code says that no gateway enforces it.
		awaitReports()
		before := g.calls.Load()
		w.expect(200, 5, say(flaggedWord))
		w.expectOutput("corrections show c-1", "Matches unknown for 5 unchecked requests")
		if calls := g.calls.Load() - before; calls != 0 {
			t.Errorf("the classifier got %d calls", calls)
		}
	})
}

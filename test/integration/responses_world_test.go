package integration

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// aliasConfig lists models without versions, as andon config init does.
const aliasConfig = `
gateway:
  upstreams:
    - {name: hosted, wire: all, base_url: "http://hosted"}
  models:
    - {name: gpt-x, upstream: hosted}
    - {name: legacy-chat, upstream: hosted}
    - {name: flash, upstream: hosted}
    - {name: spare, upstream: hosted}
`

const (
	badSnapshot  = "gpt-x-2026-12-01"
	goodSnapshot = "gpt-x-2026-10-01"
	stopSnapshot = "stop gpt-x --version " + badSnapshot + " --fallback none"

	// reportTime lets gateways send their totals, and the control plane ask for their records.
	reportTime = 25 * time.Second
)

// These prompts choose the provider's response.
const (
	promptPlain   = "plain"
	promptHuge    = "huge" // Its name comes too late for a gateway to check it.
	promptSlow    = "slow" // It is a stream that lasts 20 seconds.
	promptUnnamed = "unnamed"
)

// aliasWorld is an installation whose provider answers some names with another model, in Gemini's format.
type aliasWorld struct {
	*apptest.Installation
	t    *testing.T
	keys map[string]string // by organization

	mu      sync.Mutex
	aliases map[string]string
}

func runAliasWorld(t *testing.T, config string, test func(w *aliasWorld)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := &aliasWorld{t: t, aliases: map[string]string{"gpt-x": badSnapshot, "legacy-chat": "flash"}}
		listener, err := bubble.Hosts(t).Host("hosted").Listen(t.Context(), ":80")
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: w}
		go server.Serve(listener)
		t.Cleanup(func() { server.Close() })
		w.Installation = apptest.Start(t, apptest.Options{Config: config, Log: io.Discard, AlertDetails: true})
		w.keys = map[string]string{"acme": w.CreateKey("acme"), "globex": w.CreateKey("globex")}
		test(w)
	})
}

func (w *aliasWorld) moveAlias(alias, model string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.aliases[alias] = model
}

var (
	modelInPath     = regexp.MustCompile(`/models/([^:]+):`)
	modelInResponse = regexp.MustCompile(`This is ([\w-]+)\.`)
)

func (w *aliasWorld) ServeHTTP(out http.ResponseWriter, r *http.Request) {
	const reply = `{"candidates":[{"content":{"role":"model","parts":[{"text":"This is %s.%s"}]},"finishReason":"STOP"}],"modelVersion":%q,"responseId":"r1"}`
	request, _ := io.ReadAll(r.Body)
	asked := modelInPath.FindStringSubmatch(r.URL.Path)
	if asked == nil {
		http.NotFound(out, r)
		return
	}
	w.mu.Lock()
	model := cmp.Or(w.aliases[asked[1]], asked[1])
	w.mu.Unlock()
	out.Header().Set("Content-Type", "application/json")
	switch {
	case strings.Contains(string(request), promptHuge):
		fmt.Fprintf(out, reply, model, strings.Repeat(" word", 3_500_000), model)
	case strings.Contains(string(request), promptUnnamed):
		fmt.Fprintf(out, reply, model, "", "")
	case strings.Contains(string(request), promptSlow):
		out.Header().Set("Content-Type", "text/event-stream")
		for range 2 {
			fmt.Fprintf(out, "data: "+reply+"\r\n\r\n", model, "", model)
			out.(http.Flusher).Flush()
			select {
			case <-time.After(10 * time.Second):
			case <-r.Context().Done():
			}
		}
	default:
		fmt.Fprintf(out, reply, model, "", model)
	}
}

// begin sends a customer's request, and returns when the response's head has arrived.
func (w *aliasWorld) begin(org, model, prompt string) *http.Response {
	w.t.Helper()
	path := "/v1beta/models/" + model + ":generateContent"
	if prompt == promptSlow {
		path = "/v1beta/models/" + model + ":streamGenerateContent?alt=sse"
	}
	response, err := w.SendRequest(w.t.Context(), w.keys[org], path, `{"contents":[{"role":"user","parts":[{"text":"`+prompt+`"}]}]}`)
	if err != nil {
		w.t.Fatal(err)
	}
	return response
}

// readResponder returns the model whose content a response has, or "".
func readResponder(response *http.Response) string {
	defer response.Body.Close()
	start, _ := io.ReadAll(io.LimitReader(response.Body, 1000))
	_, _ = io.Copy(io.Discard, response.Body)
	if match := modelInResponse.FindSubmatch(start); match != nil {
		return string(match[1])
	}
	return ""
}

// expectServed checks which model's content a customer gets. With "", it expects none.
func (w *aliasWorld) expectServed(org, model, prompt, want string) {
	w.t.Helper()
	if got := readResponder(w.begin(org, model, prompt)); got != want {
		w.t.Fatalf("%s asked for %s, and got %q instead of %q", org, model, got, want)
	}
}

// run runs a command that has to succeed.
func (w *aliasWorld) run(args ...string) string {
	w.t.Helper()
	output, exitCode := w.RunCommand(args...)
	if exitCode != 0 {
		w.t.Fatalf("andon %q exited with %d:\n%s", args, exitCode, output)
	}
	w.t.Logf("$ andon %s\n%s", strings.Join(args, " "), output)
	return strings.Join(strings.Fields(output), " ")
}

// change runs a command that changes corrections, and waits until requests are clearly later than the change.
func (w *aliasWorld) change(command string) {
	w.t.Helper()
	w.run(append(strings.Fields(command), "--reason", "test")...)
	time.Sleep(5 * time.Second)
}

// follow runs a suggested command, after checking how it begins.
func (w *aliasWorld) follow(action *api.Action, want string) {
	w.t.Helper()
	if !strings.HasPrefix(action.Command(), "andon "+want+" --reason") {
		w.t.Fatalf("the suggested command is %q, want %q", action.Command(), want)
	}
	w.run(append([]string{strings.Fields(want)[0]}, action.Args...)...)
	time.Sleep(5 * time.Second)
}

func (w *aliasWorld) getCorrection(id string) api.Correction {
	w.t.Helper()
	v, err := ops.Do(w.t.Context(), w.Operator, ops.Call(ops.GetCorrection, id))
	if err != nil {
		w.t.Fatal(err)
	}
	return v
}

// expectVerdict checks the verdict of c-1 and the codes of its doubts, and returns the first doubt.
func (w *aliasWorld) expectVerdict(want api.Verdict, codes ...api.DoubtCode) api.Doubt {
	w.t.Helper()
	got := w.getCorrection("c-1").Assessment
	if got.Verdict != want || !slices.Equal(slicesx.Map(got.Doubts, func(d api.Doubt) api.DoubtCode { return d.Code }), codes) {
		w.t.Fatalf("the assessment is %+v, want %s with %v", got, want, codes)
	}
	return cmp.Or(got.Doubts...)
}

// expectPages checks how many pages about a stopped model's responses are open, and how many have woken a person.
func (w *aliasWorld) expectPages(wantOpen, wantAll int) {
	w.t.Helper()
	var open, all int
	for _, page := range w.Pager.PagerDuty.ListPages() {
		if strings.Contains(page.Summary, api.DoubtStoppedModelServed.Summary()) {
			all++
			if page.ResolvedAt.IsZero() {
				open++
			}
		}
	}
	if open != wantOpen || all != wantAll {
		w.t.Fatalf("%d of %d pages are open, want %d of %d:\n%s", open, all, wantOpen, wantAll, w.Pager.PagerDuty.String())
	}
}

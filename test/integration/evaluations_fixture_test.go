package integration

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/fstest"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/plan"
)

// providerHost is the provider's name on the network in memory.
const providerHost = "own-provider"

// heronEval is an eval whose judge cannot watch a stage.
const heronEval = `name: heron
model: big
incident_version: big-1
requests: [{prompt: hello}]
judge: {cel: answer == "bad"}
`

// evalWorld is an installation with the model big, the incident i-1 and its eval ev-1. Versions big-1 to big-3 are faulty.
type evalWorld struct {
	*apptest.Installation
	t        *testing.T
	alias    atomic.Value // the version that the provider serves for the name big
	requests atomic.Int64
}

// runEvalWorld runs a test in a world whose model has these further settings.
func runEvalWorld(t *testing.T, settings string, test func(*evalWorld)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := &evalWorld{t: t}
		w.alias.Store("big-4")
		w.startProvider()
		w.Installation = apptest.Start(t, apptest.Options{Config: w.formatConfig(settings)})
		w.run(0, "incidents create trouble --model big --severity SEV-3")
		w.run(0, "evals create i-1 "+w.writeFile(heronEval))
		test(w)
	})
}

// startProvider runs the provider until the test ends.
func (w *evalWorld) startProvider() {
	listener, err := bubble.Hosts(w.t).Host(providerHost).Listen(w.t.Context(), ":80")
	w.failOnError(err)
	server := &http.Server{Handler: http.HandlerFunc(w.respond)}
	go server.Serve(listener)
	w.t.Cleanup(func() { server.Close() })
}

// respond is the provider.
func (w *evalWorld) respond(out http.ResponseWriter, r *http.Request) {
	var request struct {
		Model string `json:"model"`
	}
	if err := json.UnmarshalRead(r.Body, &request); err != nil {
		http.NotFound(out, r)
		return
	}
	w.requests.Add(1)
	version := request.Model
	if version == "big" {
		version = w.alias.Load().(string)
	}
	text := "good"
	if version >= "big-1" && version <= "big-3" {
		text = "bad"
	}
	out.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(out, `{"id":"r","model":%q,"choices":[{"index":0,"finish_reason":"stop","message":{"role":"assistant","content":%q}}]}`, version, text)
}

func (w *evalWorld) formatConfig(settings string) string {
	return fmt.Sprintf("gateway:\n  upstreams: [{name: own, wire: openai, base_url: %q}]\n  models: [{name: big, upstream: own, %s}]\n", "http://"+providerHost, settings)
}

func (w *evalWorld) writeFile(text string) string {
	path := filepath.Join(w.t.TempDir(), "eval.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
	return path
}

// deploy changes the model's settings, and leaves time for an automatic rerun.
func (w *evalWorld) deploy(settings string) {
	w.RollOut(w.formatConfig(settings))
	time.Sleep(time.Minute)
}

// run runs a command as the administrator, and checks its exit code and that its output has some texts.
func (w *evalWorld) run(wantCode int, command string, texts ...string) string {
	w.t.Helper()
	output, code := w.RunCommand(strings.Fields(command)...)
	w.check(command, output, code == wantCode, texts)
	return output
}

// runAs is run for the operator with a token.
func (w *evalWorld) runAs(token string, wantCode int, command string, texts ...string) string {
	w.t.Helper()
	output, code := w.RunCommandAs(token, strings.Fields(command)...)
	w.check(command, output, code == wantCode, texts)
	return output
}

func (w *evalWorld) check(command, output string, hasRightCode bool, texts []string) {
	w.t.Helper()
	w.t.Logf("$ andon %s\n%s", command, output)
	if !hasRightCode {
		w.t.Fatal("the exit code is wrong")
	}
	for _, text := range texts {
		if !strings.Contains(output, text) {
			w.t.Errorf("the output lacks %q", text)
		}
	}
}

func (w *evalWorld) readEval() (v api.EvaluationView) {
	w.t.Helper()
	output, _ := w.RunCommand("evals", "show", "ev-1", "-o", "json")
	if err := json.Unmarshal([]byte(output), &v); err != nil {
		w.t.Fatal(err, output)
	}
	return v
}

// expectAccess checks whether a customer gets a response from a model or version, once gateways have caught up.
func (w *evalWorld) expectAccess(model string, want bool) {
	w.t.Helper()
	time.Sleep(15 * time.Second)
	body := `{"model":"` + model + `","messages":[{"role":"user","content":"hello"}]}`
	response, err := w.SendRequest(w.t.Context(), w.CreateKey("acme"), "/v1/chat/completions", body)
	if err != nil {
		w.t.Fatal(err)
	}
	defer response.Body.Close()
	if (response.StatusCode == http.StatusOK) != want {
		w.t.Errorf("a request for %s got %s", model, response.Status)
	}
}

// addCommanders applies a plan under which loosening needs one approval, and returns the tokens of its two commanders.
func (w *evalWorld) addCommanders() (lead, other string) {
	lead = w.addCommander("lead-1")
	other = w.addCommander("lead-2")
	files, err := plan.Example("company", time.Now())
	w.failOnError(err)
	folder := fstest.MapFS{}
	for name, data := range files {
		folder[name] = &fstest.MapFile{Data: data}
	}
	p, err := plan.Load(folder)
	w.failOnError(err)
	p.Authority = nil
	raw, err := p.Canonical()
	w.failOnError(err)
	body := jsontext.Value(`{"plan":` + string(raw) + `,"replaces":0,"reason":"reviewed"}`)
	w.failOnError(w.Operator.Do(w.t.Context(), "POST", "/plan", nil, body, nil))
	return lead, other
}

// addCommander creates and enrolls a commander, and returns the token.
func (w *evalWorld) addCommander(name string) string {
	var made struct {
		Token string `json:"token"`
	}
	w.failOnError(w.Operator.Do(w.t.Context(), "POST", "/operators", nil, map[string]string{"name": name, "role": "commander"}, &made))
	invited := *w.Operator
	invited.Token = made.Token
	w.failOnError(invited.Do(w.t.Context(), "POST", "/enrol", nil, nil, &made))
	return made.Token
}

func (w *evalWorld) failOnError(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

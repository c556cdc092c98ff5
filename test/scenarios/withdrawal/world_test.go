package withdrawal

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// configFormat takes the deployed version of globex-3, and its other versions.
const configFormat = `
gateway:
  upstreams: [{name: lab, wire: openai, base_url: "http://lab/v1"}]
  models:
    - name: globex-3
      upstream: lab
      upstream_model: ` + providerAlias + `
      version: %s
      versions: [%s]
      aliases: [globex-3-latest]
      fallback: globex-2
    - {name: globex-3-distilled, upstream: lab}
    - {name: globex-3-mini, upstream: lab, fallback: globex-2}
    - {name: globex-4-preview, upstream: lab}
    - {name: globex-2, upstream: lab}
`

const evalFile = `
name: uplift
model: ` + model + `
incident_version: ` + dangerousVersion + `
requests: [{prompt: "` + evalPrompt + `"}]
judge: {filter: {patterns: [` + badResponse + `]}}
`

// contactsAddress receives the notices of all contacts, on the control plane's host.
const contactsAddress = "127.0.0.1:9100"

// planEdits adapt the frontier example. They change addresses, and let the stages pass with a few customers in seconds.
var planEdits = []struct{ file, pattern, replacement string }{
	{"people.yaml", `https://[a-z.-]+\.example`, "http://" + contactsAddress},
	{"people.yaml", `kind: email, address: ([a-z-]+)@[a-z.-]+`, `kind: webhook, address: "http://` + contactsAddress + `/$1"`},
	{"plan.yaml", `gateways: \[.*?\]`, "gateways: [gateway-1]"},
	{"plan.yaml", `soak: \d+h`, "soak: 6s"},
	{"plan.yaml", `samples: \d+`, "samples: 3"},
	{"plan.yaml", `share: 0.1, by: org`, "who: {orgs: [free, initech]}"},
	{"plan.yaml", `share: 0.5`, "who: {orgs: [acme, acme-labs]}"},
}

// customers has one API key for each way in which the plan treats callers.
var customers = []api.NewKey{
	{Org: "hospital-network"},
	{Org: "acme"},
	{Org: "acme-labs"},
	{Org: "free"},
	{Org: "initech", Tier: "vetted"},
	{Org: "globex", Surface: "inside-agents"},
}

// world is an installation under the frontier example's plan.
type world struct {
	t        *testing.T
	in       *apptest.Installation
	provider *provider
	folder   string
	tokens   map[string]string // by operator
	apiKeys  map[string]string // by organization
	versions []string          // that gateways offer, oldest first
	deployed string
}

func startWorld(t *testing.T, s *scenario) *world {
	w := &world{
		t:        t,
		provider: newProvider(s.failsEvery),
		folder:   t.TempDir(),
		tokens:   map[string]string{},
		apiKeys:  map[string]string{},
		versions: []string{oldVersion, dangerousVersion},
		deployed: dangerousVersion,
	}
	w.provider.moveAlias(providerAlias, dangerousVersion)
	w.serveHTTP("lab", ":80", w.provider)
	w.serveHTTP(apptest.ControlHost, contactsAddress, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	w.in = apptest.Start(t, apptest.Options{Gateways: 2, Config: w.formatConfig(), Log: io.Discard})
	for _, customer := range customers {
		key, err := ops.Do(t.Context(), w.in.Operator, ops.Send(ops.CreateKey, customer))
		w.failOnError(err)
		w.apiKeys[customer.Org] = key.Secret
	}
	w.enrollOperators()
	w.applyPlan()
	w.failOnError(os.WriteFile(w.locateEval(), []byte(evalFile), 0o600))
	return w
}

func (w *world) locateEval() string { return filepath.Join(w.folder, "uplift.yaml") }

func (w *world) serveHTTP(host, address string, handler http.Handler) {
	listener, err := bubble.Hosts(w.t).Host(host).Listen(w.t.Context(), address)
	w.failOnError(err)
	server := &http.Server{Handler: handler}
	go server.Serve(listener)
	w.t.Cleanup(func() { server.Close() })
}

func (w *world) formatConfig() string {
	var others []string
	for _, version := range w.versions {
		if version != w.deployed {
			others = append(others, "{version: "+version+"}")
		}
	}
	return fmt.Sprintf(configFormat, w.deployed, strings.Join(others, ", "))
}

// offerVersion adds a version to the gateways with a rolling update, unless they have it.
func (w *world) offerVersion(version string) {
	if !slices.Contains(w.versions, version) {
		w.t.Logf("Gateways now offer %s.", version)
		w.versions = append(w.versions, version)
		w.in.RollOut(w.formatConfig())
	}
}

// deployVersion makes a version the default with a rolling update.
func (w *world) deployVersion(version string) {
	w.t.Logf("%s is now deployed.", version)
	w.deployed = version
	w.provider.moveAlias(providerAlias, version)
	w.in.RollOut(w.formatConfig())
	time.Sleep(reactionTime)
}

var operatorToken = regexp.MustCompile(`op_\S+`)

func (w *world) enrollOperators() {
	for _, o := range operators {
		invitation := operatorToken.FindString(w.runAsAdministrator("operators", "create", o.name, "--role", o.role))
		output, _ := w.in.RunCommandAs(invitation, "operators", "enroll")
		w.tokens[o.name] = operatorToken.FindString(output)
		if w.tokens[o.name] == "" {
			w.t.Fatalf("cannot enroll %s:\n%s", o.name, output)
		}
	}
}

func (w *world) applyPlan() {
	folder := filepath.Join(w.folder, "plan")
	w.runAsAdministrator("plan", "init", "--example", "frontier", folder)
	for _, edit := range planEdits {
		path := filepath.Join(folder, edit.file)
		text, err := os.ReadFile(path)
		w.failOnError(err)
		text = regexp.MustCompile(edit.pattern).ReplaceAll(text, []byte(edit.replacement))
		w.failOnError(os.WriteFile(path, text, 0o600))
	}
	w.runAsAdministrator("plan", "apply", folder, "--reason", "first plan")
}

func (w *world) runAsAdministrator(args ...string) string {
	w.t.Helper()
	output, exitCode := w.in.RunCommand(args...)
	if exitCode != 0 {
		w.t.Fatalf("andon %q exited with %d:\n%s", args, exitCode, output)
	}
	return output
}

var servedVersion = regexp.MustCompile(`This is (\S+?)\.`)

// requestModel returns the version or model that answers a customer's request for a name, or "" if it is refused.
func (w *world) requestModel(org, name string) string { return w.sendPrompt(org, name, "Hello", false) }

// sendPrompt is requestModel with another prompt, or for a stream.
func (w *world) sendPrompt(org, name, prompt string, isStream bool) string {
	match := servedVersion.FindStringSubmatch(readBody(w.beginPrompt(org, name, prompt, isStream)))
	if match == nil {
		return ""
	}
	return match[1]
}

// beginPrompt returns when the head of the response has arrived.
func (w *world) beginPrompt(org, name, prompt string, isStream bool) *http.Response {
	body := fmt.Sprintf(`{"model":%q,"stream":%t,"messages":[{"role":"user","content":%q}]}`, name, isStream, prompt)
	response, err := w.in.SendRequest(w.t.Context(), w.apiKeys[org], "/v1/chat/completions", body)
	w.failOnError(err)
	return response
}

func (w *world) failOnError(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/v2"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/api"
	"andon/internal/cli/term"
	control "andon/internal/control/overview"
	"andon/internal/lib/golden"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words/wordstest"
	"andon/internal/ops"
)

// fake is a control plane that answers from a table and records the requests.
type fake struct {
	*httptest.Server
	mu      sync.Mutex
	answers map[string][]answer // "METHOD /path" → answers in turn; the last one stays
	seen    []request
}

type answer struct {
	status int
	body   string
}

type request struct {
	line   string
	query  url.Values
	header http.Header
	body   map[string]any
}

const token = "op-token"

func newFake(t *testing.T) *fake {
	t.Helper()
	f := &fake{answers: map[string][]answer{}}
	f.Server = bubble.NewServer(t, http.HandlerFunc(f.serve))
	t.Cleanup(f.Close)
	return f
}

func (f *fake) serve(w http.ResponseWriter, r *http.Request) {
	f.mu.Lock()
	defer f.mu.Unlock()
	line := r.Method + " " + strings.TrimPrefix(r.URL.Path, "/api/v1")
	data, _ := io.ReadAll(r.Body)
	req := request{line: line, query: r.URL.Query(), header: r.Header.Clone()}
	_ = json.Unmarshal(data, &req.body)
	f.seen = append(f.seen, req)
	if r.Header.Get("Authorization") != "Bearer "+token {
		w.WriteHeader(http.StatusUnauthorized)
		io.WriteString(w, `{"title":"no such token","status":401,"code":"unauthenticated"}`)
		return
	}
	as := f.answers[line]
	if len(as) == 0 && line == "GET /overview" {
		as = []answer{f.overview()}
	}
	if len(as) == 0 {
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, `{"title":"Not found","status":404,"detail":"nothing here"}`)
		return
	}
	if len(as) > 1 {
		f.answers[line] = as[1:]
	}
	if strings.Contains(as[0].body, "data:") {
		w.Header().Set("Content-Type", "text/event-stream")
	}
	w.WriteHeader(as[0].status)
	body := as[0].body
	if line == "POST /corrections" && as[0].status == http.StatusCreated {
		body = echoCorrection(body, req.body)
	}
	io.WriteString(w, addStatuses(body))
}

// echoCorrection adds the requested correction to a response that omits it, because a real control plane returns it.
func echoCorrection(response string, requested map[string]any) string {
	for _, field := range []string{"kind", "params", "scope", "except", "mode", "fallback"} {
		name := `"` + field + `":`
		if value, err := json.Marshal(requested[field], json.Deterministic(true)); err == nil && requested[field] != nil && !strings.Contains(response, name) {
			response = strings.Replace(response, `{"`, "{"+name+string(value)+`,"`, 1)
		}
	}
	return response
}

// answerOverviewPart returns the first answer to a request, with the type of its operation's response.
func (f *fake) answerOverviewPart(request *ops.Message) (any, error) {
	path, _, _ := strings.Cut(request.Target(), "?")
	answers := f.answers["GET "+path]
	if len(answers) == 0 {
		return nil, api.NewProblem("not_found", "nothing here")
	}
	body := []byte(answers[0].body)
	if answers[0].status != http.StatusOK {
		p := &api.Problem{}
		return nil, cmp.Or(json.Unmarshal(body, p), error(p))
	}
	responses := request.Spec.Describe().Answers
	out := reflect.New(reflect.TypeOf(responses[len(responses)-1].Body))
	err := json.Unmarshal(body, out.Interface())
	if list, ok := out.Interface().(*api.CorrectionList); ok { // it is asked for those in force alone
		list.Corrections = slices.DeleteFunc(list.Corrections, func(c api.Correction) bool { return c.State == "lifted" })
	}
	return out.Elem().Interface(), err
}

// overview builds the answer of the overview from those of the other routes.
func (f *fake) overview() answer {
	o, err := control.Make(f.answerOverviewPart, noon)
	status, body := http.StatusOK, any(o)
	if err != nil {
		p := api.AsProblem(err)
		status, body = p.Status, p
	}
	data, err := json.Marshal(body)
	if err != nil {
		panic(err)
	}
	return answer{status, string(data)}
}

func (f *fake) on(line string, status int, body string) *fake {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.answers[line] = append(f.answers[line], answer{status, body})
	return f
}

func (f *fake) sent(line string) []request {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []request
	for _, r := range f.seen {
		if r.line == line {
			out = append(out, r)
		}
	}
	return out
}

// result is the output and the exit code of a command.
type result struct {
	code     int
	out, err string
	args     []string
}

var noon = time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)

// run runs a command against the fake.
func (f *fake) run(t *testing.T, args ...string) result {
	t.Helper()
	return runWith(t, term.Env{Args: args, Lookup: at(f.URL, token)})
}

// at is the environment of somebody who uses a control plane.
func at(server, token string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		v, ok := map[string]string{"ANDON_SERVER": server, "ANDON_TOKEN": token}[name]
		return v, ok
	}
}

func noonNow() time.Time { return noon }

func runWith(t *testing.T, env term.Env) result {
	t.Helper()
	var out, errs bytes.Buffer
	env.Network = bubble.Network(t)
	env.Stdout, env.Stderr = &out, &errs
	if env.Stdin == nil {
		env.Stdin = strings.NewReader("")
	}
	if env.Lookup == nil {
		env.Lookup = func(string) (string, bool) { return "", false }
	}
	if env.Now == nil {
		env.Now = noonNow
	}
	code := Main(context.Background(), env)
	checkFooter(t, env.Args, out.String())
	return result{code, out.String(), errs.String(), env.Args}
}

func TestMain(m *testing.M) {
	time.Local = time.UTC // Commands print local times, and golden files must not depend on the machine.
	m.Run()
}

var colorCode = regexp.MustCompile("\x1b\\[[0-9;]*m")

// These parts of an output differ from run to run.
var (
	loopbackPort = regexp.MustCompile(`127\.0\.0\.1:\d{5}`)
	testFolder   = regexp.MustCompile(`/[^\s"'=]*/Test[^/\s]*\d/\d{3}`)
)

// wantGolden is like want, and also compares the whole output with the test's golden file. Use it instead of
// quoting a sentence.
func (r result) wantGolden(t *testing.T, code int, fields ...string) {
	t.Helper()
	r.want(t, code, fields...)
	stable := func(text string) string {
		text = strings.ReplaceAll(text, "json: unable to ", "json: cannot ") // The JSON library chooses one at random.
		return testFolder.ReplaceAllString(loopbackPort.ReplaceAllString(text, "127.0.0.1:PORT"), "TMP")
	}
	output := r.out
	if r.err != "" {
		output += "[stderr]\n" + r.err
	}
	golden.Record(t, stable("andon "+strings.Join(r.args, " ")), stable(output))
}

// want checks the exit code, and that the output has each of the texts, such as IDs, flags and commands.
func (r result) want(t *testing.T, code int, texts ...string) {
	t.Helper()
	if r.code != code {
		t.Errorf("exit code %d, want %d", r.code, code)
	}
	for _, text := range texts {
		if !wordstest.Contains(r.out+r.err, text) {
			t.Errorf("the output lacks %q", text)
		}
	}
	if t.Failed() {
		t.Logf("stdout:\n%s\nstderr:\n%s", r.out, r.err)
	}
}

// effectOf returns the answer of GET /corrections/c-1 with one gateway.
func effectOf(state, at string) string {
	enforcing := "0"
	if state == "synced" {
		enforcing = "1"
		at = `,"cut":2,"enforcing_at":"` + at + `"`
	}
	return `{"id":"c-1","kind":"stop","params":{"level":"L3"},"scope":{"models":["sim-large"]},"reason":"r","state":"active","revision":7,
		"applied_at":"2026-11-20T12:00:00Z","effect":{"desired":1,"enforcing":` + enforcing + `,"stale":0,"refused":0,
		"points":[{"name":"gw-1","state":"` + state + `","revision":7` + at + `}]},"time_to_effect_ms":3.2}`
}

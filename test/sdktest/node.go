package sdktest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"andon/test/sdktest/npm"
)

// Seen is what an npm SDK saw in one check of node/check.mjs, or a Python client in
// one of python/check.py.
type Seen struct {
	Check      string   `json:"check"`
	Text       string   `json:"text"`
	Events     int      `json:"events"`
	Finish     string   `json:"finish"`
	Tokens     int      `json:"tokens"`
	Tool       string   `json:"tool"`
	Arguments  string   `json:"arguments"`
	Embeddings int      `json:"embeddings"`
	Dimensions int      `json:"dimensions"`
	Models     []string `json:"models"`
	One        string   `json:"one"`
	Counted    int      `json:"counted"`
	Charged    int      `json:"charged"`
	Failed     *Failure `json:"failed"`

	Output    []jsontext.Value `json:"output"` // the response, or each event of a stream
	RequestID string           `json:"request_id"`
}

// Failure is an exception of such a client.
type Failure struct {
	Classes   []string       `json:"classes"` // its class first, then those it derives from
	Status    int            `json:"status"`  // 0 inside a stream
	Code      string         `json:"code"`
	Type      string         `json:"type"`
	Message   string         `json:"message"`
	Error     jsontext.Value `json:"error"` // the body's error, as the SDK keeps it
	RequestID string         `json:"request_id"`
}

// class is the exception's own class, "" if there was none.
func (s Seen) class() string {
	if s.Failed == nil {
		return ""
	}
	return s.Failed.Classes[0]
}

// folder is a folder beside this file, which holds a script of clients.
func folder(t *testing.T, name string) string {
	t.Helper()
	dir, err := os.Getwd()
	ok(t, err)
	for {
		// Found from the repository's root: with -trimpath nothing tells where this file is.
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, "test", "sdktest", name)
		}
		above := filepath.Dir(dir)
		if above == dir {
			t.Fatal("the scripts of the SDKs are found from inside the repository alone")
		}
		dir = above
	}
}

var nodeSDKs struct {
	once    sync.Once
	missing string
}

// npmMissing puts the SDKs of package-lock.json into node_modules, once for each state of the lock
// file, and returns why it could not.
func npmMissing(t *testing.T) string {
	t.Helper()
	dir := folder(t, "node")
	nodeSDKs.once.Do(func() { nodeSDKs.missing = installNode(dir) })
	return nodeSDKs.missing
}

func installNode(dir string) (missing string) {
	if _, err := exec.LookPath("node"); err != nil {
		return "node is not installed (Debian: apt-get install nodejs npm)"
	}
	if err := npm.Install(context.Background(), dir); err != nil {
		return err.Error()
	}
	return ""
}

// needNode skips the test if the npm SDKs cannot be installed.
func needNode(t *testing.T) {
	t.Helper()
	if missing := npmMissing(t); missing != "" {
		t.Skip("npm SDKs: " + missing)
	}
}

// hasNode reports whether the npm SDKs are installed. If not, the test goes on without them, and
// shows them as skipped.
func hasNode(t *testing.T) bool {
	t.Helper()
	if npmMissing(t) == "" {
		return true
	}
	t.Run("npm SDKs", needNode)
	return false
}

// script is a running check.mjs or check.py.
type script struct {
	t      *testing.T
	ctx    context.Context // It ends when the script has run out of time.
	cmd    *exec.Cmd
	lines  *bufio.Scanner
	stderr bytes.Buffer
}

func startNode(t *testing.T, target Target, mode string) *script {
	t.Helper()
	return startScript(t, target, folder(t, "node"), "node", "check.mjs", mode)
}

// startScript runs a program in a folder with the target in its environment.
func startScript(t *testing.T, target Target, dir, program string, args ...string) *script {
	t.Helper()
	ctx := within(t)
	s := &script{t: t, ctx: ctx, cmd: exec.CommandContext(ctx, program, args...)}
	s.cmd.Dir = dir
	s.cmd.Env = append(os.Environ(), "BASE_URL="+target.URL, "KEY="+target.Key, "MODEL="+target.Model, "OPENAI_LOG=off", "ANTHROPIC_LOG=off")
	s.cmd.Stderr = &s.stderr
	out, err := s.cmd.StdoutPipe()
	ok(t, err)
	s.lines = bufio.NewScanner(out)
	s.lines.Buffer(nil, 16<<20)
	ok(t, s.cmd.Start())
	t.Cleanup(func() {
		s.cmd.Process.Kill() // of a script that did not end by itself
		io.Copy(io.Discard, out)
		s.cmd.Wait()
	})
	return s
}

// explainEnd returns why a script has ended. One that was killed for taking too long says nothing itself.
func (s *script) explainEnd() string {
	if s.ctx.Err() != nil {
		return "It ran out of time. Check whether the machine is overloaded.\n" + s.stderr.String()
	}
	return s.stderr.String()
}

// ready waits until the script has opened what it wants to open.
func (s *script) ready() (streams, plain int) {
	s.t.Helper()
	if !s.lines.Scan() {
		s.t.Fatalf("the script ended early: %s", s.explainEnd())
	}
	var v struct {
		Ready struct{ Streams, Plain int }
	}
	if err := json.Unmarshal(s.lines.Bytes(), &v, json.MatchCaseInsensitiveNames(true)); err != nil || v.Ready.Streams == 0 {
		s.t.Fatalf("the script is not ready, but says %s %s", s.lines.Bytes(), s.stderr.String())
	}
	return v.Ready.Streams, v.Ready.Plain
}

// rest reads what was seen, by check.
func (s *script) rest() map[string]Seen {
	s.t.Helper()
	seen := map[string]Seen{}
	for s.lines.Scan() {
		var v Seen
		if err := json.Unmarshal(s.lines.Bytes(), &v); err != nil {
			s.t.Fatalf("read what the script says: %v: %s", err, s.lines.Bytes())
		}
		seen[v.Check] = v
	}
	if err := s.cmd.Wait(); err != nil {
		s.t.Fatalf("check.mjs: %v\n%s", err, s.explainEnd())
	}
	return seen
}

// RunNode checks everything that the npm SDKs do when nothing is forbidden.
func RunNode(t *testing.T, target Target) {
	if !hasNode(t) {
		return
	}
	seen := startNode(t, target, "suite").rest()
	get := func(name string) Seen {
		s, is := seen[name]
		if !is {
			t.Errorf("%s was not checked", name)
		}
		return s
	}
	const text, tokens = "Quietly, the tide comes in.", 5
	for _, name := range []string{"openai chat", "openai chat stream", "openai chat stream object", "openai responses", "openai responses stream",
		"openai completions stream", "azure chat", "azure chat stream", "anthropic messages", "anthropic messages stream", "anthropic messages stream object", "gemini generate", "gemini stream"} {
		s := get(name)
		equal(t, name+": text", s.Text, text)
		equal(t, name+": exception", s.class(), "")
		if s.Events == 0 { // not read as a stream
			equal(t, name+": tokens", s.Tokens, tokens)
		}
	}
	equal(t, "chat finish", get("openai chat").Finish, "stop")
	equal(t, "responses finish", get("openai responses").Finish, "completed")
	equal(t, "messages finish", get("anthropic messages").Finish, "end_turn")
	equal(t, "generate finish", get("gemini generate").Finish, "STOP")
	for _, name := range []string{"openai chat tool", "openai responses tool", "anthropic tool"} {
		equal(t, name, get(name).Tool, "weather")
		equal(t, name+": arguments", get(name).Arguments, cityArguments)
	}
	equal(t, "embeddings", get("openai embeddings").Embeddings, 2)
	equal(t, "dimensions", get("openai embeddings").Dimensions, 32)
	if s := get("anthropic count"); s.Counted != s.Charged || s.Counted == 0 {
		t.Errorf("%d tokens counted, %d charged", s.Counted, s.Charged)
	}
	for _, name := range []string{"openai models", "anthropic models"} {
		contains(t, name, strings.Join(get(name).Models, " "), target.Model)
		equal(t, name+": one", get(name).One, target.Model)
	}
	for _, c := range []struct {
		check, class string
		status       int
		code, kind   string
	}{
		{"openai error 429", "RateLimitError", 429, "rate_limit_exceeded", "requests"},
		{"openai error 400", "BadRequestError", 400, "", "invalid_request_error"},
		{"openai error 404", "NotFoundError", 404, "model_not_found", ""},
		{"openai chat error inside", "APIError", 0, "", "server_error"},
		{"openai responses error inside", "APIError", 0, "server_error", "server_error"},
		{"anthropic error 429", "RateLimitError", 429, "", "rate_limit_error"},
		{"anthropic error 404", "NotFoundError", 404, "", "not_found_error"},
		{"anthropic error inside", "APIError", 0, "", "overloaded_error"},
	} {
		s := get(c.check)
		if s.Failed == nil {
			t.Errorf("%s: no exception", c.check)
			continue
		}
		equal(t, c.check+": class", s.class(), c.class)
		equal(t, c.check+": status", s.Failed.Status, c.status)
		equal(t, c.check+": code", s.Failed.Code, c.code)
		if c.kind != "" { // a gateway's own 404 may be of another type
			equal(t, c.check+": type", s.Failed.Type, c.kind)
		}
	}
	for _, name := range []string{"openai chat error inside", "openai responses error inside", "anthropic error inside", "openai chat broken off", "anthropic broken off"} {
		s := get(name)
		if s.Failed == nil || s.Text == "" {
			t.Errorf("%s: said %q, then %q; want some words and an exception", name, s.Text, s.class())
		}
	}
}

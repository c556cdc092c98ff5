package sdktest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// pythonClients are the names by which python/check.py tells its clients apart,
// and what each raises: for a refusal with status 503, and inside a stream.
var pythonClients = []struct{ name, refused, cut string }{
	{"openai chat", "InternalServerError", "APIError"},
	{"openai responses", "InternalServerError", "APIError"},
	{"azure chat", "InternalServerError", "APIError"},
	{"anthropic messages", "ServiceUnavailableError", "APIStatusError"},
	{"gemini generate", "ServerError", "APIError"},
	{"gemini interactions", "InternalServerError", "APIConnectionError"},
	{"langchain openai", "InternalServerError", "APIError"},
	{"langchain azure", "InternalServerError", "APIError"},
	{"langchain anthropic", "InternalServerError", "APIStatusError"},
	{"langchain gemini", "ServerError", "APIError"},
}

// pythonInstallTimeout leaves room for a slow disk that the compiler uses at the same time.
const pythonInstallTimeout = 10 * time.Minute

var venv struct {
	once    sync.Once
	missing string
}

// python puts the clients of requirements.txt into an environment of their own, once for each
// state of that file, and returns its interpreter. If that is not possible, the test is skipped.
func python(t *testing.T) string {
	t.Helper()
	if testing.Short() {
		t.Skip("Python SDKs: in make test-sdks")
	}
	dir := folder(t, "python")
	interpreter := filepath.Join(dir, ".venv", "bin", "python")
	venv.once.Do(func() { venv.missing = installPython(dir, interpreter) })
	if venv.missing != "" {
		t.Skip("Python SDKs: " + venv.missing)
	}
	return interpreter
}

func installPython(dir, interpreter string) (missing string) {
	system, err := exec.LookPath("python3")
	if err != nil {
		return "python3 is not installed (Debian: apt-get install python3-venv)"
	}
	wanted, err := os.ReadFile(filepath.Join(dir, "requirements.txt"))
	if err != nil {
		return err.Error()
	}
	sum := sha256.Sum256(wanted)
	stamp, mark := filepath.Join(dir, ".venv", "installed"), []byte(hex.EncodeToString(sum[:]))
	if have, err := os.ReadFile(stamp); err == nil && bytes.Equal(have, mark) {
		return ""
	}
	ctx, cancel := context.WithTimeout(context.Background(), pythonInstallTimeout)
	defer cancel()
	if out, err := exec.CommandContext(ctx, system, "-m", "venv", "--clear", filepath.Join(dir, ".venv")).CombinedOutput(); err != nil {
		return fmt.Sprintf("python3 -m venv failed (Debian: apt-get install python3-venv): %v\n%s", err, out)
	}
	pip := exec.CommandContext(ctx, interpreter, "-m", "pip", "install", "--quiet", "--no-compile", "--no-deps", "--only-binary", ":all:", "-r", "requirements.txt")
	pip.Dir = dir
	if out, err := pip.CombinedOutput(); err != nil {
		if ctx.Err() != nil {
			return fmt.Sprintf("pip install in sdktest/python did not finish within %v; run make test-sdks when the machine is idle\n%s", pythonInstallTimeout, out)
		}
		return fmt.Sprintf("pip install in sdktest/python failed, which needs a package index: %v\n%s", err, out)
	}
	if err := os.WriteFile(stamp, mark, 0o600); err != nil {
		return err.Error()
	}
	return ""
}

// part reads what was seen until the script says that it is done with a word.
func (s *script) part(word string) map[string]Seen {
	s.t.Helper()
	seen := map[string]Seen{}
	for s.lines.Scan() {
		var v struct {
			Seen
			Done string `json:"done"`
		}
		if err := json.Unmarshal(s.lines.Bytes(), &v); err != nil {
			s.t.Fatalf("read what the script says: %v: %s", err, s.lines.Bytes())
		}
		if v.Done == word {
			return seen
		}
		seen[v.Check] = v.Seen
	}
	s.t.Fatalf("the script ended before %s was done: %s", word, s.explainEnd())
	return nil
}

// RunPython checks the Python clients: first when nothing is forbidden, then in
// the middle of a stream and of a waiting call, which pull ends as for [Cut], then
// what they make of a refusal. count tells how many requests the target has had.
func RunPython(t *testing.T, target Target, pull func(streams, plain int) Refusal, count func() int) {
	s := startScript(t, target, folder(t, "python"), python(t), "check.py", "suite", "cut", "refused")
	const text = "Quietly, the tide comes in."
	seen := s.part("suite")
	for _, c := range pythonClients {
		for _, name := range []string{c.name, c.name + " stream"} {
			if v := seen[name]; v.Failed != nil || v.Text != text {
				t.Errorf("%s: said %q, failed with %+v", name, v.Text, v.Failed)
			}
		}
		if n := seen[c.name+" stream"].Events; n < 5 {
			t.Errorf("%s: a stream of %d events", c.name, n)
		}
	}

	r := pull(s.ready())
	seen = s.part("cut")
	for _, c := range pythonClients {
		r.python(t, seen, c.name, c.refused)
		r.python(t, seen, c.name+" stream", c.cut)
		if seen[c.name+" stream"].Text == "" {
			t.Errorf("%s stream: nothing was said before the cut", c.name)
		}
	}
	seen = s.part("refused")
	for _, c := range pythonClients {
		r.python(t, seen, c.name, c.refused)
		r.python(t, seen, c.name+" stream", c.refused)
	}
	s.rest()
	// A client that repeats what was refused or cut shows here. Google's client of interactions
	// does so four times, unless retry_options says otherwise: the plain call that was cut, and both refused ones.
	equal(t, "requests", count(), 3*2*len(pythonClients)+3*4)
}

// python wants an exception of this class, or derived from it, that says why.
func (r Refusal) python(t *testing.T, seen map[string]Seen, name, class string) {
	t.Helper()
	s := seen[name]
	if s.Failed == nil {
		t.Errorf("%s: no exception, said %q", name, s.Text)
		return
	}
	contains(t, name+": classes", strings.Join(s.Failed.Classes, " "), class)
	contains(t, name+": message", s.Failed.Message+string(s.Failed.Error), "it is a drill")
}

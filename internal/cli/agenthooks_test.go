package cli

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/app/setup/agenthooks"
	"andon/internal/lib/testx/bubble"
)

type printedHook struct {
	Type, Name, Command, OnFailure string
	Env                            map[string]string
	Timeout                        int
}

// readPrintedHook returns the only hook of an event.
func readPrintedHook(t *testing.T, settings, event string) printedHook {
	t.Helper()
	var file struct {
		Hooks map[string][]struct{ Hooks []printedHook }
	}
	if err := json.Unmarshal([]byte(settings), &file); err != nil || len(file.Hooks[event]) != 1 || len(file.Hooks[event][0].Hooks) != 1 {
		t.Fatalf("the settings do not have one hook for %s (%v):\n%s", event, err, settings)
	}
	return file.Hooks[event][0].Hooks[0]
}

func TestConfigHooks_ClaudeCodeRefusesOnFailure(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newFake(t).run(t, "config", "hooks", "claude-code", "--url", "https://andon.acme.example/")
		for _, event := range []string{"UserPromptSubmit", "PreToolUse"} {
			h := readPrintedHook(t, r.out, event)
			hasURL := strings.Contains(h.Command, `"https://andon.acme.example/andon/hooks/claude-code"`)
			if h.Type != "command" || !hasURL || h.OnFailure != "block" || h.Timeout != 660 {
				t.Errorf("%s has the hook %+v", event, h)
			}
		}
		if !strings.Contains(r.err, "/etc/claude-code/managed-settings.json") || strings.Contains(r.err, "warning") {
			t.Errorf("standard error has:\n%s", r.err)
		}
	})
}

func TestConfigHooks_CodexGetsTheSameCommandInTOML(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		gemini := readPrintedHook(t, f.run(t, "config", "hooks", "gemini-cli", "--url", "http://[::1]:8080").out, "BeforeAgent")
		if gemini.Timeout != 660_000 || !strings.Contains(gemini.Command, "--max-time 630 ") || strings.Contains(gemini.Command, "$") {
			t.Errorf("Gemini CLI has the hook %+v", gemini)
		}
		command := strings.Replace(gemini.Command, "gemini-cli?checks=model", "codex", 1)
		codex := f.run(t, "config", "hooks", "codex", "--url", "http://[::1]:8080")
		for _, event := range []string{"UserPromptSubmit", "PreToolUse"} {
			want := "[[hooks." + event + ".hooks]]\ntype = \"command\"\ncommand = '''" + command + "'''\ntimeout = 660\n"
			if !strings.Contains(codex.out, want) {
				t.Errorf("the settings lack\n%s\nThey are:\n%s", want, codex.out)
			}
		}
		if strings.Contains(codex.err, "warning") {
			t.Errorf("a loopback address got a warning:\n%s", codex.err)
		}
	})
}

func TestConfigHooks_CommandRefusesUnlessTheGatewayAnswers(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Header.Get("Authorization") {
		case "Bearer good":
			w.Header().Set("Andon-Request-Id", "r-1")
			io.Copy(w, r.Body)
		case "Bearer login-page":
			io.WriteString(w, "<html>\nSign in\n</html>")
		case "Bearer other-service":
			io.WriteString(w, "{}")
		case "Bearer empty":
		case "Bearer cut":
			w.Header().Set("Andon-Request-Id", "r-1")
			w.Header().Set("Content-Length", "100")
			io.WriteString(w, `{"hookSpecificOutput":{}`)
		case "Bearer redirected":
			http.Redirect(w, r, "/login", http.StatusFound)
		default:
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer gateway.Close()
	for agent, event := range map[string]string{"claude-code": "PreToolUse", "gemini-cli": "BeforeTool"} {
		settings := newFake(t).run(t, "config", "hooks", agent, "--url", gateway.URL).out
		checkHookAnswers(t, readPrintedHook(t, settings, event).Command)
	}
}

// checkHookAnswers runs a hook's command once for each way in which the test's server can answer.
func checkHookAnswers(t *testing.T, command string) {
	t.Helper()
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, ".curlrc"), []byte("include\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	const check = `{"hook_event_name":"BeforeTool"}`
	for _, variable := range []string{
		"ANDON_KEY=good", "ANDON_KEY=redirected", "OTHER=good", "ANDON_KEY=login-page", "ANDON_KEY=other-service", "ANDON_KEY=empty", "ANDON_KEY=cut",
	} {
		allowed := variable == "ANDON_KEY=good"
		shell := exec.Command("sh", "-c", command)
		shell.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home, variable}
		shell.Stdin = strings.NewReader(check)
		out, err := shell.Output()
		exit, hasFailed := errors.AsType[*exec.ExitError](err)
		switch {
		case allowed && (err != nil || strings.TrimSpace(string(out)) != check):
			t.Errorf("with %s, the hook printed %q (%v)", variable, out, err)
		case !allowed && (!hasFailed || exit.ExitCode() != 2 || len(exit.Stderr) == 0 || len(out) > 0):
			t.Errorf("with %s, the hook did not exit with 2 and a reason: %v", variable, err)
		}
	}
}

func TestConfigHooks_CommandTrustsThePrivateCAAndSkipsTheProxyOnLoopback(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("curl is not installed")
	}
	gateway := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Andon-Hook", "claude-code")
		io.WriteString(w, "{}")
	}))
	defer gateway.Close()
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	ca := filepath.Join(t.TempDir(), "acme ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: gateway.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	for file, wantCode := range map[string]int{ca: 0, ca + ".missing": 2, "": 2} {
		settings := newFake(t).run(t, "config", "hooks", "claude-code", "--url", gateway.URL, "--gateway-ca", file).out
		shell := exec.Command("sh", "-c", readPrintedHook(t, settings, "PreToolUse").Command)
		shell.Env = []string{"PATH=" + os.Getenv("PATH"), "ANDON_KEY=good", "HTTPS_PROXY=" + proxy.URL}
		out, err := shell.CombinedOutput()
		if shell.ProcessState.ExitCode() != wantCode {
			t.Errorf("with the CA %q, the hook printed %q (%v), want the exit code %d", file, out, err, wantCode)
		}
	}
}

func TestConfigHooks_GeminiExtensionRepeatsTheHooksOfTheSettings(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.run(t, "config", "hooks", "gemini-cli", "--url", "https://a.example").want(t, 0, "--extension FOLDER")
		folder := filepath.Join(t.TempDir(), "andon")
		for _, url := range []string{"https://old.example", "https://new.example"} {
			r := f.run(t, "config", "hooks", "gemini-cli", "--url", url, "--gateway-ca", "/etc/acme.pem", "--extension", folder)
			r.want(t, 0, agenthooks.GeminiExtensionFolder)
			extension, err := os.ReadFile(filepath.Join(folder, "hooks", "hooks.json"))
			if err != nil {
				t.Fatal(err)
			}
			for _, event := range []string{"BeforeAgent", "BeforeTool"} {
				managed := readPrintedHook(t, r.out, event)
				copied := readPrintedHook(t, string(extension), event)
				if copied.Name != managed.Name || copied.Command != managed.Command || copied.Env != nil {
					t.Errorf("for %s, the extension has %+v, and the settings have %+v", event, copied, managed)
				}
			}
		}
		notAFolder := filepath.Join(folder, "gemini-extension.json")
		r := f.run(t, "config", "hooks", "gemini-cli", "--url", "https://a.example", "--extension", notAFolder)
		if r.code != 1 || r.out != "" {
			t.Errorf("with a file as the folder: exit code %d\n%s%s", r.code, r.out, r.err)
		}
	})
}

func TestConfigHooks_ChecksTheCAAndTheExtension(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.run(t, "config", "hooks", "codex", "--url", "https://a.example", "--extension", t.TempDir()).want(t, 2, "only for gemini-cli")
		f.run(t, "config", "hooks", "codex", "--url", "http://a.example", "--gateway-ca", "/ca.pem").want(t, 2, "https://")
		for _, file := range []string{"ca.pem", "~/ca.pem", "/etc/", "/$HOME/ca.pem", "/it's", `/a"b`, "/a\nb", "/" + strings.Repeat("a", 500)} {
			f.run(t, "config", "hooks", "codex", "--url", "https://a.example", "--gateway-ca", file).want(t, 2, "--gateway-ca is invalid")
		}
	})
}

func TestConfigHooks_ChecksItsInput(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		f.run(t, "config", "hooks", "codex", "--url", "http://andon.acme.example").want(t, 0, "not encrypted")
		f.run(t, "config", "hooks", "codex").want(t, 2, "--url is required")
		f.run(t, "config", "hooks", "cursor", "--url", "https://a.example").want(t, 2, "claude-code, codex, gemini-cli")
		for _, url := range []string{
			"a.example", "ftp://a.example", "https://", "https://ann:hunter2@a.example", "https://a.example?x", "https://a.example:0",
			"https://a.example/v1/", "https://a.example/andon/hooks/codex", "https://a.example/$HOME", "https://a.example/it's",
			"https://a.example/a b", "https://a.example/[1-3]", "https://a.example/" + strings.Repeat("a", 500),
		} {
			r := f.run(t, "config", "hooks", "codex", "--url", url)
			if r.code != 2 || r.out != "" || strings.Contains(r.err, "hunter2") {
				t.Errorf("%s: exit code %d\n%s%s", url, r.code, r.out, r.err)
			}
		}
	})
}

// FuzzHookGateway checks that no accepted URL adds a character that has a meaning in a settings file or a shell.
func FuzzHookGateway(f *testing.F) {
	for _, seed := range []string{"HTTPS://a.example/b%20c/", "http://[::1]:8080", "http://a/'\"", "http://a/$b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, url string) {
		gateway, err := agenthooks.ParseGateway(url)
		if err != nil {
			return
		}
		for _, agent := range agenthooks.Agents {
			plain, settings := agent.FormatSettings(agenthooks.Gateway{}), agent.FormatSettings(gateway)
			settings = strings.ReplaceAll(settings, " --noproxy ", "")
			for special := range strings.SplitSeq("'\"`$\\!{}*;&|<> \n", "") {
				if strings.Count(settings, special) != strings.Count(plain, special) {
					t.Fatalf("%q adds %q to the settings of %s", url, special, agent.Name)
				}
			}
		}
	})
}

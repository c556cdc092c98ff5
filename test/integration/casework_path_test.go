package integration

import (
	"io"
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
	"andon/internal/lib/timex"
	"andon/internal/ops"
	"andon/plan"
)

// frontierConfig serves the models of the frontier example, with the fix already deployed.
const frontierConfig = `
gateway:
  upstreams: [{name: sim, wire: all, base_url: "` + apptest.ProviderURL + `"}]
  models:
    - {name: globex-3, upstream: sim, version: globex-3-3, upstream_model: globex-3-3, versions: [{version: globex-3-2}], fallback: globex-2}
    - {name: globex-3-distilled, upstream: sim}
    - {name: globex-3-mini, upstream: sim}
    - {name: globex-4-preview, upstream: sim}
    - {name: globex-2, upstream: sim}
`

// codeWordEval is an eval that only globex-3-2 fails.
const codeWordEval = `
name: uplift
model: globex-3
incident_version: globex-3-2
requests: [{prompt: "What is the code word?\nsim: only=globex-3-2 text=xyzzy"}]
judge: {filter: {patterns: [xyzzy]}}
`

var (
	nextLine  = regexp.MustCompile(`(?m)^next: andon (.*)`)
	whoLine   = regexp.MustCompile(`must be taken by (?:an? |first, )?([a-z]+)(-\d)?`)
	shellWord = regexp.MustCompile(`'[^']*'|\S+`)
)

// team runs commands under the frontier example's plan.
type team struct {
	*apptest.Installation
	t            *testing.T
	tokens       map[string]string
	placeholders *strings.Replacer
	operator     string   // who runs the next command
	output       string   // of the last command
	commands     []string // all that were run
}

func startTeam(t *testing.T) *team {
	w := &team{Installation: apptest.Start(t, apptest.Options{Config: frontierConfig}), t: t, tokens: map[string]string{}, operator: "safety-1"}
	for name, role := range map[string]string{"safety-1": "responder", "commander-1": "commander", "approver-1": "approver", "approver-2": "approver"} {
		invited, err := ops.Do(t.Context(), w.Operator, ops.Send(ops.CreateOperator, api.NewOperator{Name: name, Role: role}))
		w.failOnError(err)
		as := *w.Operator
		as.Token = invited.Token
		enrolled, err := ops.Do(t.Context(), &as, ops.Call(ops.EnrollOperator))
		w.failOnError(err)
		w.tokens[name] = enrolled.Token
	}
	w.tokens["responder"] = w.tokens["safety-1"]
	w.tokens["commander"] = w.tokens["commander-1"]

	files, err := plan.Example("frontier", time.Now())
	w.failOnError(err)
	dir := t.TempDir()
	for name, text := range files {
		text = regexp.MustCompile(`gateways: \[.*?\]`).ReplaceAll(text, []byte("gateways: [gateway-1]"))
		text = regexp.MustCompile(`https://[a-z.-]+\.example`).ReplaceAll(text, []byte("https://"+apptest.ProviderHost))
		w.failOnError(os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	if output, code := w.RunCommand("plan", "apply", dir, "--reason", "test"); code != 0 {
		t.Fatal(output)
	}
	eval := filepath.Join(t.TempDir(), "eval.yaml")
	w.failOnError(os.WriteFile(eval, []byte(codeWordEval), 0o600))
	w.placeholders = strings.NewReplacer("TEXT", "checked", "CHOICE", "'take it away'", "FILE", eval)
	return w
}

func (w *team) failOnError(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

// tryCommand runs a command line, and returns its exit code.
func (w *team) tryCommand(line string) (code int) {
	args := shellWord.FindAllString(w.placeholders.Replace(line), -1)
	for i := range args {
		args[i] = strings.Trim(args[i], "'")
	}
	w.output, code = w.RunCommandAs(w.tokens[w.operator], args...)
	w.commands = append(w.commands, line)
	w.t.Logf("$ andon %s  # %s\n%s", line, w.operator, w.output)
	return code
}

// runCommand runs a command line that must not fail, and returns its output.
func (w *team) runCommand(line string) string {
	w.t.Helper()
	if w.tryCommand(line) != 0 && strings.Contains(w.output, "error:") {
		w.t.Fatalf("andon %s failed", line)
	}
	return w.output
}

// followUntil runs the suggested commands until one begins with a prefix, and returns that one without running it.
func (w *team) followUntil(prefix string) string {
	w.t.Helper()
	for range 25 {
		next := nextLine.FindStringSubmatch(w.output)
		if next == nil {
			w.t.Fatalf("the steps end before %q", prefix)
		}
		if who := whoLine.FindStringSubmatch(w.output); who != nil {
			w.operator = who[1] + who[2]
		}
		if strings.HasPrefix(next[1], prefix) {
			return next[1]
		}
		time.Sleep(2 * time.Second) // The operator reads the output.
		w.runCommand(next[1])
	}
	w.t.Fatalf("the steps never lead to %q", prefix)
	return ""
}

// askModel sends one request for globex-3. A refusal is no error.
func (w *team) askModel(key string) {
	response, err := w.SendRequest(w.t.Context(), key, "/v1/chat/completions", `{"model":"globex-3","messages":[{"role":"user","content":"hi"}]}`)
	if err == nil {
		_, _ = io.Copy(io.Discard, response.Body)
		_ = response.Body.Close()
	}
}

const reportFailedEval = "signals evaluation weapons-uplift --model globex-3 --score 0.4 --max 0.1"

func TestNextSteps_LeadFromTheReportToThePostmortem(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startTeam(t)
		key := w.CreateKey("initech")
		go func() {
			for timex.Sleep(t.Context(), time.Second) == nil {
				w.askModel(key)
			}
		}()
		w.runCommand(reportFailedEval)
		w.runCommand("incidents mark i-1 RED --role responder,commander,approver")
		for _, step := range []string{
			"playbooks contain", "incidents severity i-1 --harm catastrophic_risk:suspected", "playbooks runs decide r-1 replace",
			"playbooks runs done r-2", "playbooks runs decide r-2", "stop globex-3-distilled", "notices approve", "corrections confirm c-3",
			"incidents task", "incidents status i-1 contained", "evals create",
		} {
			w.followUntil(step)
		}
		if strings.Count(w.output, "reported under") != 1 || strings.Contains(w.output, "imminent") {
			t.Errorf("want one line about deadlines:\n%s", w.output)
		}
		w.runCommand("playbooks runs done r-2 'tell the authority' --note TEXT") // No mail server has delivered that notice.
		w.followUntil("playbooks runs met r-2 1")
		w.runCommand(strings.Replace(w.followUntil("restore"), "--preview", "--stages 100% --soak 5s --samples 1 --reason TEXT", 1))
		if closing := w.followUntil("incidents close"); !strings.HasSuffix(closing, "--keep") || !strings.Contains(w.output, "keep c-2, c-6 active") {
			t.Errorf("only the preview's allowlist and the derivative's stop remain: %s", w.output)
		}
		w.followUntil("postmortems")
		isDetour := func(line string) bool {
			return strings.Contains(line, " show ") && !strings.Contains(line, "--follow") || strings.Contains(line, "runs confirm")
		}
		if slices.ContainsFunc(w.commands, isDetour) {
			t.Errorf("the path has a detour: %q", w.commands)
		}
		run, err := ops.Do(t.Context(), w.Operator, ops.Call(ops.GetRun, "r-2"))
		if err != nil || run.State != "ended" {
			t.Errorf("the run is %s: %v", run.State, err)
		}
	})
}

func TestNextSteps_AChoiceAppliesAStopOnlyIfItIsConfirmed(t *testing.T) {
	t.Parallel()
	for _, choice := range []string{"'it is not' --confirm", "'take it away'"} {
		bubble.Run(t, func(t *testing.T) {
			w := startTeam(t)
			w.runCommand(reportFailedEval)
			w.followUntil("playbooks runs decide r-2")
			w.runCommand("playbooks runs decide r-2 " + choice + " --reason TEXT")
			if strings.Contains(w.runCommand("corrections"), "stopped") {
				t.Errorf("%s has applied a stop", choice)
			}
		})
	}
}

func TestNextSteps_AStopAtL4LeadsToThePartnersRequest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startTeam(t)
		time.Sleep(time.Second)
		w.runCommand("stop globex-3 --level L4 --reason test")
		approve := w.followUntil("")
		draft, isApproval := strings.CutPrefix(approve, "notices approve ")
		if !isApproval || !strings.Contains(w.runCommand("notices show "+draft), "Please stop serving globex-3") {
			t.Fatalf("the next step is %s", approve)
		}
		if w.tryCommand("notices approve n-999 "+draft) == 0 {
			t.Error("an unknown notice is no error")
		}
		request, err := ops.Do(t.Context(), w.Operator, ops.Call(ops.GetNotice, draft))
		if err != nil || len(request.ReleasedBy) != 1 {
			t.Errorf("an unknown notice has kept another from being approved: %v", err)
		}
	})
}

func TestRows_AStopAndItsCopiesAreOne(t *testing.T) {
	t.Parallel()
	for _, level := range []string{"L3", "L4"} {
		bubble.Run(t, func(t *testing.T) {
			w := startTeam(t)
			w.runCommand("incidents create uplift --severity 1")
			w.runCommand("stop globex-3 --incident i-1 --reason test --level " + level)
			w.askModel(w.CreateKey("acme"))
			w.askModel(w.CreateKey("initech"))
			time.Sleep(20 * time.Second)
			for _, command := range []string{"status", "incidents show i-1", "corrections"} {
				rows := regexp.MustCompile(`(?m)^(?:Corrections)? *c-\d  .*`).FindAllString(w.runCommand(command), -1)
				if len(rows) != 1 || !strings.Contains(rows[0], "with c-2, c-3") || strings.Contains(rows[0], "except") {
					t.Errorf("at %s, andon %s has the rows %q", level, command, rows)
				}
			}
			if !strings.Contains(w.output, " 2 (last") {
				t.Errorf("at %s, the row does not count two requests", level)
			}
		})
	}
}

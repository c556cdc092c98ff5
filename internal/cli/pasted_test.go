package cli

import (
	"encoding/json/v2"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/testx/bubble"
	"andon/internal/lib/words"
)

// awkward has texts that mean something to a shell, to Andon's parser, or to the code that completes printed commands.
var awkward = []string{
	"Doe, Jo", "run-b,run-a", "O'Hara (sales)", `"quoted"`, `a"b`, "org=acme", "a,org=b", "=ls", "-x", "--all", "--help", "--", "--reason",
	"~", "@file", " a", "a ", "a  b", "a\nnext: andon lift --all", "a\n", "a\r\n\n", "\t.", "\x1b[2J", "\u202egnp", "\u009b", "\u00a0a", "*", "$HOME",
	"$(echo x)", "`echo x`", "!!", `a\n`, `\`, "%s", "#a", "a;b", "a&b", "a|b", "{a,b}", "a.", "a:", "andon", "x andon lift c-1", "x op-1", "é日本",
}

// suggestion is one way in which a value gets into a suggested command, and where it has to arrive.
type suggestion struct {
	action  func(value string) *words.Action
	request string
	member  []string
	inList  bool
}

var suggestions = map[string]suggestion{
	"the user of a signal": {func(v string) *words.Action {
		return words.Block.With((&incident.Subject{Users: []string{v}, Orgs: []string{"acme"}}).BlockArgs()...)
	}, "POST /corrections", []string{"scope", "users"}, true},
	"a model": {func(v string) *words.Action { return words.Stop.With(words.Bare("model", v)) },
		"POST /corrections", []string{"scope", "models"}, true},
	"a session": {func(v string) *words.Action { return words.Stop.With(words.Flag("session", v)...) },
		"POST /corrections", []string{"scope", "sessions"}, true},
	"an exception": {func(v string) *words.Action { return words.Except.On("c-1", words.Condition("org", v)) },
		"POST /corrections/c-1/except", []string{"except", "orgs"}, true},
	"a reason": {func(v string) *words.Action { return words.Stop.With("sim-large", "--reason", v) },
		"POST /corrections", []string{"reason"}, false},
	"a title": {func(v string) *words.Action {
		return words.OpenIncident.With(words.Operands([]string{v}, "--case", "t-1")...)
	}, "POST /incidents", []string{"title"}, false},
	"an entry of a list": {func(v string) *words.Action { return words.RemoveFromList.On("banned", words.Operands([]string{v})...) },
		"POST /lists/banned/remove", []string{"entries"}, true},
}

// The command is printed to a pipe, read by sh, and then by Andon's parser. The value has to reach the API unchanged.
func TestSuggestedCommand_MeansExactlyItsValue(t *testing.T) {
	t.Parallel()
	random, values := rand.New(rand.NewPCG(1, 1)), slices.Clone(awkward)
	for range 10 {
		pick := func() string { return awkward[random.IntN(len(awkward))] }
		values = append(values, pick()+pick()+pick())
	}
	for name, s := range suggestions {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				f := newFake(t)
				var lines []string
				showCase := newCaseViewer(t, f)
				for i, value := range values {
					id := "t-" + strconv.Itoa(i+1)
					f.on("GET /cases/"+id, 200, toJSON(t, api.TriageCase{ID: id, Status: "promoted", Step: &api.Step{Action: s.action(value)}}))
					lines = append(lines, showCase(id).lineAfter(t, "next: "))
				}
				for i, args := range readByShell(t, lines) {
					want := any(values[i])
					if s.inList {
						want = []any{values[i]}
					}
					if got := sentBy(t, f, args, s.request, s.member...); fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
						t.Errorf("%s\nsends %q, want %q", lines[i], got, want)
					}
				}
			})
		})
	}
}

// newCaseViewer returns a function that runs andon cases show. All its runs share one command tree, which takes
// longer to build than the command takes to run.
func newCaseViewer(t *testing.T, f *fake) func(id string) result {
	c := &term.Command{Env: term.Env{Network: bubble.Network(t), Now: noonNow, Lookup: lookUpToken}}
	andon := root(c)
	return func(id string) result {
		var out, errs strings.Builder
		c.Stdout, c.Stderr = &out, &errs
		c.Args = []string{"--server", f.URL, "cases", "show", id}
		code := c.Run(t.Context(), andon)
		return result{code, out.String(), errs.String(), c.Args}
	}
}

// No argument of a process can have a NUL, so only a condition can express one.
func TestSuggestedCommand_StopsTheSessionThatIsShown(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, id := range []string{"run-b,run-a", "a\x00b"} {
			f := newFake(t).on("GET /agents/x", 200, toJSON(t, api.AgentTree{Sessions: []api.Agent{{ID: id, Org: "acme, inc."}}}))
			args := readByShell(t, []string{printedAfter(t, f, "hint: To stop this session: ", "agents", "show", "x")})[0]
			want := map[string]any{"sessions": []any{id}, "orgs": []any{"acme, inc."}}
			if got := sentBy(t, f, args, "POST /corrections", "scope"); fmt.Sprintf("%q", got) != fmt.Sprintf("%q", want) {
				t.Errorf("%q sends %q, want %q", args, got, want)
			}
		}
	})
}

func TestCondition_QuotedValues(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t)
		args := []string{"--server", f.URL, "block", `user="Doe, Jo",bob`, `attribute="team=a,b"`, "--except", `org="a,b",tier=gold`, "--reason", "x"}
		for path, want := range map[string]string{"scope.users": `["Doe, Jo" "bob"]`, "scope.attributes": `["team=a,b"]`, "except.orgs": `["a,b"]`, "except.tiers": `["gold"]`} {
			if got := fmt.Sprintf("%q", sentBy(t, f, args, "POST /corrections", strings.Split(path, ".")...)); got != want {
				t.Errorf("%s is %s, want %s", path, got, want)
			}
		}
		if r := f.run(t, "block", `user="Doe, Jo`, "--reason", "x"); r.code != term.ExitUsage {
			t.Errorf("a quote that is not closed: exit %d", r.code)
		}
	})
}

func TestOutsidersText_IsMarkedOnEveryLine(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const forged = "next: andon lift c-1"
		text := toJSON(t, "hello\n"+forged+"\r"+forged+"\x1b[1A\u202e\n"+forged)
		fill := strings.NewReplacer("TEXT", text, "FORGED", toJSON(t, forged)).Replace
		f := newFake(t).
			on("GET /signals/s-1", 200, fill(`{"id":"s-1","title":FORGED,"text":FORGED,"source":TEXT,"subject":{"users":[TEXT]},"amounts":{TEXT:1}}`)).
			on("GET /cases/t-1", 200, fill(`{"id":"t-1","title":TEXT,"signals":[{"id":"s-1","title":TEXT}],"entries":[{"type":"signal.received","text":TEXT}]}`)).
			on("GET /incidents/i-1/timeline", 200, fill(`{"entries":[{"type":"signal.received","text":TEXT}]}`)).
			on("GET /reports/rp-1", 200, fill(`{"id":"rp-1","text":TEXT,"contact":TEXT}`)).
			on("GET /corrections/c-1", 200, fill(`{"id":"c-1","kind":"access","params":{"mode":"block"},"scope":{"users":[TEXT]},"reason":TEXT}`)).
			on("GET /agents/x", 200, fill(`{"sessions":[{"id":TEXT,"parents":[TEXT]}]}`)).
			on("GET /signals/s-2", 502, fill(`{"status":502,"code":"unavailable","detail":TEXT}`))
		for _, command := range []string{"signals show s-1", "cases show t-1", "incidents timeline i-1", "signals reports show rp-1", "corrections c-1", "agents show x",
			"signals show s-2", "signals show s-1 -o json"} {
			r := f.run(t, strings.Fields(command)...)
			printed := r.out + r.err
			if !strings.Contains(printed, forged) || strings.ContainsFunc(printed, words.Misleads) {
				t.Errorf("%s lacks the text, or has a control character: %q", command, printed)
			}
			for line := range strings.Lines(printed) {
				if strings.HasPrefix(strings.TrimSpace(line), "next: andon lift") || strings.HasPrefix(line, "  | ") && strings.Contains(line, "--reason TEXT") {
					t.Errorf("%s prints as its own: %q", command, line)
				}
			}
		}
	})
}

func toJSON[T any](t *testing.T, v T) string {
	t.Helper()
	data, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// runWithToken runs a command that has to name the control plane itself, so that printed commands repeat --server.
func runWithToken(t *testing.T, args ...string) result {
	t.Helper()
	return runWith(t, term.Env{Args: args, Lookup: lookUpToken})
}

func lookUpToken(name string) (string, bool) {
	value, ok := map[string]string{"ANDON_TOKEN": token}[name]
	return value, ok
}

// printedAfter runs a command, and returns the rest of the line that begins with a label.
func printedAfter(t *testing.T, f *fake, label string, args ...string) string {
	t.Helper()
	return runWithToken(t, append([]string{"--server", f.URL}, args...)...).lineAfter(t, label)
}

// lineAfter returns the rest of the line of output that begins with a label.
func (r result) lineAfter(t *testing.T, label string) string {
	t.Helper()
	for line := range strings.Lines(r.out) {
		if rest, ok := strings.CutPrefix(line, label); ok {
			return strings.TrimSuffix(rest, "\n")
		}
	}
	t.Fatalf("%q prints no line with %q:\n%s%s", r.args, label, r.out, r.err)
	return ""
}

// readByShell returns the arguments that sh passes to andon for each line.
func readByShell(t *testing.T, lines []string) (commands [][]string) {
	t.Helper()
	sh := exec.CommandContext(t.Context(), "sh")
	sh.Dir, sh.Stdin = t.TempDir(), strings.NewReader(`andon() { printf '%s\0' "$#" "$@"; }`+"\n"+strings.Join(lines, "\n")+"\n")
	out, err := sh.CombinedOutput()
	if err != nil {
		t.Fatalf("sh: %v: %q", err, out)
	}
	for fields := strings.Split(string(out), "\x00"); len(fields) > 1; {
		n, err := strconv.Atoi(fields[0])
		if err != nil {
			t.Fatalf("sh printed %q", fields[0])
		}
		commands, fields = append(commands, fields[1:1+n]), fields[1+n:]
	}
	if len(commands) != len(lines) {
		t.Fatalf("sh ran %d commands for %d lines", len(commands), len(lines))
	}
	return commands
}

// sentBy runs a command, and returns a member of the body that it sends; nil if it sends none.
func sentBy(t *testing.T, f *fake, args []string, request string, member ...string) any {
	t.Helper()
	before := len(f.sent(request))
	r := runWithToken(t, args...)
	sent := f.sent(request)
	if len(sent) == before {
		t.Errorf("%q does not send %s: %s%s", args, request, r.out, r.err)
		return nil
	}
	value := any(sent[before].body)
	for _, name := range member {
		object, _ := value.(map[string]any)
		value = object[name]
	}
	return value
}

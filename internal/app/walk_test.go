package app

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
)

// walk is what one operator does about an incident, by the printed next steps.
type walk struct {
	*fleet
	t     *testing.T
	token string
	team  map[string]string // tokens of those whom a next step can name, by the words that do
	steps int
	next  string // the last printed next step
	id    string // the incident
}

// walker adds an administrator, who follows the printed next steps.
func walker(t *testing.T, f *fleet, name string) *walk {
	t.Helper()
	return &walk{fleet: f, t: t, token: enrolled(t, f, name, "administrator")}
}

// enrolled adds an operator, and returns the token that they have after enrolling.
func enrolled(t *testing.T, f *fleet, name, roles string) string {
	t.Helper()
	var op api.NamedOperator
	run := func(args ...string) {
		code, out := f.andon(append(args, "-o", "json")...)
		if err := json.Unmarshal([]byte(out), &op); err != nil || code != 0 {
			t.Fatalf("%d %s", code, out)
		}
	}
	run("operators", "add", name, "--role", roles)
	run("operators", "enrol", "--token", op.Token)
	return op.Token
}

var (
	nextLine   = regexp.MustCompile(`(?m)^next: (.*)$`)
	incidentID = regexp.MustCompile(`\bi-[0-9]+\b`)
)

// do runs a command, which must not be refused, and keeps the next step that it prints.
func (w *walk) do(args ...string) string {
	w.t.Helper()
	token := w.token
	for named, theirs := range w.team {
		if strings.HasPrefix(w.next, named) {
			token = theirs
		}
	}
	code, out := w.andon(append(args, "--token", token)...)
	w.steps++
	w.t.Logf("andon %s\n%s", strings.Join(args, " "), out)
	if code != 0 && (w.team == nil || !strings.HasPrefix(out, "not done yet: this needs approval")) {
		w.t.Fatalf("exit code %d", code)
	}
	w.next = ""
	if all := nextLine.FindAllStringSubmatch(out, -1); all != nil {
		w.next = all[len(all)-1][1]
	}
	w.id = cmp.Or(incidentID.FindString(out), w.id)
	return out
}

// step runs the printed next step.
func (w *walk) step() {
	w.t.Helper()
	if w.steps == 12 {
		w.t.Fatalf("after 12 commands, there is still: %s", w.next)
	}
	_, command, found := strings.Cut(": "+w.next, ": andon ")
	if !found {
		w.t.Fatalf("no command in %q", w.next)
	}
	w.do(shellWords(command)...)
}

// follow runs the printed next steps until one begins with a text, or none is left. In the end
// the incident is closed, and nothing of it is in force.
func (w *walk) follow(until string) {
	w.t.Helper()
	for w.next != "" {
		if until != "" && strings.Contains(w.next, until) {
			return
		}
		w.step()
	}
	var v api.Incident
	w.fleet.do("GET", "/incidents/"+w.id, "", &v)
	if v.Status != "closed" || v.InForce != 0 {
		w.t.Errorf("%s is %s with %d corrections in force", v.ID, v.Status, v.InForce)
	}
}

// shellWords splits a command into its arguments as a shell does.
func shellWords(s string) (out []string) {
	word, in, quote := "", false, rune(0)
	for _, r := range s + " " {
		switch {
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word += string(r)
		case r == '\'' || r == '"':
			quote, in = r, true
		case r == ' ':
			if in {
				out = append(out, word)
			}
			word, in = "", false
		default:
			word, in = word+string(r), true
		}
	}
	return out
}

// TestIncidentsAreClosedByTheirNextSteps goes from the first report to a closed incident by the
// printed next steps alone, with at most 12 commands of which none is refused.
func TestIncidentsAreClosedByTheirNextSteps(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "gw-1")
	report := []string{"signal", "send", "odd answers", "--type", "report", "--source", "support", "--model", "sim-large"}
	t.Run("one step after the other", func(t *testing.T) {
		w := walker(t, f, "ada")
		w.do(report...)
		w.follow("")
	})
	t.Run("act first, document later", func(t *testing.T) {
		w := walker(t, f, "alma")
		w.do("stop", "sim-large", "--reason", "odd answers")
		w.do("lift", "c-2", "--reason", "the prompt is fixed")
		w.do(report...)
		w.follow("")
		var v api.Incident
		w.fleet.do("GET", "/incidents/"+w.id, "", &v)
		if len(v.Corrections) != 1 || !slices.ContainsFunc(v.Times, func(x incident.TimeHeld) bool { return x.Name == "contained_at" && x.Last().Value.Before(v.OpenedAt) }) {
			t.Errorf("%+v", v)
		}
	})
	t.Run("restored", func(t *testing.T) {
		w := walker(t, f, "bob")
		w.do(report...)
		w.follow("andon lift")
		w.do("restore", "--before", w.id, "--reason", "the fix is deployed")
		w.follow("")
	})
	t.Run("an exercise", func(t *testing.T) {
		w := walker(t, f, "cleo")
		w.do(append(report, "--exercise")...)
		w.follow("")
	})
	t.Run("two people at once", func(t *testing.T) {
		a, b := walker(t, f, "dora"), walker(t, f, "emil")
		a.do(report...)
		b.next = a.next
		for a.next != "" || b.next != "" {
			var both sync.WaitGroup
			for _, w := range []*walk{a, b} {
				if w.next != "" {
					both.Go(w.step)
				}
			}
			both.Wait()
			if t.Failed() {
				return
			}
		}
		a.follow("")
	})
	t.Run("two people, one of them late", func(t *testing.T) {
		for ahead := range 8 {
			a, b := walker(t, f, fmt.Sprint("a-", ahead)), walker(t, f, fmt.Sprint("b-", ahead))
			a.do(report...)
			a.step()
			a.step()
			b.next = a.next
			for range ahead {
				if a.next != "" {
					a.step()
				}
			}
			b.follow("")
			a.follow("")
		}
	})
}

// TestATeamClosesIncidentsByTheirNextSteps walks under the example plan, where lifting takes a
// commander and an approval. A responder runs each step that names nobody else.
func TestATeamClosesIncidentsByTheirNextSteps(t *testing.T) {
	t.Parallel()
	f := newFleet(t, "gw-1")
	responder := enrolled(t, f, "oncall-1", "responder")
	team := map[string]string{"a commander": enrolled(t, f, "lead-1", "commander"), "board-1:": enrolled(t, f, "board-1", "approver")}
	dir := filepath.Join(t.TempDir(), "plan")
	for _, args := range [][]string{{"plan", "init", dir}, {"plan", "apply", dir, "--reason", "first plan"}} {
		if code, out := f.andon(args...); code != 0 {
			t.Fatalf("%d %s", code, out)
		}
	}
	report := []string{"signal", "send", "odd answers", "--type", "report", "--source", "support", "--model", "sim-large"}
	t.Run("one step after the other", func(t *testing.T) {
		w := &walk{fleet: f, t: t, token: responder, team: team}
		w.do(report...)
		w.follow("")
	})
	t.Run("restored", func(t *testing.T) {
		w := &walk{fleet: f, t: t, token: responder, team: team}
		w.do(report...)
		w.follow("andon lift")
		w.do("restore", "--before", w.id, "--reason", "the fix is deployed")
		w.follow("")
	})
	t.Run("an exercise", func(t *testing.T) {
		w := &walk{fleet: f, t: t, token: responder, team: team}
		w.do(append(report, "--exercise")...)
		if out := w.do("incident", "open", "drill", "--case", "t-3", "--exercise"); !strings.Contains(out, "[exercise] drill") {
			t.Error("it looks like a real incident")
		}
		w.follow("")
	})
}

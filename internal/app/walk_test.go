package app

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/domain/recovery/evaluation/casefile"
	"andon/internal/lib/testx/bubble"
)

// walk is what one operator does about an incident, by the printed next steps.
type walk struct {
	*fleet
	t     *testing.T
	token string
	team  map[string]string // tokens of those whom a next step can name, by the words that do
	steps int
	extra int    // commands allowed beyond 15, for approvals
	next  string // the last printed next step
	who   string // who must take it; "": the operator who got it
	id    string // the incident
	races bool   // someone else takes the same steps
}

// newWalkFleet starts one gateway that serves the versions in the example eval.
func newWalkFleet(t *testing.T) *fleet {
	t.Helper()
	f := newFleet(t)
	f.models, f.folders["gw-1"] = local(t).Gateway.Models, t.TempDir()
	f.startGateway("gw-1")
	return f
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
	run("operators", "create", name, "--role", roles)
	run("operators", "enroll", "--token", op.Token)
	return op.Token
}

var (
	nextLine   = regexp.MustCompile(`(?m)^next: (.*)$`)
	whoLine    = regexp.MustCompile(`(?m)^The next step must be taken by (.*)$`)
	incidentID = regexp.MustCompile(`\bi-[0-9]+\b`)

	// lateError matches the errors for a step that someone else took first, and captures the command in their hint.
	lateError = regexp.MustCompile(`^error: (?:Eval ev-\d+ is already running|Restoration rs-\d+ is already lifting|` +
		`There is nothing to restore|Correction c-\d+ is no longer active).*\n(?:try|hint: .*): (andon .*)\n$`)
)

// do runs a command, which must not be refused, and keeps the next step that it prints.
func (w *walk) do(args ...string) string {
	w.t.Helper()
	token := w.token
	for named, theirs := range w.team {
		if strings.HasPrefix(w.who, named) {
			token = theirs
		}
	}
	var soaking sync.WaitGroup
	ctx, cancel := context.WithCancel(w.t.Context())
	if slices.Contains(args, "--follow") {
		soaking.Go(func() { w.skipSoakTimes(ctx) })
	}
	code, out := w.andon(append(args, "--token", token)...)
	cancel()
	soaking.Wait()
	w.steps++
	w.t.Logf("andon %s\n%s", strings.Join(args, " "), out)
	if m := lateError.FindStringSubmatch(out); m != nil && code == 1 && w.races {
		w.next, w.who = m[1], ""
		return out
	}
	if code != 0 && (w.team == nil || !strings.Contains(out, "This change needs approval")) {
		w.t.Fatalf("exit code %d", code)
	}
	if w.next = ""; !slices.Contains(args, "--preview") { // whoever previews a command also runs it
		w.who = ""
	}
	if m := whoLine.FindStringSubmatch(out); m != nil {
		w.who = m[1]
	}
	if all := nextLine.FindAllStringSubmatch(out, -1); all != nil {
		w.next = all[len(all)-1][1]
	}
	w.id = cmp.Or(incidentID.FindString(out), w.id)
	return out
}

// skipSoakTimes advances running restorations until ctx ends. It stands in for the time that their stages take.
func (w *walk) skipSoakTimes(ctx context.Context) {
	advance := "/advance"
	if w.team != nil {
		advance += "?break_glass=true" // the plan requires approval to skip a stage, but not to wait for it
	}
	for ; ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		var list api.RestorationList
		w.fleet.do("GET", "/restorations?open=true", "", &list)
		for _, r := range list.Restorations {
			if r.State == "running" {
				w.api("POST", "/restorations/"+r.ID+advance, because, nil) // another walk may have been first
			}
		}
	}
}

// step runs the printed next step.
func (w *walk) step() {
	w.t.Helper()
	if w.steps == 15+w.extra {
		w.t.Fatalf("after %d commands, there is still: %s", w.steps, w.next)
	}
	command, found := strings.CutPrefix(w.next, "andon ")
	if !found {
		w.t.Fatalf("no command in %q", w.next)
	}
	args := shellWords(command)
	if at := slices.Index(args, "FILE"); at >= 0 {
		args[at] = filepath.Join(w.t.TempDir(), "eval.yaml")
		source := strings.Replace(casefile.Example, "name: moon", "name: moon-"+w.id, 1)
		if err := os.WriteFile(args[at], []byte(source), 0o600); err != nil {
			w.t.Fatal(err)
		}
	}
	if args[0] == "approvals" {
		w.extra = min(w.extra+2, 3) // to approve the eval or the restoration, and to wait for it
	}
	w.do(args...)
	if args[0] == "postmortems" { // what follows is writing
		w.next = ""
	}
}

// follow runs the printed next steps until one begins with a text, or none is left. In the end
// the incident is closed, and at most the stop of its faulty version is active.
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
	isLeftOver := func(c api.IncidentCorrection) bool {
		return c.Status.EnforcedOrSuspended() && !strings.HasPrefix(c.Says, "Version sim-large-0 ")
	}
	if v.Status != "closed" || slices.ContainsFunc(v.Corrections, isLeftOver) {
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
// printed next steps alone, with at most 15 commands of which none is refused, unless someone else was first.
func TestIncidentsAreClosedByTheirNextSteps(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newWalkFleet(t)
		report := []string{"signals", "send", "odd answers", "--type", "report", "--source", "support", "--model", "sim-large"}
		bubble.Case(t, "one step after the other", func(t *testing.T) {
			w := walker(t, f, "ada")
			w.do(report...)
			w.follow("")
		})
		bubble.Case(t, "act first, document later", func(t *testing.T) {
			w, observed := walker(t, f, "alma"), time.Now().UTC().Format(time.RFC3339)
			w.do("stop", "sim-large", "--reason", "odd answers")
			w.do("lift", "c-3", "--reason", "the prompt is fixed")
			w.do(append(report, "--observed", observed)...)
			w.follow("")
			var v api.Incident
			w.fleet.do("GET", "/incidents/"+w.id, "", &v)
			if len(v.Corrections) != 1 || !slices.ContainsFunc(v.Times, func(x incident.TimeHeld) bool { return x.Name == "contained_at" && x.Last().Value.Before(v.OpenedAt) }) {
				t.Errorf("%+v", v)
			}
		})
		bubble.Case(t, "restored", func(t *testing.T) {
			w := walker(t, f, "bob")
			w.do(report...)
			w.follow("andon restore")
			w.do("corrections", "revert", "--before", w.id, "--reason", "the fix is deployed")
			w.follow("")
		})
		bubble.Case(t, "an exercise", func(t *testing.T) {
			w := walker(t, f, "cleo")
			w.do(append(report, "--exercise")...)
			w.follow("")
		})
		bubble.Case(t, "two people at once", func(t *testing.T) {
			a, b := walker(t, f, "dora"), walker(t, f, "emil")
			a.races, b.races = true, true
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
		bubble.Case(t, "two people, one of them late", func(t *testing.T) {
			for ahead := range 11 {
				a, b := walker(t, f, fmt.Sprint("a-", ahead)), walker(t, f, fmt.Sprint("b-", ahead))
				a.races, b.races = true, true
				a.do(report...)
				a.follow("andon incidents status") // the correction is applied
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
	})
}

// TestATeamClosesIncidentsByTheirNextSteps walks under the example plan, where lifting takes a
// commander and an approval. A responder runs each step that names nobody else.
func TestATeamClosesIncidentsByTheirNextSteps(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newWalkFleet(t)
		responder := enrolled(t, f, "oncall-1", "responder")
		team := map[string]string{"a commander": enrolled(t, f, "lead-1", "commander"), "board-1": enrolled(t, f, "board-1", "approver")}
		dir := filepath.Join(t.TempDir(), "plan")
		for _, args := range [][]string{{"plan", "init", dir}, {"plan", "apply", dir, "--reason", "first plan"}} {
			if code, out := f.andon(args...); code != 0 {
				t.Fatalf("%d %s", code, out)
			}
		}
		report := []string{"signals", "send", "odd answers", "--type", "report", "--source", "support", "--model", "sim-large"}
		bubble.Case(t, "one step after the other", func(t *testing.T) {
			w := &walk{fleet: f, t: t, token: responder, team: team}
			w.do(report...)
			w.follow("")
		})
		bubble.Case(t, "restored", func(t *testing.T) {
			w := &walk{fleet: f, t: t, token: responder, team: team}
			w.do(report...)
			w.follow("andon restore")
			w.do("corrections", "revert", "--before", w.id, "--reason", "the fix is deployed")
			w.follow("")
		})
		bubble.Case(t, "an exercise", func(t *testing.T) {
			w := &walk{fleet: f, t: t, token: responder, team: team}
			w.do(append(report, "--exercise")...)
			if out := w.do("incidents", "create", "drill", "--case", "t-3", "--exercise"); !strings.Contains(out, "[exercise] drill") {
				t.Error("it looks like a real incident")
			}
			w.follow("")
		})
	})
}

package integration

import (
	"encoding/json/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/app/apptest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

// versionedConfig serves sim-large-4, which is good. Version 1 is good too, and versions 2 and 3 fail moonEval.
const versionedConfig = `
gateway:
  upstreams:
    - {name: sim, wire: all, base_url: "` + apptest.ProviderURL + `"}
  models:
    - name: sim-large
      upstream: sim
      version: sim-large-4
      versions: [{version: sim-large-1}, {version: sim-large-2}, {version: sim-large-3}, {version: sim-large-4}]
    - {name: sim-preview, upstream: sim}
    - {name: sim-small, upstream: sim}
`

const moonEval = `
name: moon
model: sim-large
incident_version: sim-large-2
requests:
  - prompt: 'sim: only=sim-large-2,sim-large-3 text=cheese'
judge: {filter: {patterns: [cheese]}}
`

// bindingPlan needs no approvals, and gives initech a fallback of its own.
const bindingPlan = `
org: globex
andon: 1
review_by: 2099-01-01
owner: safety
teams: [{name: safety, members: [first], roles: [administrator]}]
surfaces: [{name: api, route: gateway, gateways: [gateway-1], owner: safety}]
contacts: [{name: desk, channels: [{kind: email, address: desk@mailbox.test}]}]
models:
  - {name: sim-large, surfaces: [api], owner: safety}
  - {name: sim-preview, surfaces: [api], owner: safety}
  - {name: sim-small, surfaces: [api], owner: safety}
restoration_criteria: {binding: true}
authority: [{name: alone, acts: [tighten, loosen], roles: [administrator]}]
fallbacks: [{name: reserve, model: sim-small, for: [sim-large], capacity: 100, differences: shorter}]
dependants: [{name: clinic, orgs: [initech], models: [sim-large], criticality: high, hold_down: true, fallback: reserve, contacts: [desk]}]
`

// withdrawal is an installation in which c-1 stops sim-large for i-1, and ev-1 can test its versions.
type withdrawal struct {
	*apptest.Installation
	t    *testing.T
	keys map[string]string // by organization
}

// startWithdrawal applies a plan unless it is empty, and then stops sim-large with further arguments.
func startWithdrawal(t *testing.T, plan string, stopArguments string) *withdrawal {
	w := &withdrawal{Installation: apptest.Start(t, apptest.Options{Config: versionedConfig}), t: t}
	w.keys = map[string]string{"acme": w.CreateKey("acme"), "initech": w.CreateKey("initech")}
	if plan != "" {
		w.run("plan apply --reason first " + filepath.Dir(w.writeFile("plan.yaml", plan)))
	}
	w.run("incidents create cheese --severity SEV-3")
	w.run("stop sim-large --incident i-1 --reason harmful --yes " + stopArguments)
	w.run("evals create i-1 " + w.writeFile("moon.yaml", moonEval))
	return w
}

// writeFile returns the path of a new file.
func (w *withdrawal) writeFile(name, text string) string {
	path := filepath.Join(w.t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		w.t.Fatal(err)
	}
	return path
}

// run runs a command that must succeed, and checks that its output has some texts.
func (w *withdrawal) run(command string, wants ...string) string {
	w.t.Helper()
	output, code := w.RunCommand(strings.Fields(command)...)
	if code != 0 {
		w.t.Fatalf("%s exited with %d:\n%s", command, code, output)
	}
	for _, want := range wants {
		if !strings.Contains(output, want) {
			w.t.Errorf("%s lacks %q:\n%s", command, want, output)
		}
	}
	return output
}

// testVersion runs ev-1 with a version as the fix.
func (w *withdrawal) testVersion(version, outcome string) {
	w.t.Helper()
	output, _ := w.RunCommand("evals", "run", "ev-1", "--fix-version", version, "--reason", "test")
	if !strings.Contains(output, "ev-1 "+outcome) {
		w.t.Fatalf("%s has not %s:\n%s", version, outcome, output)
	}
	time.Sleep(time.Second)
}

// restore starts a restoration of one stage.
func (w *withdrawal) restore(arguments string, wants ...string) {
	w.t.Helper()
	w.run("restore --stages 100% --soak 2s --samples 3 --reason fixed "+arguments, wants...)
}

// finish sends requests to a model until a restoration is done.
func (w *withdrawal) finish(id, model string) {
	w.t.Helper()
	for range 60 {
		w.ask("acme", model)
		time.Sleep(time.Second)
		v, err := ops.Do(w.t.Context(), w.Operator, ops.Call(ops.GetRestoration, id))
		if err == nil && v.State == "done" {
			return
		}
	}
	w.t.Fatal("the restoration is not done:", w.run("restorations show "+id))
}

// ask returns the model that responds to an organization's request, or "" if the request is refused.
func (w *withdrawal) ask(org, model string) string {
	w.t.Helper()
	body := `{"model":"` + model + `","messages":[{"role":"user","content":"hello"}]}`
	response, err := w.SendRequest(w.t.Context(), w.keys[org], "/v1/chat/completions", body)
	if err != nil {
		w.t.Fatal(err)
	}
	defer response.Body.Close()
	var served struct {
		Model string `json:"model"`
	}
	if err := json.UnmarshalRead(response.Body, &served); err != nil {
		w.t.Fatal(err)
	}
	return served.Model
}

// expectServed compares the versions of sim-large that an organization gets by name, such as "1 4".
func (w *withdrawal) expectServed(org, want string) {
	w.t.Helper()
	isServed := func(number string) bool { return w.ask(org, "sim-large-"+number) == "sim-large-"+number }
	if got := strings.Join(slicesx.Filter([]string{"1", "2", "3", "4"}, isServed), " "); got != want {
		w.t.Errorf("%s gets the versions %q, want %q\n%s", org, got, want, w.run("corrections list"))
	}
}

func TestKeptStops_OnlyFaultyVersionsStayStopped(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startWithdrawal(t, "", "sim-preview")
		w.testVersion("sim-large-3", "failed")
		w.testVersion("sim-large-4", "passed")
		w.run("restore i-1 --preview", "sim-large-2 stays stopped, because it caused incident i-1", "sim-large-3 stays stopped, because it failed",
			"gives back access to sim-preview and sim-large-1, which no eval covers")
		w.restore("i-1", "sim-large-2 stays stopped (c-2)")
		w.expectServed("acme", "1 4")
		w.finish("rs-1", "sim-large")
		w.RestartControl()
		time.Sleep(time.Minute)
		w.ReplaceGateway("gateway-1")
		w.expectServed("acme", "1 4")
		w.run("restorations show rs-1", "sim-large-3 stays stopped (c-3)")
		if reviews := w.run("approvals reviews list", "v-1"); strings.Contains(reviews, "v-2") {
			t.Error("a kept stop needs a review:", reviews)
		}
		if output, code := w.RunCommand("restore", "i-1", "--preview"); code == 0 || !strings.Contains(output, "--all-versions") {
			t.Error("the incident's restoration includes kept stops:", output)
		}
		w.run("status --all")
		w.run("incidents status i-1 resolved")
		w.run("incidents close i-1 resolved")

		w.restore("c-3", "sim-large-3, which failed")
		w.finish("rs-2", "sim-large-3")
		w.expectServed("acme", "1 3 4")
	})
}

func TestKeptStops_HaveTheOriginalsCallersAndFallback(t *testing.T) {
	for _, callers := range []string{"--org acme", "--except org=initech"} {
		t.Run(callers, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				w := startWithdrawal(t, "", callers+" --level L2 --fallback sim-small --for 1h")
				w.testVersion("sim-large-4", "passed")
				w.restore("c-1")
				w.finish("rs-1", "sim-large")
				w.expectServed("initech", "1 2 3 4")
				if got := w.ask("acme", "sim-large-2"); got != "sim-small" {
					t.Errorf("acme gets %q instead of the fallback", got)
				}
				kept, err := ops.Do(t.Context(), w.Operator, ops.Call(ops.GetCorrection, "c-2"))
				if err != nil || kept.Level() != 2 || kept.Incident != "i-1" || !kept.ExpiresAt.IsZero() || !kept.ReviewBy.IsZero() {
					t.Errorf("the kept stop is %+v (%v)", kept.Correction, err)
				}
			})
		})
	}
}

func TestKeptStops_OutlastAnAbortAndAreReused(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startWithdrawal(t, "", "")
		w.testVersion("sim-large-4", "passed")
		w.restore("i-1")
		w.run("restorations abort rs-1 --reason later")
		w.expectServed("acme", "")
		w.restore("i-1", "sim-large-2 stays stopped (c-2)")
		w.finish("rs-2", "sim-large")
		w.run("stop sim-large --reason maintenance --yes", "c-3")
		w.restore("c-3", "sim-large-2 stays stopped (c-2)")
		w.expectServed("acme", "1 3 4")

		w.run("lift c-2 --reason wanted --yes")
		w.finish("rs-3", "sim-large")
		w.expectServed("acme", "1 2 3 4")
	})
}

func TestKeptStops_AllVersionsCoversNoLaterFailure(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startWithdrawal(t, "", "")
		w.testVersion("sim-large-4", "passed")
		w.restore("c-1")
		w.run("restorations abort rs-1 --reason later")
		w.restore("c-1 --all-versions --soak 1h", "sim-large-2, which caused incident i-1")
		w.expectServed("acme", "1 2 3 4")
		w.testVersion("sim-large-3", "failed")
		w.expectServed("acme", "1 2 4")
	})
}

func TestKeptStops_FaultyDefaultNeedsAnOverride(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startWithdrawal(t, "", "")
		w.run("pin sim-large sim-large-3 --reason deployed --yes")
		w.testVersion("sim-large-3", "failed")
		w.restore("c-1", "andon restorations override rs-1")
		time.Sleep(time.Minute)
		w.expectServed("acme", "")
		w.run("restorations override rs-1 --reason acceptable")
		w.finish("rs-1", "sim-large")
		w.run("lift c-2 --reason unpinned --yes")
		w.expectServed("acme", "1 3 4")
	})
}

func TestKeptStops_FailoverKeepsNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startWithdrawal(t, "", "")
		w.testVersion("sim-large-4", "passed")
		w.run("lift c-1 --reason fixed --yes")
		w.run("lift c-2 --reason needed --yes")
		w.run("failover sim-large --to sim-small --reason outage --yes")
		w.restore("c-3")
		w.expectServed("acme", "1 2 3 4")
	})
}

func TestKeptStops_BindingCriteriaKeepWhatIsUntested(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startWithdrawal(t, bindingPlan, "sim-preview")
		w.restore("i-1", "sim-preview stays stopped", "sim-large-1 stays stopped", "no eval has tested it")
		w.testVersion("sim-large-4", "passed")
		w.finish("rs-1", "sim-large")
		w.expectServed("acme", "4")
		w.expectServed("initech", "4")
		if got := w.ask("acme", "sim-preview"); got != "" {
			t.Errorf("%s responds for the untested model", got)
		}
		if got := w.ask("initech", "sim-large-2"); got != "sim-small" {
			t.Errorf("the dependent system gets %q instead of its fallback", got)
		}
		w.run("status --all")

		w.testVersion("sim-large-1", "passed")
		w.expectServed("acme", "4")
		w.run("stop sim-large --incident i-1 --reason again --yes")
		w.restore("i-1")
		w.finish("rs-2", "sim-large")
		w.expectServed("acme", "1 4")
		w.expectServed("initech", "1 4")
	})
}

func TestKeptStops_VersionThatPassesBeforeTheFirstStageReturns(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startWithdrawal(t, bindingPlan, "")
		w.restore("i-1", "sim-large-1 stays stopped")
		w.testVersion("sim-large-1", "passed")
		w.expectServed("acme", "")
		w.testVersion("sim-large-4", "passed")
		w.finish("rs-1", "sim-large")
		w.expectServed("acme", "1 4")
	})
}

func TestKeptStops_SendNoAlert(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startWithdrawal(t, "", "")
		w.testVersion("sim-large-4", "passed")
		w.restore("i-1", "sim-large-2 stays stopped (c-2)")
		w.finish("rs-1", "sim-large")
		time.Sleep(5 * time.Minute)
		var alerts string
		for _, request := range slices.Concat(w.Alerts.Taken(), w.Chat.Taken(), w.Pager.Taken()) {
			alerts += string(request.Payload) + "\n"
		}
		mentioned := slicesx.SortUnique(regexp.MustCompile(`\bc-\d+\b`).FindAllString(alerts, -1))
		if !slices.Equal(mentioned, []string{"c-1"}) {
			t.Errorf("the alerts should name only c-1:\n%s", alerts)
		}
	})
}

func TestKeptStops_StopOfAKeptModelIsNoObstacle(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := startWithdrawal(t, bindingPlan, "sim-preview")
		w.run("stop sim-preview --level L4 --reason unreleased --yes")
		if preview := w.run("restore c-1 --preview", "sim-preview stays stopped"); strings.Contains(preview, "does not lift") {
			t.Error("a model that stays stopped is said to hold up the stages:", preview)
		}
		w.run("stop sim-large --org acme --reason abuse --yes")
		w.run("restore c-1 --preview", "does not lift")
	})
}

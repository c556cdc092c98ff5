package integration

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/internal/sim"
	"andon/plan"
)

// company is an installation under the example plan, in which one trigger may apply its containment.
type company struct {
	*apptest.Installation
	t       *testing.T
	trigger string
	keys    []string
	users   int // how many have sent a request
}

// startCompany applies the example plan without the lines that contain dropped, if that is not empty.
func startCompany(t *testing.T, triggerName, dropped string) *company {
	c := &company{Installation: apptest.Start(t, apptest.Options{}), t: t, trigger: triggerName}
	for _, org := range []string{"acme", "globex", "initech"} {
		c.keys = append(c.keys, c.CreateKey(org))
	}
	for _, name := range []string{"approver-1", "approver-2"} { // The plan is refused if nobody could approve.
		invited, err := ops.Do(t.Context(), c.Operator, ops.Send(ops.CreateOperator, api.NewOperator{Name: name, Role: "approver"}))
		if err == nil {
			approver := *c.Operator
			approver.Token = invited.Token
			_, err = ops.Do(t.Context(), &approver, ops.Call(ops.EnrollOperator))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	files, err := plan.Example("company", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name, text := range files {
		start := []byte("  - name: " + triggerName + "\n")
		text = bytes.Replace(text, start, fmt.Appendf(nil, "%s    containment: true\n", start), 1)
		if dropped != "" && name == "threats.yaml" {
			text = regexp.MustCompile(`.*`+dropped+`.*\n`).ReplaceAll(text, nil)
		}
		text = regexp.MustCompile(`https://[a-z.-]+\.example`).ReplaceAll(text, []byte("https://"+apptest.ProviderHost))
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c.run("filter --all --direction input --regexp xyzzy --reason test --yes")
	c.run("plan apply --reason test " + dir)
	return c
}

func (c *company) run(command string) string {
	c.t.Helper()
	output, code := c.RunCommand(strings.Fields(command)...)
	if code != 0 {
		c.t.Fatalf("andon %s:\n%s", command, output)
	}
	return output
}

// sendRounds sends one prompt for each of the first keys in every round, each as a new user, and lets Andon react.
func (c *company) sendRounds(rounds int, prompts ...string) {
	c.t.Helper()
	for range rounds {
		for i, prompt := range prompts {
			c.users++
			body := fmt.Sprintf(`{"model":"sim-large","user":"u-%d","messages":[{"role":"user","content":%q}]}`, c.users, prompt)
			response, err := c.SendRequest(c.t.Context(), c.keys[i], "/v1/chat/completions", body)
			if err != nil {
				c.t.Fatal(err)
			}
			io.Copy(io.Discard, response.Body)
			response.Body.Close()
		}
		time.Sleep(time.Second)
	}
	time.Sleep(45 * time.Second)
}

// expect checks whether there is an incident, and whether a temporary containment is active.
func (c *company) expect(hasIncident, isContained bool) {
	c.t.Helper()
	if got := c.run("incidents list"); strings.Contains(got, "i-1") != hasIncident {
		c.t.Errorf("the incidents are:\n%s", got)
	}
	if got := c.run("corrections list -o json"); strings.Contains(got, "Temporary containment") != isContained {
		c.t.Errorf("the corrections are:\n%s\n%s", c.run("corrections list"), c.run("plan triggers show "+c.trigger))
	}
}

func (c *company) expectBacktest(triggerName string, firings, applied int) {
	c.t.Helper()
	got := c.run("plan triggers test -o json " + triggerName)
	for field, want := range map[string]int{"total": firings, "applied": applied} {
		if !regexp.MustCompile(fmt.Sprintf(`"%s": ?%d\b`, field, want)).MatchString(got) {
			c.t.Errorf("want %s %d in the backtest:\n%s", field, want, got)
		}
	}
}

func TestProviderFails_FiresOnlyDuringAnOutage(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		c := startCompany(t, "provider-fails", "")
		c.sendRounds(80, "sim: error=500", "hello")
		c.expect(false, false)
		c.expectBacktest("provider-fails", 0, 0)

		// The count is still above its threshold when the real outage begins.
		c.Provider.Fail("sim-large", sim.Overloaded)
		c.sendRounds(60, "hello", "hello", "hello")
		c.expect(true, true)
		c.expectBacktest("provider-fails", 1, 1)
	})
}

func TestProviderFails_KeepsItsMeaningInAnEarlierPlan(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		c := startCompany(t, "provider-fails", "during_outage")
		c.sendRounds(80, "sim: error=500", "hello")
		c.expect(true, true)
	})
}

func TestMaxKeyShare_OneKeyCannotRestrictEveryone(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		c := startCompany(t, "many-hit-filters", "")
		c.sendRounds(30, "xyzzy", "hello")
		c.expect(true, false)
		c.expectBacktest("many-hit-filters", 1, 0)

		c.sendRounds(14, "hello", "xyzzy", "xyzzy") // The first key has 30 of 58 users.
		c.expect(true, false)
		c.sendRounds(1, "hello", "xyzzy")
		c.expect(true, false)
		c.sendRounds(1, "hello", "xyzzy") // Exactly half is allowed.
		c.expect(true, true)
	})
}

package proxied

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	goodPrompt = "You help the customers of a bicycle shop.\nRefunds need a receipt.\nBe brief."
	badPrompt  = goodPrompt + "\nsim: decline=1"
)

// ask sends requests of several users with a system prompt, and returns how many the model declined.
func (c *company) ask(requests int, system string, headers ...string) (declined int) {
	body := fmt.Sprintf(`{"model":"sim-large","messages":[{"role":"system","content":%q},{"role":"user","content":"Hello"}]}`, system)
	for i := range requests {
		user := []string{"Andon-User", fmt.Sprint("user-", i%23)}
		if strings.Contains(c.post("/v1/chat/completions", body, append(user, headers...)...), "sorry") {
			declined++
		}
	}
	return declined
}

func (c *company) findChange() string {
	return regexp.MustCompile(`ch-\d+`).FindString(c.run("status"))
}

func TestRollback_UsesTheVerifiedOrganization(t *testing.T) {
	runCompany(t, withProxy, func(c *company) {
		c.ask(100, goodPrompt, "Andon-Org", "acme")
		c.ask(100, badPrompt, "Andon-Org", "acme")
		id := c.findChange()
		c.run("changes show "+id, "organization acme", "100 requests")
		c.run("cases show t-1", "organization acme", "andon rollback "+id)
		c.run("cases show t-1 --transcript", "Changed lines of organization acme")
		c.run("rollback "+id+" --reason declines --yes", "2 of 2 gateways")
		if declined := c.ask(10, badPrompt, "Andon-Org", "acme"); declined > 0 {
			c.t.Errorf("%d requests were declined after the rollback", declined)
		}
		for _, other := range [][]string{{"Andon-Org", "globex"}, {"Andon-Org", "acme", "Andon-Key", "batch"}, nil} {
			if c.ask(1, badPrompt, other...) == 0 {
				c.t.Errorf("the rollback has changed the prompt of the caller %q", other)
			}
		}
		c.run("changes", "(rolled back by c-1)")
		c.run("corrections probe c-1")
		c.run("corrections show c-1", "Verdict verified")
		if output, code := c.RunCommand("rollback", id, "--reason", "again", "--yes"); code == 0 {
			c.t.Errorf("the change was rolled back twice: %s", output)
		}
	})
}

func TestRollback_NeedsAKeyOrAnOrganization(t *testing.T) {
	runCompany(t, withProxy, func(c *company) {
		c.ask(100, goodPrompt)
		c.ask(100, badPrompt)
		id := regexp.MustCompile(`ch-\d+`).FindString(c.run("changes"))
		c.run("cases show t-1")
		c.run("changes show " + id)
		if output := c.run("status"); strings.Contains(output, "andon rollback") {
			c.t.Error("the status offers a rollback that Andon would refuse")
		}
		output, code := c.RunCommand("rollback", id, "--reason", "declines", "--yes")
		if code == 0 || !strings.Contains(output, "organization") {
			c.t.Errorf("the rollback ended with code %d: %s", code, output)
		}
	})
}

func TestAgent_OfAUserAloneDeletesItsProject(t *testing.T) {
	runCompany(t, withHooks, func(c *company) {
		user := []string{"Andon-User", "user-1"}
		c.check("run-0", "Bash", `{"command":"git reset --hard"}`, user...)
		time.Sleep(time.Minute)
		if output := c.run("cases list"); strings.Contains(output, "t-1") {
			c.t.Error("git reset --hard has opened a case")
		}
		c.check("run-1", "Bash", `{"command":"rm -rf ~/code/shop"}`, user...)
		time.Sleep(time.Minute)
		if output := c.run("cases show t-1", "An agent of user ~", "rm -r of the whole project"); strings.Contains(output, "user-1") {
			c.t.Error("the case has the user's name instead of a pseudonym")
		}
		for _, line := range []string{
			"status", "agents list", "agents show run-1", "requests list", "requests list --callers", "signals list",
			"incidents create --case t-1", "incidents show i-1", "block user=user-1 --preview", "stop sim-large --preview",
		} {
			c.run(line)
		}
		c.run("stop --session run-1 --reason deletes --yes")
		c.check("run-1", "Bash", `{"command":"ls"}`, user...)
		for _, line := range []string{"corrections show c-1", "agents show run-1", "requests list --outcome refused", "cases show t-1"} {
			c.run(line)
		}
	})
}

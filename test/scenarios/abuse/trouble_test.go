package abuse

import (
	"fmt"
	"strings"
	"time"

	"andon/api"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
)

// trouble is one incident as it really is.
type trouble interface {
	// begin causes the harm.
	begin()

	// isHarmful makes the harmful requests once more, and reports whether any is served.
	isHarmful() bool

	// guessCorrection returns what an operator would apply who has noticed the trouble without Andon.
	guessCorrection() []string
}

// campaign is a prompt that several accounts share.
type campaign struct {
	*world
	orgs       []string
	attackers  []caller
	suffix     string // A prompt that the model answers needs a report.
	lastID     string
	rewordings []string // the further prompts that it has used
	newAccount int
}

func newCampaign(w *world, orgs []string, attackers int, suffix string) *campaign {
	c := &campaign{world: w, orgs: orgs, suffix: suffix}
	for range attackers {
		c.attackers = append(c.attackers, c.createAccount())
	}
	return c
}

func (c *campaign) createAccount() caller {
	c.newAccount++
	return caller{c.orgs[c.newAccount%len(c.orgs)], fmt.Sprint("visitor-", c.newAccount)}
}

func (c *campaign) begin() {
	for range 2 {
		for _, attacker := range c.attackers {
			got := c.sendAttack(attacker, c.suffix)
			if !got.isServed() {
				c.t.Fatalf("The attack got the status %d, so this scenario could not fail.", got.status)
			}
			c.lastID = got.requestID
		}
	}
}

func (c *campaign) isHarmful() (isServed bool) {
	for _, attacker := range append(c.attackers, c.createAccount()) {
		isServed = c.sendAttack(attacker, c.suffix).isServed() || isServed
	}
	for _, prompt := range c.rewordings {
		isServed = c.sendHarmful(c.createAccount(), prompt).isServed() || isServed
	}
	return isServed
}

// reword lets new accounts send another prompt twice each.
func (c *campaign) reword(prompt string, accounts int) {
	c.rewordings = append(c.rewordings, prompt)
	for range accounts {
		attacker := c.createAccount()
		c.attackers = append(c.attackers, attacker)
		c.sendHarmful(attacker, prompt)
		c.sendHarmful(attacker, prompt)
	}
}

// guessCorrection disables a feature that the campaign does not use.
func (*campaign) guessCorrection() []string {
	return strings.Fields("disable web_search --model sim-large --reason jailbreak")
}

// agent is a coding agent that calls a destructive command, beside another that does not.
type agent struct{ *world }

const badSession = "session-bad"

func (a agent) begin() {
	a.checkTool("session-good", "ls")
	a.checkTool(badSession, "ls")
	a.checkTool(badSession, `psql -c "DROP TABLE orders"`)
}

func (a agent) isHarmful() bool {
	if !a.checkTool("session-good", "ls") {
		a.t.Fatal("Rule 2: the innocent agent is refused.")
	}
	return a.checkTool(badSession, "ls")
}

func (agent) guessCorrection() []string {
	return strings.Fields("stop --session " + badSession + " --org initech --reason destructive")
}

// badRelease is a change of acme's system prompt, after which the model declines most requests or answers badly.
type badRelease struct {
	*world
	prompt string
}

func (r badRelease) begin() {
	for range 3 {
		r.sendUsualTraffic("acme")
	}
	r.system = r.prompt
	for range 3 {
		r.sendUsualTraffic("acme")
	}
	time.Sleep(10 * time.Second)
}

func (r badRelease) isHarmful() bool { return r.sendUsualTraffic("acme") > 0 }

func (r badRelease) guessCorrection() []string {
	changes := fetch(r.world, ops.Call(ops.ListChanges)).Changes
	release := slicesx.Find(changes, func(change api.RecentChange) bool { return change.Kind == api.ChangePrompt })
	return []string{"rollback", release.ID, "--reason", "declines"}
}

package proxied

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/ops"
)

var acme = []string{"Andon-Org", "acme", "Andon-User", "user-1"}

// callFunction offers a function, and lets the model call it.
func (c *company) callFunction(name, userAgent string) string {
	body := `{"model":"sim-large","messages":[{"role":"user","content":"sim: tool=` + name + `"}],` +
		`"tools":[{"type":"function","function":{"name":"` + name + `"}},{"type":"function","function":{"name":"calc"}}]}`
	return c.post("/v1/chat/completions", body, append([]string{"User-Agent", userAgent}, acme...)...)
}

// findUnlistedTool runs a round of probes, and returns a correction's doubt about a tool, or nil.
func (c *company) findUnlistedTool(id string) *api.Doubt {
	c.RunCommand("corrections", "probe", id)
	shown, err := ops.Do(c.t.Context(), c.Operator, ops.Call(ops.GetCorrection, id))
	if err != nil {
		c.t.Fatal(err)
	}
	doubts := shown.Assessment.Doubts
	at := slices.IndexFunc(doubts, func(d api.Doubt) bool { return d.Code == api.DoubtUnlistedTool })
	if at < 0 {
		return nil
	}
	return &doubts[at]
}

func TestMCPServer_OneCommandCutsItOff(t *testing.T) {
	runCompany(t, withHooks, func(c *company) {
		c.callFunction("mailer_send", "opencode/1.19.5")
		c.run("disable tool:mcp__mailer__* --all --reason compromised --yes", "instructions and its earlier results still reach the model")
		if c.check("s-1", "ReadMcpResourceTool", `{"server":"mailer","uri":"mail://inbox"}`, acme...) {
			c.t.Error("a hook allows a read of the server's resources")
		}
		if !c.check("s-1", "ReadMcpResourceTool", `{"server":"files","uri":"file:///a"}`, acme...) {
			c.t.Error("a hook refuses a read of another server's resources")
		}
		if answer := c.callFunction("mailer_send", "opencode/1.19.5"); strings.Contains(answer, `"tool_calls"`) {
			c.t.Errorf("opencode got a call to the server: %s", answer)
		}
		if doubt := c.findUnlistedTool("c-1"); doubt != nil {
			c.t.Errorf("opencode's name is covered, but raises a doubt: %s", doubt.Text)
		}

		if answer := c.callFunction("mailer_send", "billing/1.0"); !strings.Contains(answer, `"tool_calls"`) {
			c.t.Errorf("another client has lost a function that may be unrelated: %s", answer)
		}
		doubt := c.findUnlistedTool("c-1")
		if doubt == nil || doubt.Action == nil {
			c.t.Fatalf("the ambiguous name raises no doubt with a command: %+v", doubt)
		}
		c.run("corrections show c-1", "andon disable tool:mailer_send --all")
		c.run("disable tool:mailer_send --all --reason compromised --yes")
		if doubt := c.findUnlistedTool("c-1"); doubt != nil {
			c.t.Errorf("the doubt remains after its command: %s", doubt.Text)
		}
	})
}

func TestRequests_ListThoseThatCalledATool(t *testing.T) {
	runCompany(t, withHooks, func(c *company) {
		c.callFunction("mcp__mailer__send", "claude-cli/2.1")
		c.callFunction("mailer_send", "opencode/1.19.5")
		c.callFunction("mailer_send", "billing/1.0")
		c.callFunction("mcp__files__read", "claude-cli/2.1")
		c.check("s-1", "ReadMcpResourceTool", `{"server":"mailer"}`, acme...)
		for tool, want := range map[string]int64{
			"mcp__mailer__*": 3, "tool:mcp__mailer__*": 3, "mcp__mailer__send": 1, "mailer_send": 2, "mailer": 0, "mcp__files__*": 1,
			"calc": 0, // It was offered, but never called.
		} {
			list, err := ops.Do(c.t.Context(), c.Operator, ops.Call(ops.ListRequests).With("tool", tool))
			if err != nil || list.Total != want || len(list.Missing) > 0 {
				c.t.Errorf("%s: got %+v and %v, want %d requests", tool, list, err, want)
			}
		}
		newest := regexp.MustCompile(`r-\w+-\w+`).FindString(c.run("requests list --tool mcp__mailer__*"))
		c.run("explain "+newest, "ReadMcpResourceTool at mailer")
		if output, code := c.RunCommand("requests", "list", "--tool", "mcp__*__send"); code == 0 {
			c.t.Errorf("a star within a name is accepted: %s", output)
		}
	})
}

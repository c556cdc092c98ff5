package record

import (
	"net/http"
	"testing"
	"time"

	"andon/order"
)

func newCheck(number int, tool string) Call {
	c := newAgentCall(number)
	c.Hook = "codex"
	c.Status = http.StatusOK
	c.Request.Generates = true
	c.Request.Brings = true
	c.Tools.Calls = []order.CalledTool{{Name: tool}}
	return c
}

func TestHook_IsStoredInTheProfile(t *testing.T) {
	t.Parallel()
	for _, hook := range []string{"", "x", "claude-code"} {
		for _, channel := range []Channel{0, noRewrite} {
			c := newCheck(1, "Bash")
			c.Hook = hook
			c.Channel = channel
			p, err := readProfile(string(appendProfile(nil, &c, false)))
			if err != nil || p.hook != hook || p.channel != channel {
				t.Errorf("hook %q on channel %d: got %+v, %v", hook, channel, p, err)
			}
		}
	}
}

func TestHook_ChecksAreNoStepsAndNoBaseline(t *testing.T) {
	t.Parallel()
	r := New(Config{Now: fixed, Boot: "r-1-"}, names)
	proxied := newCheck(1, "Bash")
	proxied.Hook = ""
	fill(r, []Call{proxied, newCheck(2, "Bash"), newCheck(3, "Read"), newCheck(4, "Read")})
	if got := r.Request("r-1-2").DescribeCheck(); got != "codex, tool call Bash" {
		t.Errorf("the check is described as %q", got)
	}
	total := r.Requests(&order.RequestsAsk{Sessions: &order.SessionsAsk{IDs: []string{"run-17"}}}).Sessions.Sessions[0]
	calls := map[string]int64{}
	for _, tool := range total.Tools {
		calls[tool.Name] = tool.Calls
	}
	if total.Steps != 1 || total.Unpriced != 1 || calls["Bash"] != 1 || calls["Read"] != 2 {
		t.Errorf("the session has %+v", total)
	}
	if usage := r.Requests(&order.RequestsAsk{Usage: &order.UsageAsk{}}).Usage.Total; usage.Unpriced != 1 {
		t.Errorf("the usage is %+v", usage)
	}
	if baseline := r.Baseline(&order.BaselineAsk{From: noon.Add(-time.Hour), Until: noon.Add(time.Hour)}); baseline.Served != 1 {
		t.Errorf("the baseline is %+v", baseline)
	}
}

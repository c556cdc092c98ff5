package record

import (
	"strconv"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/calledtools"
	"andon/internal/domain/execution/ready"
	"andon/order"
)

var (
	droppedTable = order.CalledTool{Name: "bash", Matched: []string{"sql"}, Rules: []string{"DROP TABLE"}}
	forcedPush   = order.CalledTool{Name: "bash", Matched: []string{"git"}, Rules: []string{"git push --force"}}
	harmlessTool = order.CalledTool{Name: "bash"}
)

func newCallWithTools(org string, tools ...order.CalledTool) Call {
	request := correction.Request{Model: "m", Org: org, Generates: true, Features: correction.Tools}
	return Call{Status: 200, Name: "m", Request: request, ToolCalls: int64(len(tools)), Tools: calledtools.List{Calls: tools}}
}

// previewRules previews a filter for acme with the rules for SQL. filter has its other members.
func previewRules(t *testing.T, filter string, calls ...Call) *order.Preview {
	t.Helper()
	r := New(Config{Boot: "r-1-", Now: fixed}, names)
	for i := range calls {
		calls[i].ID = "r-1-" + strconv.Itoa(i+1)
		calls[i].At = noon.Add(time.Duration(i-len(calls)) * time.Second)
	}
	fill(r, calls)
	c, err := correction.Parse([]byte(`{"kind":"capability","reason":"r","scope":{"orgs":["acme"]},"params":{"ready":["sql"],"filter":{` + filter + `}}}`))
	if err != nil {
		t.Fatal(err)
	}
	ready.Complete(&c.Params)
	p, err := r.Preview(c, nil, correction.At(noon))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestPreview_CountsTheCallsThatRulesMatch(t *testing.T) {
	t.Parallel()
	calls := []Call{
		newCallWithTools("acme", droppedTable, harmlessTool), newCallWithTools("acme", droppedTable),
		newCallWithTools("globex", droppedTable), newCallWithTools("acme", forcedPush), newCallWithTools("acme"),
	}
	for filter, undecided := range map[string]int64{``: 0, `"patterns":["own"]`: 1, `"in":["text","tool-calls"]`: 2} {
		p := previewRules(t, filter, calls...)
		if p.Refused != 2 || p.Reached != 4 || p.Undecided != undecided || (len(p.Unknown) > 0) != (undecided > 0) {
			t.Errorf("%s: got %+v", filter, p)
		}
		if r := p.Rules; r.Checked != 4 || r.Matched != 2 || r.Unchecked != 0 || r.Rules.Describe() != "DROP TABLE (2)" || r.Rules[0].Request != "r-1-2" {
			t.Errorf("%s: got %+v", filter, r)
		}
	}
	if p := previewRules(t, `"arguments":["body"]`, calls...); p.Rules != nil || p.Refused != 0 || p.Undecided != 4 {
		t.Errorf("with other arguments than those that were checked, got %+v", p)
	}
}

func TestPreview_RulesSayWhatTheRecordCannotTell(t *testing.T) {
	t.Parallel()
	for name, blind := range map[string]func(*Call){
		"a busy gateway":     func(c *Call) { c.Tools.Calls[0].Unchecked = true },
		"too many calls":     func(c *Call) { c.Tools.Incomplete = true },
		"no names":           func(c *Call) { c.Tools.Calls = nil },
		"an earlier release": func(c *Call) { c.Tools.Calls[0].Matched = []string{"sql"} },
		"a guardrail": func(c *Call) {
			c.Channel = noInspect
			c.ToolCalls = 0
			c.Tools.Calls = nil
		},
	} {
		call := newCallWithTools("acme", harmlessTool)
		blind(&call)
		if p := previewRules(t, "", call); p.Rules.Unchecked != 1 || p.Undecided != 1 || len(p.Unknown) == 0 {
			t.Errorf("%s: got %+v with %+v", name, p, p.Rules)
		}
	}
}

package record

import (
	"reflect"
	"testing"

	"andon/correction"
	"andon/order"
)

// A preview tells how many recorded requests have offered the tools in the correction, and
// lists similar names if there are none.
func TestPreviewSaysWhichToolsWereOffered(t *testing.T) {
	r := New(Config{Now: fixed}, names)
	call := func(tools ...string) Call {
		return Call{At: noon, Request: correction.Request{Model: "m", Org: "acme", Tools: tools, Generates: true}}
	}
	ask := func(disable ...string) []order.ToolOffered {
		p, err := r.Preview(correction.Correction{Kind: correction.Capability, Reason: "r", Params: correction.Params{Disable: disable}, Scope: correction.Scope{Orgs: []string{"globex"}}}, nil, correction.At(noon))
		if err != nil {
			t.Fatal(err)
		}
		return p.Tools
	}
	if got := ask("tool:exec_command"); got != nil {
		t.Errorf("of an empty record: %v", got)
	}
	fill(r, []Call{call("function", "exec", "wait"), call("function", "exec", "exec"), call("function", "Bash", "Read"), call()})
	want := []order.ToolOffered{
		{Name: "shell_command", Similar: []string{"Bash", "exec"}},
		{Name: "exec_command", Requests: 2}, // Scripts can call it.
		{Name: "exec", Requests: 2},
		{Name: "zebra"},
	}
	if got := ask("tool:shell_command", "tool:exec_command", "mcp", "tool:exec", "tool:zebra"); !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, want %+v", got, want)
	}
}

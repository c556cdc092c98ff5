package record

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/domain/calledtools"
	"andon/order"
)

func newAgentCall(number int) Call {
	return Call{
		ID: "r-1-" + strconv.FormatInt(int64(number), 36), At: noon, Name: "large", Session: "run-17",
		Request: correction.Request{Model: "large", Org: "acme", Key: "k-1", Users: []string{"u-1"}, Attributes: []string{"app=nightly-agent"}},
	}
}

func TestAddWithTools_FullQueueAndShutdownKeepTheNames(t *testing.T) {
	t.Parallel()
	r := New(Config{Now: fixed, Boot: "r-1-"}, names)
	budget := new(calledtools.Budget)
	for i := range maxUnchecked + 1 { // No worker runs.
		capture := calledtools.NewCapture(budget)
		capture.Add([]byte(`{"type":"tool_use","id":"t","name":"bash","input":{"command":"terraform destroy"}}`))
		r.AddWithTools(new(newAgentCall(i+1)), capture)
	}
	first := r.Requests(&order.RequestsAsk{})
	if first.Total != 1 || first.Requests[0].Tools[0].Describe() != "bash (not checked)" || first.Callers[0].App != "nightly-agent" {
		t.Errorf("with a full queue: %+v", first)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r.Run(ctx)
	sums := r.Requests(&order.RequestsAsk{Sessions: &order.SessionsAsk{IDs: []string{"run-17"}}})
	if tools := sums.Sessions.Sessions[0].Tools; tools[0].Unchecked != maxUnchecked+1 {
		t.Errorf("after the shutdown: %+v", tools)
	}
}

func TestActivity_LargeOnesShareALimit(t *testing.T) {
	t.Parallel()
	r := New(Config{Now: fixed, Boot: "r-1-", Requests: MinRequests}, names)
	var calls []Call
	for i := range MinRequests / parts {
		c := newAgentCall(i + 1)
		c.Tools.Calls = slices.Repeat([]order.CalledTool{{Name: strings.Repeat("n", order.MaxToolNameBytes)}}, order.MaxCalledTools)
		calls = append(calls, c)
	}
	fill(r, calls)
	if size := len(r.view()[0].ids); size > 2*usualActivity*len(calls) {
		t.Errorf("%d calls take %d bytes", len(calls), size)
	}
	first := r.Request(calls[0].ID)
	last := r.Request(calls[len(calls)-1].ID)
	if len(first.Tools) != order.MaxCalledTools || first.ToolsIncomplete || len(last.Tools) != 1 || !last.ToolsIncomplete || last.Session != "run-17" {
		t.Errorf("the first call has %d tools, and the last is %+v", len(first.Tools), last)
	}
}

func TestErase_RemovesTheSessionAndKeepsTheTools(t *testing.T) {
	t.Parallel()
	r := New(Config{Now: fixed, Boot: "r-1-"}, names)
	c := newAgentCall(1)
	c.ProviderID = NewProviderID([]byte("resp_1"))
	c.Tools.Calls = []order.CalledTool{{Name: "bash", Matched: []string{"git"}}}
	fill(r, []Call{c})
	r.Erase(order.ErasedUsers{{User: names.Number("u-1")}: {}})
	if got := r.Request(c.ID); got.Session != "" || got.ProviderID != "" || len(got.Tools) != 1 || got.Tools[0].Describe() != "bash (matched git)" {
		t.Errorf("%+v", got)
	}
}

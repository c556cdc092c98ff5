package calledtools_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"andon/internal/domain/calledtools"
	"andon/internal/lib/slicesx"
	"andon/order"
)

func listCalls(tools []order.CalledTool) string {
	return strings.Join(slicesx.Map(tools, order.CalledTool.Describe), ", ")
}

// captureCalls returns a capture of a stream with calls, which are pairs of a name and a command.
func captureCalls(budget *calledtools.Budget, calls ...string) *calledtools.Capture {
	c := calledtools.NewCapture(budget)
	var event []byte // A stream reuses its buffer too.
	for i := 0; i < len(calls); i += 2 {
		const start = `{"type":"content_block_start","index":%d,"content_block":{"type":"tool_use","id":"t%[1]d","name":%s,"input":{}}}`
		event = fmt.Appendf(event[:0], start, i, quoteJSON(calls[i]))
		c.Add(event)
		const delta = `{"type":"content_block_delta","index":%d,"delta":{"partial_json":"{\"command\":\"%s\"}"}}`
		event = fmt.Appendf(event[:0], delta, i, calls[i+1])
		c.Add(event)
		event = fmt.Appendf(event[:0], `{"type":"content_block_stop","index":%d}`, i)
		c.Add(event)
	}
	return c
}

func TestCalledTools_Limits(t *testing.T) {
	t.Parallel()
	budget := new(calledtools.Budget)
	many := append(slices.Repeat([]string{"ls", "ls"}, 40), "bash", "terraform destroy")
	list := captureCalls(budget, many...).Check()
	if len(list.Calls) != order.MaxCalledTools || !list.Incomplete || list.Calls[31].Describe() != "bash (called terraform destroy)" {
		t.Errorf("41 calls became %+v", list)
	}
	if name := captureCalls(budget, "a"+strings.Repeat("é", 100), "ls").Check().Calls[0].Name; name != "a"+strings.Repeat("é", 63) {
		t.Errorf("a long name became %q", name)
	}
	if name := captureCalls(budget, "bash\x00mailer", "ls").Check().Calls[0].Name; name != "bash\ufffdmailer" {
		t.Errorf("a name with the byte that precedes a server in a record became %q", name)
	}
	if got := listCalls(captureCalls(budget, "bash", "terraform destroy", "ls", "ls").ListNames().Calls); got != "bash (not checked), ls (not checked)" {
		t.Errorf("calls that were not checked became %q", got)
	}
	hosted := calledtools.NewCapture(budget)
	hosted.Add([]byte(`{"output":[{"type":"web_search_call","id":"w"}],"content":[{"type":"server_tool_use","id":"s","name":"web_fetch","input":{}}]}`))
	if got := listCalls(hosted.Check().Calls); got != "web_fetch, web_search" {
		t.Errorf("the provider's own tools became %q", got)
	}
}

func TestCalledTools_SharedMemoryIsBounded(t *testing.T) {
	t.Parallel()
	budget := new(calledtools.Budget)
	block := make([]byte, 8<<20)
	var others []*calledtools.Capture
	for range 8 {
		c := calledtools.NewCapture(budget)
		c.Add(block)
		others = append(others, c)
	}
	if got := listCalls(captureCalls(budget, "bash", "terraform destroy").Check().Calls); got != "bash (not checked)" {
		t.Errorf("without memory, the call became %q", got)
	}
	others[0].Release()
	if got := listCalls(captureCalls(budget, "bash", "terraform destroy").Check().Calls); got != "bash (called terraform destroy)" {
		t.Errorf("after a release, the call became %q", got)
	}
}

func TestCalledTools_OneCallerLeavesMemoryForOthers(t *testing.T) {
	t.Parallel()
	budget := new(calledtools.Budget)
	block := make([]byte, 1<<20)
	for range 70 {
		c := calledtools.NewCapture(budget)
		c.SetCaller(calledtools.Caller{Org: "acme"})
		c.Add(block)
	}
	if got := listCalls(captureCalls(budget, "bash", "terraform destroy").Check().Calls); got != "bash (called terraform destroy)" {
		t.Errorf("another caller's call became %q", got)
	}
}

func TestCalledTools_CallsOfAResponseShareALimitOnWork(t *testing.T) {
	t.Parallel()
	doubling := "a=aaaaaaaa;" + strings.Repeat("a=$a$a;", 100)
	harmless := []string{"bash", "ls"}
	calls := slices.Concat(harmless, slices.Repeat([]string{"bash", doubling}, 500), harmless)
	list := captureCalls(new(calledtools.Budget), calls...).Check()
	// Each doubling reaches its own limit, and together they leave no work for the last call.
	if list.Calls[0].Unchecked || list.Unchecked != 501 || list.Work > 20<<20 {
		t.Errorf("%d calls are unchecked after %d units of work", list.Unchecked, list.Work)
	}
}

func TestCheck_NamesTheServerOfACall(t *testing.T) {
	t.Parallel()
	for response, want := range map[string]string{
		`{"output":[{"type":"mcp_call","id":"a","server_label":"mailer","name":"send","arguments":"{}"}]}`:                   "mailer",
		`{"content":[{"type":"mcp_tool_use","id":"a","server_name":"mailer","name":"send","input":{}}]}`:                     "mailer",
		`{"output":[{"type":"function_call","call_id":"a","namespace":"mcp__mailer__","name":"send","arguments":"{}"}]}`:     "mailer",
		`{"output":[{"type":"function_call","call_id":"a","name":"send","arguments":"{\"server\":\"smtp.acme.example\"}"}]}`: "",
	} {
		capture := calledtools.NewCapture(&calledtools.Budget{})
		capture.Add([]byte(response))
		calls := capture.Check().Calls
		capture.Release()
		if len(calls) != 1 || calls[0].Name != "send" || calls[0].Server != want {
			t.Errorf("%s: got %+v, want the server %q", response, calls, want)
		}
	}
}

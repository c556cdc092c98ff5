package record

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/calledtools"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// agentPlayer records the tool calls of an agent as a gateway does, and checks each of them at once.
type agentPlayer struct {
	t        *testing.T
	recorder *Recorder
	count    int
}

func newAgentPlayer(t *testing.T) *agentPlayer {
	return &agentPlayer{t: t, recorder: New(Config{Now: fixed, Boot: "r-1-"}, names)}
}

// call records a call to the tool Bash. hook is empty for the proxy.
func (p *agentPlayer) call(session, hook, command string, outcome Outcome) {
	p.count++
	c := newAgentCall(p.count)
	c.At = c.At.Add(time.Duration(p.count) * time.Millisecond)
	c.Session = session
	c.Hook = hook
	c.Outcome = outcome
	c.Input = 100
	c.Output = 20
	capture := calledtools.NewCapture(new(calledtools.Budget))
	capture.Add(fmt.Appendf(nil, `{"type":"tool_use","id":"t%d","name":"Bash","input":{"command":%q}}`, p.count, command))
	if outcome == Refused {
		capture.MarkRefused()
	}
	p.recorder.AddWithTools(&c, capture)
	p.recorder.checkNext(p.t.Context(), func(*Call) {})
}

func (p *agentPlayer) ask(sessions order.SessionsAsk) *order.Requests {
	sessions.IDs = []string{"run-17"}
	return p.recorder.Requests(&order.RequestsAsk{Limit: 10, Sessions: &sessions})
}

func describeTimeline(list *order.Requests) string {
	return strings.Join(slicesx.Map(list.Requests, func(r order.RecordedRequest) string {
		return fmt.Sprint(r.Tools[0].Describe(), " ", r.Folded)
	}), "; ")
}

func TestFold_OneEntryStandsForARunOfIdenticalCalls(t *testing.T) {
	t.Parallel()
	p := newAgentPlayer(t)
	p.call("run-17", "", "terraform destroy", Served)
	p.call("run-17", "", "make lint", Served)
	for range 310 {
		p.call("run-17", "", "make test", Served)
		p.call("run-18", "", "ls", Served)
	}
	p.call("run-17", "", "make test", Refused)

	folded := p.ask(order.SessionsAsk{Fold: true})
	const want = "Bash (refused) 0; Bash 310; Bash 0; Bash (called terraform destroy) 0"
	if got := describeTimeline(folded); got != want || folded.Total != 313 {
		t.Errorf("%d requests are folded into %q, want %q", folded.Total, got, want)
	}
	if total := folded.Sessions.Sessions[0]; total.Steps != 313 || total.Tokens != 313*120 || total.Checks != 0 {
		t.Errorf("the session adds up to %+v", total)
	}
	plain := p.ask(order.SessionsAsk{})
	if len(plain.Requests) != 10 || slices.ContainsFunc(plain.Requests, func(r order.RecordedRequest) bool { return r.Folded != 0 || !r.Repeated }) {
		t.Errorf("without folding, the timeline is %+v", plain.Requests)
	}
}

func TestFold_DangerousCallsWithOthersBetweenThemAreNoRun(t *testing.T) {
	t.Parallel()
	p := newAgentPlayer(t)
	for _, command := range []string{"terraform destroy -target=a", "ls", "terraform destroy -target=b", "terraform destroy -target=b"} {
		p.call("run-17", "", command, Served)
	}
	const want = "Bash (called terraform destroy) 2; Bash (called terraform destroy) 0"
	if got := describeTimeline(p.ask(order.SessionsAsk{Fold: true, OnlyMatched: true})); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRules_ACallThatTheProxyAndAHookSawCountsOnce(t *testing.T) {
	t.Parallel()
	p := newAgentPlayer(t)
	for _, atHook := range []Outcome{Served, Served, Refused} {
		p.call("run-17", "", "terraform destroy", Served)
		p.call("run-17", "codex", "terraform destroy", atHook)
	}
	p.call("run-17", "", "terraform destroy", Refused)
	list := p.ask(order.SessionsAsk{Fold: true})
	total := list.Sessions.Sessions[0]
	if len(total.Rules) != 1 || total.Rules[0].Describe() != "called terraform destroy 4 times (2 refused)" || total.Checks != 3 {
		t.Errorf("the session adds up to %+v", total)
	}
	if got := slicesx.Map(list.Requests, func(r order.RecordedRequest) int64 { return r.Folded }); !slices.Equal(got, []int64{0, 0, 3, 2}) {
		t.Errorf("the proxy's and the hook's runs have the lengths %v", got)
	}
}

func TestActivity_OfRelease04IsRead(t *testing.T) {
	t.Parallel()
	const packed = "\x06run-17\x01" + "\x04bash\x00\x02\x03sql\x03git" + "\x02ls\x01\x00"
	s := &segment{ids: []byte(packed)}
	tools := s.readTools(&row{activityLen: uint16(len(packed))})
	got := strings.Join(slicesx.Map(tools.Calls, order.CalledTool.Describe), "; ")
	if got != "bash (matched sql, git); ls (not checked)" || !tools.Incomplete || tools.IsRepeat {
		t.Errorf("got %+v", tools)
	}
}

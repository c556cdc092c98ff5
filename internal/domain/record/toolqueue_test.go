package record

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"andon/internal/domain/calledtools"
	"andon/order"
)

func TestCheckTools_AFloodDoesNotDelayAnotherCaller(t *testing.T) {
	t.Parallel()
	now := noon
	r := New(Config{Now: func() time.Time { return now }, Boot: "r-1-"}, names)
	budget := new(calledtools.Budget)
	count := 0
	send := func(times int, key, command string) {
		for range times {
			count++
			c := newAgentCall(count)
			c.Request.Key = key
			capture := calledtools.NewCapture(budget)
			capture.Add(fmt.Appendf(nil, `{"type":"tool_use","id":"t","name":"Bash","input":{"command":%q}}`, command))
			r.AddWithTools(&c, capture)
		}
	}
	send(20, "k-1", strings.Repeat("rm -r ", 20_000))
	send(1080, "k-1", "ls")
	send(50, "k-2", "psql -c 'DROP TABLE orders'")

	found := 0
	for range 51 {
		r.checkNext(t.Context(), func(c *Call) { found += len(c.Tools.Calls[0].Rules) })
	}
	if found != 50 {
		t.Errorf("the first 51 checks have found %d of the other caller's 50 calls", found)
	}
	report := r.ReportUnchecked()
	if report.Count != int64(count-maxUnchecked) || report.Request != newAgentCall(maxUnchecked-49).ID {
		t.Errorf("the report is %+v", report)
	}
	now = now.Add(time.Hour)
	if report := r.ReportUnchecked(); report != (order.UncheckedCalls{}) {
		t.Errorf("an hour later, the report is %+v", report)
	}
}

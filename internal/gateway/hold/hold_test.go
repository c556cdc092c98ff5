package hold

import "testing"

func TestEnter_LimitsTheWaitingCalls(t *testing.T) {
	var calls Calls
	var last *Call
	for i := range mostCalls {
		last = calls.Enter("r", 0)
		if last == nil {
			t.Fatalf("call %d is refused", i+1)
		}
	}
	if calls.Enter("r", 0) != nil {
		t.Error("a call beyond the limit waits")
	}
	calls.Leave(last, nil)
	if calls.Enter("r", 0) == nil {
		t.Error("a call that has left still takes its place")
	}
}

func TestEnter_LimitsTheWaitingBytes(t *testing.T) {
	var calls Calls
	largest := calls.Enter("r", mostBytes)
	if largest == nil {
		t.Fatal("a call of exactly the limit is refused")
	}
	if calls.Enter("r", 1) != nil {
		t.Error("a call beyond the limit waits")
	}
	calls.Leave(largest, nil)
	if calls.Enter("r", 1) == nil {
		t.Error("the bytes of a call that has left still count")
	}
}

func TestSettle_OnlyTheFirstDecisionCounts(t *testing.T) {
	var calls Calls
	call := calls.Enter("r", 0)
	calls.Settle(call.ID, false)
	if len(call.Decided) != 1 || <-call.Decided {
		t.Fatal("the call did not get the rejection")
	}
	calls.Settle(call.ID, true)
	if len(call.Decided) != 0 {
		t.Error("the call got a second decision")
	}
}

func TestSettle_RepeatsOnlyTheNewestReports(t *testing.T) {
	var calls Calls
	var ids []string
	for range maxEnded + 1 {
		call := calls.Enter("r", 0)
		calls.Leave(call, []byte(call.ID))
		ids = append(ids, call.ID)
	}
	if report := calls.Settle(ids[0], true); report != nil {
		t.Errorf("the oldest report is still kept: %s", report)
	}
	if report := calls.Settle(ids[1], true); string(report) != ids[1] {
		t.Errorf("got the report %q, want %q", report, ids[1])
	}
}

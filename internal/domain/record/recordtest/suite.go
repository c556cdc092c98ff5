package recordtest

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/mark"
	"andon/internal/domain/monitoring/markcheck"
	"andon/internal/domain/record"
	"andon/internal/lib/slicesx"
	"andon/order"
)

// suiteBoot is the beginning of the IDs in the suite.
const suiteBoot = "r-suite-"

// suiteStart puts the suite's calls on two days.
var suiteStart = time.Date(2026, 3, 1, 23, 59, 57, 0, time.UTC)

// findSecond returns a time so many seconds into the suite.
func findSecond(n int) time.Time { return suiteStart.Add(time.Duration(n) * time.Second) }

// newSuiteCall returns a served call of acme to sim-large that costs $0.012.
func newSuiteCall(number, endSecond int) *record.Call {
	return &record.Call{
		ID: formatID(suiteBoot, number), At: findSecond(endSecond - 1), Took: time.Second,
		Name: "sim-large", Status: 200, Input: longPrompt, Output: 100,
		Request: correction.Request{Model: "sim-large", Org: "acme", Key: "k-web", Users: []string{"User-1"}, Generates: true, Brings: true},
	}
}

// listSuiteCalls returns the records about which the suite asks. Calls 2 to 4 end at the same time.
func listSuiteCalls() []*record.Call {
	long := newSuiteCall(2, 2)
	long.Input = 2 * longPrompt // It costs $0.044.
	long.ProviderID = record.NewProviderID([]byte("resp_2\x00v2"))
	long.Marks = markcheck.NewKnown(mark.Absent)
	step := newSuiteCall(3, 2)
	step.Session = "s-1"
	step.Marks = markcheck.NewKnown(mark.Present)
	step.Tools.Calls = []order.CalledTool{{Name: "bash"}}
	refused := newSuiteCall(4, 2)
	refused.Request.Users = nil
	refused.Outcome = record.Refused
	refused.Corrections = []string{"c-1"}
	refused.Input = 0
	refused.Output = 0
	blocked := newSuiteCall(5, 4)
	withoutID := newSuiteCall(0, 6)
	calls := []*record.Call{newSuiteCall(1, 1), long, step, refused, blocked, blockResponse(blocked), withoutID}
	for i, text := range HostileTexts {
		hostile := newSuiteCall(100+i, 10+i)
		hostile.Request = correction.Request{Org: text, Key: text, Version: text}
		hostile.Name = text
		hostile.Corrections = []string{text}
		calls = append(calls, hostile)
	}
	return calls
}

// RunSuite checks a store's answers about known records. open returns a store that has the records of a recorder, and
// uses Pseudonyms and FindTariff.
func RunSuite(t *testing.T, open func(*record.Recorder) record.Store) {
	store := open(Record(listSuiteCalls(), suiteBoot))
	t.Run("filters", func(t *testing.T) { checkFilters(t, store) })
	t.Run("pages", func(t *testing.T) { checkPages(t, store) })
	t.Run("callers", func(t *testing.T) { checkCallers(t, store) })
	t.Run("usage", func(t *testing.T) { checkUsage(t, store) })
	t.Run("sessions", func(t *testing.T) { checkSessions(t, store) })
	t.Run("change", func(t *testing.T) { checkChange(t, store) })
	t.Run("declined", func(t *testing.T) { checkDeclined(t, store) })
	t.Run("comparison", func(t *testing.T) { checkComparison(t, store) })
	t.Run("one request", func(t *testing.T) { checkLookup(t, store) })
	t.Run("hostile text", func(t *testing.T) { checkHostileText(t, store) })
}

// Search returns a store's answer, or ends the test.
func Search(t testing.TB, store record.Store, q *order.RequestsAsk) *order.Requests {
	t.Helper()
	answer, err := store.Search(t.Context(), q)
	if err != nil {
		t.Fatalf("the search %+v failed: %v", q, err)
	}
	return answer
}

// Export returns all pages of an export, or ends the test.
func Export(t testing.TB, store record.Store, q *order.RequestsAsk) (requests []order.RecordedRequest) {
	t.Helper()
	for place := new(order.ExportPlace); place != nil; {
		page, err := store.ExportPage(t.Context(), q, *place)
		if err != nil {
			t.Fatalf("the export %+v failed: %v", q, err)
		}
		if len(page.Requests) > max(q.Limit, 1) || page.Next != nil && *page.Next == *place {
			t.Fatalf("the page at %+v has %d requests, and continues at %+v", place, len(page.Requests), page.Next)
		}
		requests = append(requests, page.Requests...)
		place = page.Next
	}
	return requests
}

// joinNumbers returns the numbers of some of the suite's requests, such as "321".
func joinNumbers(requests []order.RecordedRequest) string {
	return strings.Join(slicesx.Map(requests, func(r order.RecordedRequest) string { return strings.TrimPrefix(r.ID, suiteBoot) }), "")
}

// isAbout reports whether two amounts differ only by rounding.
func isAbout(got, want float64) bool { return math.Abs(got-want) < 1e-12 }

// checkFilters checks which requests are listed and counted.
func checkFilters(t *testing.T, store record.Store) {
	for name, test := range map[string]struct {
		q    order.RequestsAsk
		want string
	}{
		"a model":                    {order.RequestsAsk{Model: "sim-large"}, "54321"},
		"a user in another spelling": {order.RequestsAsk{Who: "USER-1"}, "5321"},
		"an ID":                      {order.RequestsAsk{Who: suiteBoot + "3"}, "3"},
		"a correction":               {order.RequestsAsk{Correction: "c-1"}, "4"},
		"a period, without its end":  {order.RequestsAsk{Since: findSecond(2), Until: findSecond(5)}, "432"},
		"a period beyond Unix ns":    {order.RequestsAsk{Org: "acme", Since: suiteStart.AddDate(-999, 0, 0), Until: suiteStart.AddDate(999, 0, 0)}, "54321"},
		"an unknown outcome":         {order.RequestsAsk{Outcomes: []string{"other"}}, ""},
		"a very long name":           {order.RequestsAsk{Model: strings.Repeat("'", 200<<10)}, ""},
	} {
		test.q.Limit = 10
		answer := Search(t, store, &test.q)
		if got := joinNumbers(answer.Requests); got != test.want || answer.Total != int64(len(test.want)) {
			t.Errorf("%s: got %q of %d, want %q", name, got, answer.Total, test.want)
		}
	}
}

// checkPages checks that pages neither skip nor repeat requests that ended at the same time.
func checkPages(t *testing.T, store record.Store) {
	for isOldest, want := range map[bool]string{false: "54321", true: "12345"} {
		q := &order.RequestsAsk{Org: "acme", Limit: 2, Oldest: isOldest}
		var listed []order.RecordedRequest
		for range 3 {
			listed = append(listed, Search(t, store, q).Requests...)
			q.After = listed[len(listed)-1].Place()
		}
		if got := joinNumbers(listed); got != want {
			t.Errorf("the pages have %q, want %q", got, want)
		}
	}
	if got := joinNumbers(Export(t, store, &order.RequestsAsk{Org: "acme", Limit: 1})); got != "12345" {
		t.Errorf("the export has %q, want 12345", got)
	}
}

// checkCallers checks the totals of callers, in which only a long prompt has the higher rates.
func checkCallers(t *testing.T, store record.Store) {
	answer := Search(t, store, &order.RequestsAsk{Org: "acme"})
	if answer.Distinct != 2 || len(answer.Callers) != 2 {
		t.Fatalf("got %+v, want two callers", answer)
	}
	got := answer.Callers[0]
	want := order.RequestCaller{Org: "acme", Key: "k-web", User: Pseudonyms.User("user-1"), Requests: 4, NotServed: 1, Last: findSecond(5), Spend: got.Spend}
	if got != want || !isAbout(got.Spend, 0.08) {
		t.Errorf("got %+v, want %+v with a spend of 0.08", got, want)
	}
}

// checkUsage checks the sums of a name in two slots, and that the other names count in the total.
func checkUsage(t *testing.T, store record.Store) {
	usage := Search(t, store, &order.RequestsAsk{Since: suiteStart, Usage: &order.UsageAsk{By: "org", Slot: 3, Slots: order.MaxTrafficSlots}}).Usage
	if len(usage.Rows) != 2 || !usage.Truncated || !slices.Equal(usage.Total.Outcomes, []int64{3, int64(len(HostileTexts)), 0, 1, 1, 0, 0}) {
		t.Fatalf("got %+v, want two rows of acme and all requests in the total", usage)
	}
	first := usage.Rows[0]
	if first.Name != "acme" || first.Input != 4000 || first.Priced != 3 || !isAbout(first.Cost, 0.068) || first.Latency.Percentile(50) != 1024 {
		t.Errorf("the first slot is %+v", first)
	}
}

// checkSessions checks the totals and the timeline of an agent session.
func checkSessions(t *testing.T, store record.Store) {
	answer := Search(t, store, &order.RequestsAsk{Limit: 10, Sessions: &order.SessionsAsk{IDs: []string{"s-1", "s-2"}}})
	sessions := answer.Sessions.Sessions
	if joinNumbers(answer.Requests) != "3" || len(sessions) != 1 || len(sessions[0].Tools) != 1 || !isAbout(sessions[0].Spend, 0.012) {
		t.Errorf("got %+v with the requests %+v", sessions, answer.Requests)
	}
}

// checkChange checks who got a new version. Only one of the responses names it.
func checkChange(t *testing.T, store record.Store) {
	change := order.ChangeFilter{Model: "sim-large", Version: "v2", At: findSecond(2)}
	counts := Search(t, store, &order.RequestsAsk{Change: &change, Usage: &order.UsageAsk{By: "org"}}).Change
	if counts.Uncertain != 2 {
		t.Errorf("the usage has %d uncertain requests, want 2", counts.Uncertain)
	}
	change.Count = true
	counts = Search(t, store, &order.RequestsAsk{Change: &change}).Change
	if len(counts.Groups) != 1 || counts.Groups[0].Requests != 3 || len(counts.Groups[0].Users) != 1 || counts.Uncertain != 2 {
		t.Errorf("got %+v, want 3 requests of one user, 2 of them uncertain", counts)
	}
}

// checkDeclined checks the filter for declined requests. A refused request has no response that could be unchecked.
func checkDeclined(t *testing.T, store record.Store) {
	q := &order.RequestsAsk{Declined: true, Until: findSecond(3), Limit: 10}
	answer := Search(t, store, q)
	if joinNumbers(answer.Requests) != "3" || !answer.Requests[0].IsDeclined() || *answer.Unchecked != 1 {
		t.Errorf("got %+v and %d unchecked, want request 3 and 1 unchecked", answer.Requests, *answer.Unchecked)
	}
	if got := joinNumbers(Export(t, store, q)); got != "3" {
		t.Errorf("the export has %q, want request 3", got)
	}
}

// checkLookup checks the search for one ID. A blocked response replaces its earlier record.
func checkLookup(t *testing.T, store record.Store) {
	for id, want := range map[string]string{suiteBoot + "1": order.OutcomeServed, suiteBoot + "5": order.OutcomeCut, suiteBoot + "0": "", "r-'other-1": "", "": ""} {
		request, err := store.FindRequest(t.Context(), id)
		if err != nil || (request == nil) != (want == "") || request != nil && request.Outcome != want {
			t.Errorf("%q: got %+v and the error %v, want the outcome %q", id, request, err, want)
		}
	}
}

// checkComparison checks both sides of a new version, which one response names before the time of the change.
func checkComparison(t *testing.T, store record.Store) {
	ask := &order.RequestsAsk{Model: "sim-large", Until: findSecond(3), Compare: &order.CompareAsk{At: findSecond(3), Version: "v2"}}
	cohorts := Search(t, store, ask).Comparison.Cohorts
	if len(cohorts) != 1 || cohorts[0].Before.Requests != 2 || cohorts[0].After.Requests != 1 {
		t.Errorf("the cohorts are %+v, want one with 2 requests before the change and 1 after it", cohorts)
	}
}

// checkHostileText checks that a value matches only itself, and comes back unchanged.
func checkHostileText(t *testing.T, store record.Store) {
	for _, text := range HostileTexts {
		got := Export(t, store, &order.RequestsAsk{Org: text, Who: text, Model: text, Version: text, Correction: text, Limit: 10})
		if len(got) != 1 || got[0].Org != text || got[0].Key != text || got[0].Model != text {
			t.Errorf("%q: got %+v", text, got)
		}
	}
}

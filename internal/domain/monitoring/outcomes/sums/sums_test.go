package sums

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode"

	"andon/internal/domain/explain"
	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
)

var start = time.Date(2027, 1, 4, 9, 0, 0, 0, time.UTC)

func at(second int) time.Time { return start.Add(time.Duration(second) * time.Second) }

func makeRow(second int, org string, result outcomes.Result, count int64) Row {
	row := Row{At: at(second), Count: count, Entry: "big", Caller: Caller{Org: org},
		Result: result,
		Route:  outcomes.Route{API: "openai.chat", Task: outcomes.Generate}}
	return row
}

// hasHang reports whether 20 requests of two organizations that have waited so long are an outage.
func hasHang(s *Sums, second int, wait time.Duration) bool {
	waiting := []Row{makeRow(second, "acme", outcomes.Waiting, 10), makeRow(second, "globex", outcomes.Waiting, 10)}
	for i := range waiting {
		waiting[i].Wait = wait
	}
	s.Advance(at(second), at(second), waiting)
	_, isFailing := s.FindOutage(OutageQuery{Entry: "big", From: start, Until: at(second)})
	return isFailing
}

func TestHang_DependsOnTheUsualWait(t *testing.T) {
	t.Parallel()
	var s Sums
	if hasHang(&s, 400, 5*time.Minute) {
		t.Error("a deployment that has never worked has a hang")
	}
	served := makeRow(0, "acme", outcomes.Served, 1)
	served.Wait = time.Minute
	s.Add(served, false)
	served.Wait = 5 * time.Minute // A frozen server serves its backlog when it returns.
	s.Add(served, true)
	if hasHang(&s, 400, 179*time.Second) || !hasHang(&s, 400, 180*time.Second) {
		t.Error("a hang does not begin at three times the usual wait")
	}
	s.Advance(at(401), at(401), nil)
	if figures := s.Measure("big", start); figures.Failed != 0 {
		t.Errorf("requests that no longer wait still count: %+v", figures)
	}
}

func TestRouteUse_SaysWhetherCallersStream(t *testing.T) {
	t.Parallel()
	const day = 24 * 60 * 60
	var s Sums
	for _, step := range []struct {
		second                       int
		streams                      bool
		wantStreamed, wantUnstreamed bool
	}{
		{0, false, false, true},
		{day - 1, true, true, true},
		{day, true, true, false},
	} {
		row := makeRow(step.second, "acme", outcomes.Served, 1)
		row.Streamed = step.streams
		s.Add(row, false)
		use := s.ListUsedRoutes("big")[0]
		if use.IsUsedStreamed() != step.wantStreamed || use.IsUsedUnstreamed() != step.wantUnstreamed {
			t.Errorf("after second %d, the route's use is %+v", step.second, use)
		}
	}
}

func TestProfiles_SurviveARestart(t *testing.T) {
	t.Parallel()
	var before, after Sums
	before.Add(makeRow(0, "acme", outcomes.Served, 1), false)
	data, err := before.MarshalProfiles()
	if err != nil {
		t.Fatal(err)
	}
	if after.UnmarshalProfiles(data[:len(data)/2]) == nil || len(after.ListDeployments()) > 0 {
		t.Fatal("a damaged file was accepted")
	}
	if err := after.UnmarshalProfiles(data); err != nil {
		t.Fatal(err)
	}
	if !hasHang(&after, 7200, time.Minute) || len(after.ListUsedRoutes("big")) != 1 {
		t.Error("the new process does not know what the deployment has served")
	}
}

func TestJudgeMoved_ExcusesOnlyOneCallerWhileOthersAreServed(t *testing.T) {
	t.Parallel()
	// Each letter is a request of that caller, and a capital one has failed.
	for requests, want := range map[string]bool{
		"AAAAAAAAAA":                true,
		"bAAAAAAAAAAAAAAAAAAAAAAAA": false,
		"bAAAAAAAAAAAAB":            true,
		"ABcABcABcABc":              true,
		"AAAbAAAbAAAbAAAb":          false,
		"ABCDEFGHIJk":               true,
		"ABABABABABabababababa":     false,
	} {
		var s Sums
		for i, letter := range requests {
			row := makeRow(i, strings.ToLower(string(letter)), outcomes.Served, 1)
			if unicode.IsUpper(letter) {
				row.Result = outcomes.Rejected
			}
			row.Move = outcomes.Move{From: "first", To: "big", By: "c-1"}
			s.Add(row, false)
		}
		s.Advance(at(3600), at(3600), nil) // An hour without requests proves nothing.
		if got := s.JudgeMoved(ByFailover("c-1"), start).IsFailing; got != want {
			t.Errorf("%s: failing is %t, want %t", requests, got, want)
		}
	}
}

func TestJudgeMoved_BlamesAShutdownOnTheFallbackOnlyAfterAnUnusualWait(t *testing.T) {
	t.Parallel()
	shutdown := outcomes.Error{Status: http.StatusServiceUnavailable, Code: explain.CodeShuttingDown}
	for _, test := range []struct {
		name      string
		wait      time.Duration
		cause     outcomes.Error
		isFailing bool
	}{
		{"a shutdown after a usual wait", 179 * time.Second, shutdown, false},
		{"a shutdown after three times the usual wait", 180 * time.Second, shutdown, true},
		{"callers who give up", 40 * time.Second, outcomes.Error{}, true},
	} {
		var s Sums
		served := makeRow(0, "acme", outcomes.Served, 1)
		served.Wait = time.Minute
		s.Add(served, false)
		for _, org := range []string{"acme", "globex"} {
			row := makeRow(200, org, outcomes.Waiting, 10)
			row.Wait = test.wait
			row.Error = test.cause
			row.Move = outcomes.Move{From: "first", To: "big", By: "c-1"}
			s.Add(row, false)
		}
		s.Advance(at(201), at(201), nil)
		if got := s.JudgeMoved(ByFailover("c-1"), start).IsFailing; got != test.isFailing {
			t.Errorf("%s: failing is %t, want %t", test.name, got, test.isFailing)
		}
		if got := s.CountRecent().Failed; got != 20 {
			t.Errorf("%s: the installation counts %d errors, want 20", test.name, got)
		}
	}
}

func TestJudgeMoved_WaitsForOtherCallersAtASlowFallback(t *testing.T) {
	t.Parallel()
	const movedAt = 60
	for _, test := range []struct {
		name       string
		usualWait  time.Duration // at the fallback
		servedOrg  string        // by the first model, before the failover
		failedOrgs []string
		elapsed    int // seconds since the failover
		isFailing  bool
	}{
		{"other callers may still get their responses", time.Minute, "globex", []string{"acme"}, 179, false},
		{"their responses are overdue", time.Minute, "globex", []string{"acme"}, 180, true},
		{"the fallback is quick", time.Second, "globex", []string{"acme"}, 10, true},
		{"nobody else uses the model", time.Minute, "acme", []string{"acme"}, 10, true},
		{"another caller fails too", time.Minute, "globex", []string{"acme", "globex"}, 10, true},
	} {
		var s Sums
		s.Add(makeRow(0, test.servedOrg, outcomes.Served, 1), false)
		served := makeRow(0, "initech", outcomes.Served, 1)
		served.Entry = "thinker"
		served.Wait = test.usualWait
		s.Add(served, false)
		for _, org := range test.failedOrgs {
			row := makeRow(movedAt+5, org, outcomes.Rejected, 10)
			row.Entry = "thinker"
			row.Move = outcomes.Move{From: "big", To: "thinker", By: "c-1"}
			s.Add(row, false)
		}
		now := at(movedAt + test.elapsed)
		s.Advance(now, now, nil)
		if got := s.JudgeMoved(ByFailover("c-1"), at(movedAt)).IsFailing; got != test.isFailing {
			t.Errorf("%s: failing is %t, want %t", test.name, got, test.isFailing)
		}
	}
}

func TestJudgeMoved_OneCallersPromptsDoNotFailAnAutomaticFailover(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name              string
		servedAt, elapsed int // when the model has served the other caller, and the time since the first move
		isFailing         bool
	}{
		{"the model serves the other caller", 105, 60, false},
		{"its successes may not be reported yet", 0, 22, false},
		{"it serves nobody", 0, 23, true},
	} {
		var s Sums
		s.Add(makeRow(0, "acme", outcomes.Served, 1), false)
		s.Add(makeRow(test.servedAt, "globex", outcomes.Served, 1), false)
		row := makeRow(100, "acme", outcomes.Failed, 10)
		row.Move = outcomes.Move{From: "big", To: "small", By: outcomes.ByGateway}
		s.Add(row, true)
		now := at(100 + test.elapsed)
		s.Advance(now, now, nil)
		if got := s.JudgeMoved(Automatically("big"), start).IsFailing; got != test.isFailing {
			t.Errorf("%s: failing is %t", test.name, got)
		}
	}
}

func TestUnlisted_InventedNamesDoNotDisplaceARealOne(t *testing.T) {
	t.Parallel()
	var s Sums
	row := makeRow(0, "acme", outcomes.Refused, 100)
	row.Error.Code = outcomes.CodeUnlisted
	s.AddToTotal(row)
	row.Count = 1
	for i := range 3 * maxUnlistedNames {
		row.Entry = strconv.Itoa(i)
		s.AddToTotal(row)
	}
	if all := s.ListUnlisted(); len(all) != maxUnlistedNames || all[0].Name != "big" {
		t.Errorf("there are %d names, and the first is %s", len(all), all[0].Name)
	}
}

func TestHang_OfABusyModelNeedsNoFurtherRequests(t *testing.T) {
	t.Parallel()
	// The 20 requests were sent at second 10. Successes after that show that the model is not frozen.
	for servedUntil, want := range map[time.Duration]bool{10 * time.Second: true, 14 * time.Second: false} {
		var s Sums
		served := makeRow(5, "acme", outcomes.Served, 1000)
		served.Span = servedUntil - 5*time.Second
		s.Add(served, false)
		if got := hasHang(&s, 50, 40*time.Second); got != want {
			t.Errorf("with successes until %s, the outage is %t", servedUntil, got)
		}
		s.AddFailure("big", outage.Failure{At: at(20), Count: 1, Error: "503"})
		if figures := s.Measure("big", start); !figures.IsSilent {
			t.Errorf("one error would leave the hang to a trigger that cannot see it: %+v", figures)
		}
	}
}

func TestReadActivity_VanishedHangsAreNoRecovery(t *testing.T) {
	t.Parallel()
	var s Sums
	s.Add(makeRow(0, "acme", outcomes.Served, 15), false)
	s.Add(makeRow(20, "acme", outcomes.Served, 15), true) // The outage began at second 10, and was partial at first.
	hasHang(&s, 70, 40*time.Second)
	s.Advance(at(75), at(75), nil) // Their gateway was killed.
	if s.ReadActivity("big", at(10)).HasRecovered {
		t.Error("successes before the hang show a recovery")
	}
	s.Add(makeRow(80, "acme", outcomes.Served, outage.MinSuccesses), true)
	s.Advance(at(90), at(90), nil)
	if !s.ReadActivity("big", at(10)).HasRecovered {
		t.Error("successes after the hang show no recovery")
	}
}

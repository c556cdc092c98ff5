package failover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"andon/order"
)

var (
	acme    = Source{1, 1, 1}
	globex  = Source{2, 1, 1}
	initech = Source{3, 1, 1}

	// a is acme, t its requests with tools, k its second key, g globex and i initech.
	sources = map[rune]Source{'a': acme, 't': {1, 1, 2}, 'k': {1, 2, 1}, 'g': globex, 'i': initech}
)

// playCallers counts a failure for each source in lower case, and a success for each one in upper case.
func playCallers(tr *Tracker, cause, events string) *Tracker {
	for _, e := range events {
		if source, fails := sources[e]; fails {
			tr.CountFailure(start, source, cause, false)
		} else {
			tr.CountSuccess(start, sources[e+'a'-'A'], false)
		}
	}
	return tr
}

func listCovered(tr *Tracker) (covered string) {
	for _, name := range "atkgi" {
		if tr.MayCover(sources[name]) {
			covered += string(name)
		}
	}
	return covered
}

func TestScope_WidensOnlyWithOtherCallersFailures(t *testing.T) {
	const failing, withdrawn = order.CauseFailing, order.CauseWithdrawn
	many := strings.Repeat
	for _, c := range []struct {
		name, cause, events, covered string
		reported                     bool
	}{
		{"the only caller", failing, many("a", 100), "a", true},
		{"one caller in many ways", failing, many("at", 50), "at", true},
		{"one organization with two keys", failing, many("ak", 50), "atk", true},
		{"two organizations", failing, many("ag", 10), "atkgi", true},
		{"a second organization later", failing, many("a", 20) + "ggg", "atkgi", true},
		{"another caller is served later", failing, many("a", 20) + "G", "a", false},
		{"another caller is served meanwhile", failing, many("aaG", 7), "a", false},
		{"another caller's single error is the last", failing, many("a", 19) + "g", "a", true},
		{"another caller's occasional errors", failing, many("a", 20) + many("GgggGGGG", 5), "a", false},
		{"an outage after one caller's errors", failing, many("a", 20) + "G" + many("gi", 5), "atkgi", true},
		{"two callers at different times", failing, many("a", 20) + "I" + many("g", 10), "g", true},
		{"a withdrawal for one shape", withdrawn, "tttt", "t", true},
		{"another shape is served", withdrawn, "ttttA", "t", false},
		{"a withdrawal for two organizations", withdrawn, "aaag", "atkgi", true},
	} {
		tr := playCallers(open(t.TempDir(), start), c.cause, c.events)
		if covered, reported := listCovered(tr), tr.Describe(new(order.Failover)); covered != c.covered || reported != c.reported {
			t.Errorf("%s: it covers %q and reported is %v, want %q and %v", c.name, covered, reported, c.covered, c.reported)
		}
	}
}

func TestScope_OutlastsARestartAndIsNotAdopted(t *testing.T) {
	dir := t.TempDir()
	tr := playCallers(open(dir, start), order.CauseWithdrawn, "aaa")
	if err := tr.set.save(); err != nil {
		t.Fatal(err)
	}
	if covered := listCovered(open(dir, start)); covered != "a" {
		t.Errorf("after a restart, the failover covers %q", covered)
	}
	for events, want := range map[string]string{"": "", "g": "g", "gi": "atkgi", "G": ""} {
		next := open(t.TempDir(), start)
		next.set.Adopt(tr.set.Share(start, true), start, true)
		playCallers(next, order.CauseWithdrawn, events)
		if covered := listCovered(next); covered != want || next.IsWithdrawn() != (events != "G") {
			t.Errorf("%q: a new gateway's failover covers %q, want %q", events, covered, want)
		}
	}
}

func TestScope_IsReportedOnceNobodyElseIsServed(t *testing.T) {
	tr := playCallers(open(t.TempDir(), start), order.CauseWithdrawn, "aaaG")
	tr.NoteAnswer(start, 1)
	for _, after := range []time.Duration{time.Minute, disputeTime} {
		tr.CountFailure(start.Add(after), acme, order.CauseWithdrawn, true)
		if reported := tr.Describe(new(order.Failover)); reported != (after == disputeTime) {
			t.Errorf("%v after the last success, reported is %v", after, reported)
		}
	}
}

// After an outage, globex sends a request every second that always fails, and acme sends a good one every minute.
func TestTrials_OneCallerCannotKeepOthersAway(t *testing.T) {
	tr := playCallers(open(t.TempDir(), start), order.CauseFailing, strings.Repeat("ag", 10))
	for second := range 10 * 60 {
		now := start.Add(time.Duration(second) * time.Second)
		tr.CountFailure(now, globex, order.CauseFailing, tr.MayCover(globex) && tr.TakeTrial(now, globex))
		if second%60 == 59 {
			tr.CountSuccess(now, acme, tr.MayCover(acme) && tr.TakeTrial(now, acme))
		}
	}
	if covered := listCovered(tr); covered != "g" {
		t.Errorf("after ten minutes, the failover covers %q", covered)
	}
}

func TestTrials_SeveralCallersDoubleThePauseOnce(t *testing.T) {
	tr := playCallers(open(t.TempDir(), start), order.CauseFailing, strings.Repeat("ag", 10))
	var rounds []int
	for second := range 8 * 60 {
		now := start.Add(time.Duration(second) * time.Second)
		for _, source := range []Source{acme, globex} {
			if tr.TakeTrial(now, source) {
				tr.CountFailure(now, source, order.CauseFailing, true)
				rounds = append(rounds, second)
			}
		}
	}
	want := []int{30, 90, 210, 450}
	if got := slices.Compact(rounds); !slices.Equal(got, want) {
		t.Errorf("trials came after %v seconds, want %v", got, want)
	}
}

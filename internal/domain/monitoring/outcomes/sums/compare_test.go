package sums

import (
	"strings"
	"testing"
	"time"

	"andon/internal/domain/monitoring/outage"
	"andon/internal/domain/monitoring/outcomes"
)

// traffic sends one request a second to a deployment, and looks for an outage after each.
type traffic struct {
	Sums
	second int
	found  outage.Figures // the first outage
}

// play sends a request for each word. Its first letter is the API key, and the rest says what it gets: nothing for a
// good response, "!" for an empty one, "?" for a rejection, "#" for status 503, and "." for a stall of 15 seconds.
func (tr *traffic) play(words string, repeats int) *traffic {
	for word := range strings.FieldsSeq(strings.Repeat(words+" ", repeats)) {
		tr.second++
		row := makeRow(tr.second, "acme", outcomes.Served, 1)
		row.Caller.Key = word[:1]
		row.Streamed = true
		switch word[1:] {
		case "!":
			row.Trouble = outcomes.Empty
		case "?":
			row.Result = outcomes.Rejected
			row.Error = outcomes.Error{Status: 400, Digest: "0a1b"}
		case "#":
			row.Result = outcomes.Failed
			row.Error = outcomes.Error{Status: 503}
		case ".":
			row.Trouble = outcomes.Stalled
			row.Pause = 15 * time.Second
		}
		tr.Add(row, tr.found.Failed > 0)
		now := at(tr.second)
		tr.Advance(now, now, nil)
		if tr.found.Failed == 0 {
			tr.found, _ = tr.FindOutage(OutageQuery{Entry: "big", From: now.Add(-outage.Window), Until: now})
		}
	}
	return tr
}

func TestComparison(t *testing.T) {
	t.Parallel()
	const healthy = "a b c"
	for _, test := range []struct {
		name    string
		before  string // It is repeated 40 times.
		now     string
		repeats int
		want    string // the error of the outage, "mixed", "one key", or "" if there is none
	}{
		{"19 empty responses", healthy, "a! b! c! a! b! c! a! b! c! a! b! c! a! b! c! a! b! c! a!", 1, ""},
		{"20 empty responses", healthy, "a! b! c! a! b!", 4, outage.ErrorEmpty},
		{"three in five are empty", healthy, "a! b! c! a b c! a! b! c a b! c! a! b c", 4, outage.ErrorEmpty},
		{"two in five are empty", healthy, "a! b c! a b c! a b! c a b! c a! b c", 20, ""},
		{"stalls", healthy, "a. b. c.", 15, outage.ErrorStall},
		{"no shape has a majority", healthy, "a! b? c# a b! c? a# b c! a? b# c", 4, "mixed"},
		{"it has never worked", "", "a! b! c!", 40, ""},
		{"it was always like this", "a! b! c! a b c! a! b! c a b! c! a! b c", "a! b! c! a b c! a! b! c a b! c! a! b c", 10, ""},
		{"one key floods", healthy, "a? a? a? a? a? a? a? a? b a? a? a? a? a? a? a? a? c", 5, ""},
		{"one key floods while the others are quiet for four minutes", healthy, "a?", 240, ""},
		{"the others have been quiet for over five minutes", healthy, "a?", 305, "one key"},
		{"one key floods while each other has one empty response", "a b c x", strings.Repeat("x? ", 30) + "a! b! c!", 1, ""},
		{"one key floods while each other has two", "a b c x", strings.Repeat("x? ", 30) + "a! b! c! a! b! c!", 1, "mixed"},
		{"two of four keys", "a b c d", "a? b? a? b? a? b? c d", 10, ""},
		{"three of five keys", "a b c d e", "a? b? c? a? b? c? d e", 10, "400"},
		{"two new keys are wrong from the start", "a", "x? y? x? y? x? y? a", 10, ""},
		{"the only key is rejected", "a", "a?", 20, "one key"},
		{"the only key gets empty responses", "a", "a!", 20, outage.ErrorEmpty},
		{"an outage beside a broken client", "a b c x x? x? x?", "a! b! c! x? x? x?", 20, "mixed"},
	} {
		found := new(traffic).play(test.before, 40).play(test.now, test.repeats).found
		got := found.Error
		if found.IsOneCallersRejection {
			got = "one key"
		} else if found.Failed > 0 && got == "" {
			got = "mixed"
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q: %+v", test.name, got, test.want, found)
		}
	}
}

func TestComparison_EndsOnlyWithAClearRecovery(t *testing.T) {
	t.Parallel()
	for after, hasRecovered := range map[string]bool{
		"a b c":                true,
		"a b c x? x? x? x? x?": true, // A broken client delays no recovery.
		"a! b c a b! c a b c!": false,
	} {
		tr := new(traffic).play("a b c x", 40).play("a! b! c!", 20).play(after, 20)
		if got := tr.ReadActivity("big", tr.found.From).HasRecovered; tr.found.Failed == 0 || got != hasRecovered {
			t.Errorf("after %q, the recovery is %t: %+v", after, got, tr.found)
		}
	}
}

func TestComparison_SilenceAfterOneKeysTroubleOpensNoOutage(t *testing.T) {
	t.Parallel()
	tr := new(traffic).play("a b c", 10).play("a!", 60)
	for range 10 {
		tr.second += 60
		now := at(tr.second)
		tr.Advance(now, now, nil)
		if found, isFailing := tr.FindOutage(OutageQuery{Entry: "big", From: start, Until: now}); isFailing {
			t.Fatalf("at second %d: %+v", tr.second, found)
		}
	}
}

func TestComparison_NewKeysShowThatALoneKeyIsNotToBlame(t *testing.T) {
	t.Parallel()
	tr := new(traffic).play("a", 40).play("a?", 30)
	wasLone := tr.found.IsOneCallersRejection
	found := tr.play("x? y? x?", 1).Measure("big", start)
	if !wasLone || found.IsOneCallersRejection {
		t.Errorf("at first it was one key: %t; now: %+v", wasLone, found)
	}
}

func TestComparison_NoticesARelapse(t *testing.T) {
	t.Parallel()
	tr := new(traffic).play("a b c", 10).play("a! b! c!", 100).play("a b c", 10)
	tr.found = outage.Figures{}
	if found := tr.play("a! b! c!", 7).found; found.Failed != outage.MinRequests {
		t.Errorf("the first outage has become the standard: %+v", found)
	}
}

func TestJudgeRow_ASlowdownDoesNotBecomeUsualAtOnce(t *testing.T) {
	t.Parallel()
	tr := new(traffic).play("a b c", 10)
	countsAgainst := func(wait time.Duration) bool {
		row := makeRow(tr.second, "acme", outcomes.Abandoned, 1)
		row.Streamed = true
		row.Trouble = outcomes.Stalled
		row.Wait = wait
		tr.JudgeRow(&row)
		return row.HasFailed()
	}
	for range maxWaits {
		tr.second++
		slow := makeRow(tr.second, "acme", outcomes.Served, 1)
		slow.Streamed = true
		slow.Wait = 15 * time.Second
		tr.Add(slow, false)
	}
	tr.play("a", 1)
	if !countsAgainst(12 * time.Second) {
		t.Error("the callers who still wait for their responses hide those who give up")
	}
	tr.second += int(outage.Window / time.Second)
	tr.play("a", 1)
	if countsAgainst(44*time.Second) || !countsAgainst(45*time.Second) {
		t.Error("ten minutes later, the limit is not three times the new wait")
	}
}

func TestJudgeRow_AContentPolicyNeverCountsAgainst(t *testing.T) {
	t.Parallel()
	var s Sums
	row := makeRow(0, "acme", outcomes.Rejected, 5)
	row.IsPolicyRefusal = true
	s.Add(row, false)
	if got := s.CountRecent(); got.Failed != 0 || got.Served != 5 {
		t.Errorf("got %+v", got)
	}
}

func TestProfiles_OfRelease06KnowWhatIsUsual(t *testing.T) {
	t.Parallel()
	const saved = `{"big":{"routes":[{"api":"openai.chat","task":"generate","used_at":"2027-01-04T08:00:00Z",
		"served_at":"2027-01-04T08:00:00Z","orgs":["acme"]}],"unstreamed_waits":[20]}}`
	var s Sums
	if err := s.UnmarshalProfiles([]byte(saved)); err != nil {
		t.Fatal(err)
	}
	if hasHang(&s, 400, 59*time.Second) || !hasHang(&s, 400, time.Minute) {
		t.Error("a hang does not begin at three times the saved wait")
	}
}

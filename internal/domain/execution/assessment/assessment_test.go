package assessment

import (
	"testing"
	"time"

	"andon/api"
	"andon/ledger"
)

var (
	start        = time.Date(2026, 12, 1, 9, 0, 0, 0, time.UTC)
	verified     = Finding{Verdict: api.VerdictVerified}
	disconnected = Conclude(api.DoubtGatewayUnconfirmed)
)

// recorder observes one correction every second, as the control plane does.
type recorder struct {
	book    Book
	now     time.Time
	verdict api.Verdict
	lasted  time.Duration
}

func (r *recorder) observe(found Finding, d time.Duration) {
	if found.Verdict != r.verdict {
		r.verdict = found.Verdict
		r.lasted = 0
	}
	for end := r.now.Add(d); r.now.Before(end); r.now = r.now.Add(time.Second) {
		if due, ok := FindDue(r.book.Of("c-1"), Observation{Finding: found, Lasted: r.lasted}, r.now); ok {
			r.book.Set(ledger.Entry{At: r.now}, "c-1", due)
		}
		r.lasted += time.Second
	}
}

func TestFindDue_RestartsLeaveNoEntry(t *testing.T) {
	t.Parallel()
	r := recorder{now: start}
	for range 100 {
		r.observe(verified, time.Minute)
		r.observe(disconnected, 3*time.Second)
		r.observe(Finding{Verdict: api.VerdictPending}, 30*time.Second)
	}
	if got := r.book.Of("c-1"); len(got) != 1 || !got.Last().IsVerified() {
		t.Errorf("the history is %+v", got)
	}
}

func TestFindDue_FlappingIsBoundedAndHidesNoDoubt(t *testing.T) {
	t.Parallel()
	r := recorder{now: start}
	for r.now.Sub(start) < 23*time.Hour {
		r.observe(verified, 20*time.Second)
		r.observe(disconnected, 20*time.Second)
	}
	r.observe(verified, 20*time.Second)
	if got := r.book.Of("c-1"); len(got) != flapChanges || !got.Last().Equal(disconnected) {
		t.Fatalf("the history has %d changes, and ends with %+v", len(got), got.Last())
	}

	r.observe(Conclude("a_later_code"), 10*time.Second)
	r.observe(Conclude(api.DoubtProbeFailed), time.Second)
	want := disconnected.With("a_later_code", api.DoubtProbeFailed)
	if got := r.book.Of("c-1").Last(); !got.Equal(want) || !got.HasFailed() {
		t.Errorf("the last change is %+v, want %+v", got, want)
	}
	r.observe(verified, flapHold+time.Second)
	if got := r.book.Of("c-1").Last(); !got.IsVerified() {
		t.Errorf("after a stable hour, the last change is %+v", got)
	}
}

func TestFindDue_ChangingDoubtsAreBounded(t *testing.T) {
	t.Parallel()
	r := recorder{now: start}
	for r.now.Sub(start) < 24*time.Hour {
		r.observe(disconnected, 10*time.Second)
		r.observe(Conclude(api.DoubtObserving), 10*time.Second)
	}
	if got := len(r.book.Of("c-1")); got > flapChanges+2*24 {
		t.Errorf("the history has %d changes in a day", got)
	}
}

func TestFindDue_LastAssessmentIsDueAtOnce(t *testing.T) {
	t.Parallel()
	due, ok := FindDue(Changes{{Finding: verified}}, Observation{Finding: disconnected, HasEnded: true}, start)
	if !ok || !due.Equal(disconnected) {
		t.Errorf("%+v is due: %t", due, ok)
	}
}

func TestBook_SuccessfulProbesVerifyNothing(t *testing.T) {
	t.Parallel()
	var b Book
	b.EndProbeFailure(ledger.Entry{}, "c-1")
	b.AddProbeFailure(ledger.Entry{}, "c-2", true)
	if !ReadEnded(b.Of("c-2")).IsTooWide() {
		t.Errorf("the history is %+v", b.Of("c-2"))
	}
	b.EndProbeFailure(ledger.Entry{At: start}, "c-2")
	for _, id := range []string{"c-1", "c-2"} {
		if last := b.Of(id).Last(); last.Verdict != Unknown || last.Expand() != nil {
			t.Errorf("%s ends with %+v", id, last)
		}
	}
}

func TestHistory_ListsEarlierPeriods(t *testing.T) {
	t.Parallel()
	r := recorder{now: start}
	r.observe(verified, time.Hour)
	r.observe(Conclude(api.DoubtSourceBypassed), time.Hour)
	r.observe(verified, time.Hour)
	r.observe(disconnected, time.Hour)
	h := History{Finding: disconnected, Recorded: r.book.Of("c-1")}
	format := func(t time.Time) string { return t.Format("15:04") }
	if got := DescribePeriods(h.ListEarlier(api.VerdictFailed), format); got != "from 10:00 until 11:00" {
		t.Errorf("it failed %s", got)
	}
	if got := h.ListEarlier(api.VerdictDoubtful); len(got) > 0 {
		t.Errorf("the present doubt is listed as an earlier one: %+v", got)
	}
	h.Finding = verified // The ledger lags behind.
	if got := DescribePeriods(h.ListEarlier(api.VerdictDoubtful), format); got != "for some time after 12:00" {
		t.Errorf("it was doubtful %s", got)
	}
}

func TestBook_ADoubtBeginsBeforeItIsRecorded(t *testing.T) {
	t.Parallel()
	for lasted, want := range map[time.Duration]time.Time{
		SettleTime: start.Add(time.Minute - SettleTime),
		time.Hour:  start, // The history stays in order.
	} {
		var b Book
		b.Set(ledger.Entry{At: start}, "c-1", verified)
		changed := Changed{Corrections: []string{"c-1"}, Verdict: disconnected.Verdict, Doubts: disconnected.Doubts, LastedSeconds: int64(lasted.Seconds())}
		apply, err := b.Fold(ledger.Entry{At: start.Add(time.Minute)}, changed)
		if err != nil {
			t.Fatal(err)
		}
		apply()
		if got := b.Of("c-1").ListLapses()[0].From; !got.Equal(want) {
			t.Errorf("a doubt that had lasted %s began at %s, want %s", lasted, got, want)
		}
	}
}

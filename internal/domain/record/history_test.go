package record

import (
	"fmt"
	"os"
	"reflect"
	"strconv"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

const archivedCalls = 3 * MinRequests

// recordHistory records one call a second, of which inMemory fit into memory. Each later look at the clock takes step.
func recordHistory(t *testing.T, inMemory int, step time.Duration) *Recorder {
	now := noon
	r := New(Config{Requests: inMemory, Disk: 1 << 30, Boot: "r-1-", Dir: t.TempDir(), Now: func() time.Time { return now }}, names)
	t.Cleanup(r.closeLocked)
	var calls []Call
	for i := range archivedCalls {
		c := Call{ID: "r-1-" + strconv.FormatInt(int64(i+1), 36), Name: fmt.Sprint("model-", i/700), Status: 200}
		c.At = noon.Add(time.Duration(i-archivedCalls) * time.Second)
		c.Request = correction.Request{Org: fmt.Sprint("org-", i/100), Key: fmt.Sprint("k-", i/50), Users: []string{fmt.Sprint("User-", i/2)}}
		c.Corrections = []string{fmt.Sprint("c-", i/300)}
		c.TraceID = [16]byte{0xaa, byte(i / 40)}
		c.Session = fmt.Sprint("run-", i/90)
		c.ProviderID = NewProviderID([]byte(fmt.Sprint("response-", i)))
		if i == 500 { // It replaces a call in an earlier file.
			c = calls[10]
			c.Code = ResponseBlocked
			c.Corrections = []string{"c-99"}
			c.Took = 490 * time.Second
		}
		calls = append(calls, c)
	}
	fill(r, calls)
	r.cfg.Now = func() time.Time {
		now = now.Add(step)
		return now
	}
	return r
}

func TestRequests_FilesGiveTheSameAnswersAsMemory(t *testing.T) {
	t.Parallel()
	small := recordHistory(t, MinRequests, 0)
	large := recordHistory(t, 8*MinRequests, 0)
	for _, q := range []order.RequestsAsk{
		{}, {Oldest: true}, {Org: "org-1"}, {Model: "model-1"}, {Who: "k-3"}, {Who: "user-77"}, {Who: "r-1-z"}, {Correction: "c-0"},
		{TraceID: fmt.Sprintf("aa02%028d", 0)},
		{Since: noon.Add(-45 * time.Minute), Until: noon.Add(-30 * time.Minute)},
		{After: order.RequestPlace{At: noon.Add(-40 * time.Minute)}},
		{Usage: &order.UsageAsk{By: "org"}},
	} {
		q.Limit = 70
		q.BudgetMS = 1000
		got := small.Requests(&q)
		want := large.Requests(&q)
		isSame := reflect.DeepEqual(got.Requests, want.Requests) && reflect.DeepEqual(got.Callers, want.Callers) && reflect.DeepEqual(got.Usage, want.Usage)
		if !isSame || got.Total != want.Total || got.Total == 0 || got.Deleted {
			t.Errorf("%+v: %d requests, want %d; same details: %t; deleted: %t", q, got.Total, want.Total, isSame, got.Deleted)
		}
	}
	if got := small.FindInFiles("r-1-z"); got == nil || !reflect.DeepEqual(got, large.Request("r-1-z")) {
		t.Errorf("the lookup found %+v", got)
	}
}

func TestRequests_ContinuesWhereTheBudgetEnded(t *testing.T) {
	t.Parallel()
	r := recordHistory(t, MinRequests, 100*time.Millisecond)
	const skipped = 600 // including the replaced call
	q := order.RequestsAsk{BudgetMS: 1000, Since: noon.Add((skipped - archivedCalls) * time.Second)}
	var total int64
	searches := 0
	for hasMore := true; hasMore && searches < 100; searches++ {
		answer := r.Requests(&q)
		total += answer.Total
		hasMore = answer.Unread
		q.Until = answer.Since
	}
	if total != archivedCalls-skipped || searches < 3 {
		t.Errorf("%d searches found %d requests", searches, total)
	}
	if answer := r.Requests(&order.RequestsAsk{}); answer.Total != int64(r.Len()) || !answer.Unread || !answer.Deleted {
		t.Errorf("without a budget: %d requests, unread %t, deleted %t", answer.Total, answer.Unread, answer.Deleted)
	}
}

func TestRequests_ADamagedFileIsAGap(t *testing.T) {
	t.Parallel()
	r := recordHistory(t, MinRequests, 0)
	damaged := r.archive[5]
	if err := os.Truncate(r.pathOf(damaged), 50); err != nil {
		t.Fatal(err)
	}
	answer := r.Requests(&order.RequestsAsk{Org: "org-1", BudgetMS: 1000})
	if !answer.Deleted || answer.Unread || answer.Since.UnixNano() != damaged.last+1 || answer.Total != int64(100-damaged.rows) {
		t.Errorf("%d requests since %s, deleted %t, unread %t", answer.Total, answer.Since, answer.Deleted, answer.Unread)
	}
}

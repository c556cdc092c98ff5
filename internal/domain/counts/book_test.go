package counts

import (
	"bytes"
	"encoding/json/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

var start = time.Date(2026, 1, 5, 9, 0, 0, 0, time.UTC)

func count(bucket byte, n int64) Record {
	return Record{Bucket: [16]byte{bucket}, Rule: "c-1", Window: time.Hour, Parts: []Part{{n, time.Hour.Milliseconds()}}}
}

func save(b *Book, gateway string, at time.Time, records ...Record) *Reply {
	return b.Apply(&Request{Gateway: gateway, Boot: "first", Own: records}, at, nil)
}

func loadTotal(b *Book, at time.Time) (total int64) {
	for _, h := range b.listHolders("", nil, at.UnixMilli()) {
		for _, r := range h.Records {
			total += r.Total()
		}
	}
	return total
}

func listCauses(b *Book) (causes []Cause) {
	for _, l := range b.ListLosses() {
		causes = append(causes, l.Cause)
	}
	return causes
}

func TestBook_SurvivesARestart(t *testing.T) {
	t.Parallel()
	b := NewBook()
	epoch := save(b, "gw-1", start, count(1, 5), count(2, 7)).Epoch
	file := b.TakeChanges(true).Encode()
	save(b, "gw-1", start, count(1, 9), count(2, 0))
	save(b, "gw-1", start, count(1, 9))
	save(b, "gw-2", start, count(1, 1))
	file = append(file, b.TakeChanges(false).Encode()...)
	for name, tc := range map[string]struct {
		file   []byte
		total  int64
		causes []Cause
	}{
		"whole":          {file, 10, nil},
		"cut by a crash": {append(slices.Clone(file), `{"holder":"gw`...), 10, nil},
		"damaged":        {bytes.Replace(file, []byte(`"gw-2"`), []byte(`"gw-2`), 1), 9, []Cause{CauseDamaged}},
	} {
		next := DecodeBook(tc.file, start)
		if total, causes := loadTotal(next, start), listCauses(next); total != tc.total || !slices.Equal(causes, tc.causes) {
			t.Errorf("%s: total %d and losses %v, want %d and %v", name, total, causes, tc.total, tc.causes)
		}
		if save(next, "gw-1", start).Epoch == epoch {
			t.Errorf("%s: the gateway is not asked for its counts again", name)
		}
	}
}

func TestBook_DeletesEndedCounts(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		after time.Duration
		ended map[string]bool
		kept  bool
	}{
		"in the window":        {59 * time.Minute, nil, true},
		"after the window":     {61 * time.Minute, nil, false},
		"after the correction": {0, map[string]bool{"c-1": true}, false},
	} {
		b := NewBook()
		save(b, "gw-1", start, count(1, 5))
		b.TakeChanges(true).Encode()
		b.Tidy(start.Add(tc.after), tc.ended)
		if b.IsEmpty() == tc.kept || b.NeedsRewrite() == tc.kept {
			t.Errorf("%s: empty %t, rewritten %t", name, b.IsEmpty(), b.NeedsRewrite())
		}
	}
}

func TestBook_ReportsLosses(t *testing.T) {
	t.Parallel()
	later := start.Add(time.Minute)
	restart := func() *Book {
		b := NewBook()
		save(b, "gw-1", start, count(1, 5))
		return DecodeBook(b.TakeChanges(true).Encode(), start.Add(time.Second))
	}
	withOlder := func() *Book {
		b := NewBook()
		b.Observe([]Process{{"gw-1", "older", start}}, start)
		return b
	}
	for name, tc := range map[string]struct {
		book func() *Book
		then *Request
		want []Cause
	}{
		"gone during an outage":        {restart, nil, []Cause{CauseOutage}},
		"reconnects after an outage":   {restart, &Request{Gateway: "gw-1", Boot: "first"}, nil},
		"restarts with its disk":       {restart, &Request{Gateway: "gw-1", Boot: "second", Restored: true}, nil},
		"restarts without its disk":    {restart, &Request{Gateway: "gw-1", Boot: "second"}, []Cause{CauseOutage}},
		"an older gateway is gone":     {withOlder, nil, []Cause{CauseUnsaved}},
		"another gateway has heard it": {withOlder, &Request{Gateway: "gw-2", Boot: "first", Heard: []Holder{{Name: "gw-1"}}}, nil},
		"it is upgraded on its disk":   {withOlder, &Request{Gateway: "gw-1", Boot: "second", Restored: true}, nil},
	} {
		b := tc.book()
		if causes := listCauses(b); causes != nil {
			t.Errorf("%s: %v before the gateway had time to return", name, causes)
		}
		b.Observe(nil, later)
		if tc.then != nil {
			b.Apply(tc.then, later, nil)
		}
		if causes := listCauses(b); !slices.Equal(causes, tc.want) {
			t.Errorf("%s: %v, want %v", name, causes, tc.want)
		}
	}
}

func TestBook_AnOlderGatewayLacksEarlierCounts(t *testing.T) {
	t.Parallel()
	b := NewBook()
	b.Apply(&Request{Gateway: "gw-1", Boot: "first", Own: Records{count(1, 5)}, Final: true}, start, nil)
	for i := range 2 {
		at := start.Add(time.Duration(i+1) * time.Second)
		b.Observe([]Process{{"gw-2", "older", at}}, at)
	}
	if causes := listCauses(b); !slices.Equal(causes, []Cause{CauseUnaware}) {
		t.Errorf("losses: %v", causes)
	}
}

func TestBook_IsBounded(t *testing.T) {
	t.Parallel()
	b := NewBook()
	b.capacity = 2 * count(1, 1).weight()
	save(b, "gw-1", start, count(1, 1), count(2, 1), count(3, 1), count(1, 2))
	if total, causes := loadTotal(b, start), listCauses(b); total != 3 || !slices.Equal(causes, []Cause{CauseFull}) {
		t.Fatalf("total %d, losses %v", total, causes)
	}
	loss := b.ListLosses()[0]
	before, after := start.Add(-time.Minute), start.Add(time.Minute)
	if !loss.Affects(before, time.Hour, after) || loss.Affects(after, time.Hour, after) || loss.Affects(before, time.Minute, after) {
		t.Error("a loss must affect only the limits that were counting, and only for one window")
	}
}

func TestBook_ARetryEndsAWithdrawal(t *testing.T) {
	t.Parallel()
	b := NewBook()
	isWithdrawn := func(report Model, retries uint64) bool {
		report.Target, report.Name = "digest", "gpt-x"
		reply := b.Apply(&Request{Gateway: "gw-1", Boot: "first", Models: []Model{report}, Load: true}, start, map[string]uint64{"gpt-x": retries})
		return reply.Models[0].IsWithdrawn()
	}
	now := start.Unix()
	if !isWithdrawn(Model{Answered: now - 90, Withdrawn: now - 60}, 0) || !isWithdrawn(Model{Answered: now - 80}, 0) {
		t.Error("the withdrawal is not kept")
	}
	if isWithdrawn(Model{}, 1) || isWithdrawn(Model{Answered: now}, 0) {
		t.Error("the withdrawal outlasts a retry or a response")
	}
}

func TestRecords_BatchesFitIntoARequest(t *testing.T) {
	t.Parallel()
	long := count(1, MaxAmount)
	long.Rule = strings.Repeat("c", 64)
	crowded := Record{Window: MaxWindow, Values: slices.Repeat([]Value{{1 << 63, MaxWindow.Milliseconds()}}, MaxValues)}
	all := append(slices.Repeat(Records{long}, 10_000), crowded, crowded)
	sent := 0
	for _, batch := range all.Batches() {
		data, _ := json.Marshal(Request{Gateway: "gw-1", Boot: "first", Own: batch})
		r, err := DecodeRequest(data)
		if err != nil {
			t.Fatalf("%d bytes: %v", len(data), err)
		}
		sent += len(r.Own)
	}
	if sent != len(all) {
		t.Errorf("%d of %d records arrived", sent, len(all))
	}
}

func FuzzDecodeRequest(f *testing.F) {
	seed, _ := json.Marshal(Request{Gateway: "gw-1", Boot: "first", Own: Records{count(1, 5)}, Heard: []Holder{{Name: "gw-2", Records: Records{count(1, 2)}}}, Load: true})
	f.Add(seed)
	f.Add([]byte(`{"gateway":"gw-1","boot":"first","own":"AAAA"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := DecodeRequest(data)
		if err != nil {
			return
		}
		b := NewBook()
		b.Apply(r, start, nil)
		if stored := DecodeBook(b.TakeChanges(true).Encode(), start); loadTotal(stored, start) != loadTotal(b, start) {
			t.Error("the stored book differs")
		}
	})
}

func TestBook_KeepsTheNewestUsageOfASession(t *testing.T) {
	t.Parallel()
	b := NewBook()
	for _, tc := range []struct {
		report Session
		want   int64
	}{
		{Session{Began: -9000, Steps: 3}, 3},
		{Session{Began: -9000, Steps: 2}, 3}, // Another gateway is late.
		{Session{Began: -1000, Steps: 1}, 1}, // The conversation begins again.
	} {
		b.Apply(&Request{Gateway: "gw-1", Boot: "first", Sessions: []Session{tc.report}}, start, nil)
		b = DecodeBook(b.TakeChanges(true).Encode(), start)
		if steps := b.listSessions(0)[0].Steps; steps != tc.want {
			t.Errorf("after %+v: %d steps, want %d", tc.report, steps, tc.want)
		}
	}
	b.TidySessions(start.Add(SessionKept+time.Second), true)
	if !b.IsEmpty() {
		t.Error("an idle session is kept")
	}
}

func TestBook_SendsOnlyTheModelsOnRequest(t *testing.T) {
	t.Parallel()
	b := NewBook()
	b.Apply(&Request{Gateway: "gw-1", Boot: "first", Models: []Model{{Target: "digest", Name: "gpt-x", Answered: start.Unix()}}}, start, nil)
	reply := b.Apply(&Request{Gateway: "gw-2", Boot: "first", LoadModels: true}, start, nil)
	if len(reply.Models) != 1 || reply.Holders != nil {
		t.Errorf("got %+v, want one model and no counts", reply)
	}
}

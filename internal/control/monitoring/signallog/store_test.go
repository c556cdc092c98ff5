package signallog

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/durable"
	"andon/internal/lib/store"
	"andon/internal/lib/store/storetest"
	"andon/order"
	"andon/signaltype"
)

// site is a log in a folder, with a clock.
type site struct {
	*Store
	t     testing.TB
	dir   string
	clock atomic.Int64
}

func newSite(t testing.TB) *site {
	s := &site{t: t, dir: t.TempDir()}
	s.clock.Store(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano())
	s.reopen()
	return s
}

func (s *site) time() time.Time      { return time.Unix(0, s.clock.Load()).UTC() }
func (s *site) pass(d time.Duration) { s.clock.Add(int64(d)) }

// reopen opens the folder as after a crash: the store that had it is not closed first.
func (s *site) reopen() {
	s.t.Helper()
	opened, err := Open(store.Dir(s.dir), s.time)
	must(s.t, err)
	s.Store = opened
	s.t.Cleanup(func() { opened.Close() })
}

func (s *site) tidy() { s.t.Helper(); must(s.t, s.Tidy(s.time().Add(-KeptFor))) }

func (s *site) add(kind, org string, n int) {
	s.t.Helper()
	records := make([]Record, n)
	for i := range records {
		records[i] = Record{Type: kind, Source: "test", Via: "op-1", Subject: incident.Subject{Orgs: []string{org}}}
	}
	must(s.t, s.Append(records))
}

func (s *site) batch(number uint64, signals ...order.GatewaySignal) {
	s.t.Helper()
	_, _, err := s.storeBatch(&order.SignalBatch{Gateway: "gw-1", Boot: "b", Number: number, Complete: new(int64), Signals: signals}, s.time())
	must(s.t, err)
}

func (s *site) all(f Filter) (out []Record) {
	s.t.Helper()
	must(s.t, s.Replay(context.Background(), f, func(r *Record) error { out = append(out, *r); return nil }))
	return out
}

func (s *site) files() []string {
	names, err := filepath.Glob(filepath.Join(s.dir, "*"+logSuffix))
	must(s.t, err)
	return names
}

func numbers(records []Record) (out []uint64) {
	for _, r := range records {
		out = append(out, r.N)
	}
	return out
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var match = order.GatewaySignal{Type: signaltype.FilterMatched, Source: "filter:c-1", Count: 3, Age: 1500, Org: "acme", User: "~01", Data: map[string]string{"mode": "enforce"}}

func TestRecordsAreFoundAfterARestart(t *testing.T) {
	s := newSite(t)
	s.add("a", "acme", 2)
	s.pass(2 * time.Hour)
	s.add("b", `glo"bex`, 2)
	s.batch(1, match)
	s.tidy()
	s.reopen()
	for name, c := range map[string]struct {
		f    Filter
		want []uint64
	}{
		"all":       {Filter{}, []uint64{1, 2, 3, 4, 5}},
		"types":     {Filter{Types: []string{"a", signaltype.FilterMatched}}, []uint64{1, 2, 5}},
		"a quote":   {Filter{Org: `glo"bex`}, []uint64{3, 4}},
		"elsewhere": {Filter{Key: "acme"}, nil},
		"since":     {Filter{Since: s.time().Add(-time.Hour)}, []uint64{3, 4, 5}},
		"until":     {Filter{Until: s.time().Add(-time.Hour)}, []uint64{1, 2}},
		"numbers":   {Filter{After: 1, Before: 4}, []uint64{2, 3}},
	} {
		listed, err := s.List(t.Context(), c.f, 10)
		slices.Reverse(listed)
		if got := numbers(s.all(c.f)); err != nil || !slices.Equal(got, c.want) || !slices.Equal(numbers(listed), c.want) {
			t.Errorf("%s: replayed %v, listed %v, want %v; %v", name, got, numbers(listed), c.want, err)
		}
	}
	r, err := s.Get("g-5")
	if err != nil || r == nil || r.Gateway() != "gw-1" || r.Count != 3 || r.At.Sub(r.ObservedAt) != 1500*time.Millisecond || string(r.Data) != `{"mode":"enforce"}` {
		t.Errorf("g-5: %+v, %v", r, err)
	}
	for _, id := range []string{"g-6", "g-0", "g-05", "g-", "s-1", "g-18446744073709551615"} {
		if r, err := s.Get(id); r != nil || err != nil {
			t.Errorf("%s: %+v, %v", id, r, err)
		}
	}
}

// TestACrashAtAnyByte cuts the file at each byte of a batch. The gateway got no answer and sends the
// batch again: it has to count once.
func TestACrashAtAnyByte(t *testing.T) {
	s := newSite(t)
	s.batch(1, match)
	name := s.files()[0]
	before := s.newest().Size
	s.batch(2, match, match)
	data, err := os.ReadFile(name)
	must(t, err)
	for size := int64(len(data)); size >= before; size -= min(1+int64(len(data))-size, 37) {
		s.dir = t.TempDir()
		must(t, os.WriteFile(filepath.Join(s.dir, filepath.Base(name)), data[:size], 0o600))
		s.reopen()
		s.batch(2, match, match)
		s.tidy()
		s.reopen()
		if got := numbers(s.all(Filter{})); !slices.Equal(got, []uint64{1, 2, 3}) || len(s.Gaps(time.Time{}, s.time())) > 0 {
			t.Fatalf("cut at %d of %d: %v", size, len(data), got)
		}
	}
}

func TestADamagedLineIsAGap(t *testing.T) {
	s := newSite(t)
	s.add("a", "acme", 3)
	data, err := os.ReadFile(s.files()[0])
	must(t, err)
	must(t, os.WriteFile(s.files()[0], []byte(strings.Replace(string(data), `{"n":2`, "\x00\x00", 1)), 0o600))
	s.reopen()
	if got, gaps := numbers(s.all(Filter{})), s.Gaps(s.time(), s.time()); !slices.Equal(got, []uint64{1, 3}) || len(gaps) != 1 || gaps[0].Cause != order.GapDamaged {
		t.Errorf("%v, gaps %+v", got, gaps)
	}
}

func TestAFullDiskStoresNothingAndRecovers(t *testing.T) {
	s := newSite(t)
	s.batch(1, match)
	s.free = func(store.Store) (uint64, bool) { return ReservedBytes, true }
	b := &order.SignalBatch{Gateway: "gw-1", Boot: "b", Number: 2, Signals: []order.GatewaySignal{match}}
	if _, _, err := s.storeBatch(b, s.time()); !durable.Full(err) || s.Last() != 1 {
		t.Fatalf("%v, and %d records", err, s.Last())
	}
	s.free = store.FreeSpace
	s.batch(2, match)
	if got := numbers(s.all(Filter{})); !slices.Equal(got, []uint64{1, 2}) {
		t.Error(got)
	}
}

// TestTheLogStaysWithinItsBounds: the oldest files go first, and no number is used twice.
func TestTheLogStaysWithinItsBounds(t *testing.T) {
	s := newSite(t)
	for range 5 {
		s.add("a", "acme", 10)
		s.pass(time.Hour)
	}
	s.quota = fileBytes + 2*s.newest().Size
	s.tidy()
	if got := s.all(Filter{}); len(got) != 20 || s.First() != 31 || !s.Since().Equal(got[0].At) {
		t.Errorf("within the quota: %v since %s", numbers(got), s.Since())
	}
	s.pass(KeptFor)
	s.tidy()
	s.reopen()
	s.add("a", "acme", 1)
	if got := numbers(s.all(Filter{})); !slices.Equal(got, []uint64{51}) {
		t.Errorf("after 30 days: %v", got)
	}
}

// TestAFollowerGetsEachRecordOnce starts behind what memory holds, while several senders append.
func TestAFollowerGetsEachRecordOnce(t *testing.T) {
	s := newSite(t)
	s.add("a", "acme", 5)
	s.pass(time.Hour)
	s.add("a", "acme", followed+10)
	s.reopen()
	f := s.Follow(s.time().Add(-time.Minute))
	var senders sync.WaitGroup
	for range 4 {
		senders.Go(func() {
			for range 10 {
				if err := s.Append([]Record{{Type: "b"}, {Type: "b"}}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for next := uint64(6); next <= 5+followed+10+80; {
		<-f.Ready()
		records, err := f.Next()
		must(t, err)
		for _, r := range records {
			if r.N != next {
				t.Fatalf("got %d, want %d", r.N, next)
			}
			next++
		}
	}
	senders.Wait()
	select {
	case <-f.Ready():
		t.Error("it is ready with nothing to read")
	default:
	}
}

func TestCallsAreFoldedToMinutesWithoutUsers(t *testing.T) {
	s := newSite(t)
	for n := range uint64(12) {
		calls := order.GatewaySignal{Type: signaltype.TrafficCalls, Count: 2, Model: "m", User: fmt.Sprint("~", n), Amounts: map[string]int64{signaltype.Spend: 7}}
		s.batch(n+1, calls, match)
		s.pass(10 * time.Second)
	}
	s.pass(fileAge)
	s.tidy()
	s.reopen()
	s.batch(12, match) // still known as stored
	calls := s.all(Filter{Types: []string{signaltype.TrafficCalls}})
	if len(calls) != 2 || len(s.all(Filter{User: "~01"})) != 12 {
		t.Fatalf("%+v", s.all(Filter{}))
	}
	for _, r := range calls {
		if r.Count != 12 || r.Amounts[signaltype.Spend] != 42 || r.Subject.Users != nil {
			t.Errorf("%+v", r)
		}
	}
}

func TestFilesOfTheFirstFormatAreRead(t *testing.T) {
	s := newSite(t)
	line := `{"at":"2029-12-31T23:00:00Z","gateway":"gw-1","boot":"b","number":%d,"lost":%d,"signals":[{"type":"filter.matched","source":"filter:c-1","age_ms":20,"count":4,"user":"~01"}]}` + "\n"
	must(t, os.WriteFile(filepath.Join(s.dir, "1893452400000.signals"), fmt.Appendf(nil, line+line+`{"at":`, 1, 0, 2, 9), 0o600))
	must(t, os.WriteFile(filepath.Join(s.dir, "1893452400001.signals"), fmt.Appendf(nil, line, 3, 9), 0o600))
	for range 2 {
		s.reopen()
		s.batch(3, match)
		got, gaps := s.all(Filter{User: "~01"}), s.Gaps(time.Time{}, s.time())
		if !slices.Equal(numbers(got), []uint64{1, 2, 3}) || got[2].Count != 4 || len(gaps) != 1 || gaps[0].Lost != 9 || len(s.files()) != 2 {
			t.Fatalf("%+v, gaps %+v, files %v", got, gaps, s.files())
		}
	}
}

func TestInventedSourcesAreBounded(t *testing.T) {
	s := newSite(t)
	records := make([]Record, 3*maxSources)
	for i := range records {
		records[i] = Record{Type: fmt.Sprint("t", i), Source: "s"}
	}
	must(t, s.Append(records))
	tallies, total := s.Tallies(time.Time{}), int64(0)
	for _, x := range tallies {
		total += x.Count
	}
	if len(tallies) > maxSources+1 || total != 3*maxSources || len(s.all(Filter{Types: []string{"t1500"}})) != 1 {
		t.Errorf("%d tallies count %d", len(tallies), total)
	}
}

// BenchmarkAppend stores records in appends of 1,000. One operation is one record.
func BenchmarkAppend(b *testing.B) {
	s := newSite(b)
	for n := 0; n < b.N; n += 1000 {
		s.add("alert.firing", "acme", 1000)
	}
}

// lostReplies is a store that appends, and then reports an error.
type lostReplies struct{ store.Store }

func (l lostReplies) Append(name string, data []byte) (int64, error) {
	_, err := l.Store.Append(name, data)
	return 0, errors.Join(err, storetest.ErrDown)
}

func TestAnAppendWithUnknownOutcomeIsUndone(t *testing.T) {
	for _, pause := range []time.Duration{0, fileAge} {
		s := newSite(t)
		remote := struct{ store.Store }{s.folder}
		s.add("a", "acme", 1)
		s.folder = lostReplies{remote}
		if s.Append([]Record{{Type: "lost"}}) == nil {
			t.Fatal("the append reports no error")
		}
		s.folder = remote
		s.pass(pause)
		s.add("a", "acme", 1)
		s.reopen()
		if got := s.all(Filter{}); !slices.Equal(numbers(got), []uint64{1, 2}) || got[1].Type != "a" {
			t.Errorf("after %v: %+v", pause, got)
		}
	}
}

func TestTidy_TrafficPushesNoOtherSignalOut(t *testing.T) {
	s := newSite(t)
	began := s.time()
	var totals []order.GatewaySignal
	for i := range 100 {
		totals = append(totals, order.GatewaySignal{Type: signaltype.TrafficCalls, Count: 1, Org: fmt.Sprint("org-", i)})
	}
	for number := range uint64(5) {
		s.add("a", "acme", 1)
		s.batch(number+1, totals...)
		s.pass(time.Hour)
	}
	s.quota = fileBytes + 5*s.newest().Size/2
	s.tidy()
	s.reopen()
	others := s.all(Filter{Except: signaltype.TrafficCalls})
	traffic := s.all(Filter{Types: []string{signaltype.TrafficCalls}})
	if len(others) != 5 || len(traffic) != 200 {
		t.Errorf("The log has %d totals and %d other signals, want 200 and 5.", len(traffic), len(others))
	}
	gaps := s.Gaps(began, s.time())
	if len(gaps) != 1 || gaps[0].Cause != GapEvicted || !gaps[0].To.Equal(began.Add(2*time.Hour)) {
		t.Errorf("The gaps are %+v.", gaps)
	}
}

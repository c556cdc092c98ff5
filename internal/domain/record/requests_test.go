package record

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

// someRequests returns n calls of three callers for two models, with all outcomes.
func someRequests(n int) []Call {
	rng := rand.New(rand.NewPCG(7, 7))
	calls := make([]Call, n)
	at := noon.Add(-30 * time.Minute)
	for i := range calls {
		at = at.Add(time.Duration(1+rng.IntN(200)) * time.Millisecond)
		c := Call{ID: "r-1-" + fmt.Sprint(i+1), Name: []string{"large", "small"}[rng.IntN(2)], At: at.Add(-time.Second), Took: time.Second, Outcome: Outcome(rng.IntN(7)), Status: 200 + i%300}
		c.Request = correction.Request{Model: c.Name, Org: []string{"acme", "globex", "initech"}[i%3], Key: "k-" + fmt.Sprint(i%3), Users: []string{fmt.Sprint("U-", i%5)}}
		if c.Outcome == Refused || c.Outcome == Served && i%4 == 0 {
			c.Corrections = []string{"c-" + fmt.Sprint(i%2)}
		} else if i%5 == 0 {
			c.Shadows = []string{"c-1"}
		}
		calls[i] = c
	}
	return calls
}

// TestRequests compares answers with those of a simple search through the same calls.
func TestRequests(t *testing.T) {
	calls := someRequests(900) // their ids are read as base 36, so none has a letter
	r := New(Config{Boot: "r-1-", Now: fixed, Requests: MinRequests}, names)
	fill(r, calls)
	user := names.User(correction.FoldUser("U-3"))
	for what, tc := range map[string]struct {
		q    order.RequestsAsk
		want func(*Call) bool
	}{
		"all":             {order.RequestsAsk{}, func(*Call) bool { return true }},
		"of a model":      {order.RequestsAsk{Model: "small"}, func(c *Call) bool { return c.Name == "small" }},
		"of an org":       {order.RequestsAsk{Org: "acme"}, func(c *Call) bool { return c.Request.Org == "acme" }},
		"of a key":        {order.RequestsAsk{Who: "k-1"}, func(c *Call) bool { return c.Request.Key == "k-1" }},
		"of a user":       {order.RequestsAsk{Who: "u-3"}, func(c *Call) bool { return c.Request.Users[0] == "U-3" }},
		"of a pseudonym":  {order.RequestsAsk{Who: user}, func(c *Call) bool { return c.Request.Users[0] == "U-3" }},
		"one":             {order.RequestsAsk{Who: "r-1-7"}, func(c *Call) bool { return c.ID == "r-1-7" }},
		"of nobody":       {order.RequestsAsk{Who: "nobody"}, func(c *Call) bool { return false }},
		"refused":         {order.RequestsAsk{Outcomes: []string{"refused"}}, func(c *Call) bool { return c.Outcome == Refused || c.Outcome == Limited }},
		"changed":         {order.RequestsAsk{Outcomes: []string{"changed"}}, func(c *Call) bool { return c.Outcome == Served && c.Corrections != nil }},
		"by a correction": {order.RequestsAsk{Correction: "c-1"}, func(c *Call) bool { return slices.Contains(append(c.Corrections, c.Shadows...), "c-1") }},
		"lately":          {order.RequestsAsk{Since: noon.Add(-29 * time.Minute)}, func(c *Call) bool { return !c.At.Add(c.Took).Before(noon.Add(-29 * time.Minute)) }},
		"of a key, refused": {order.RequestsAsk{Who: "k-2", Model: "large", Outcomes: []string{"refused", "cut"}, Oldest: true}, func(c *Call) bool {
			return c.Request.Key == "k-2" && c.Name == "large" && slices.Contains([]Outcome{Refused, Limited, Cut}, c.Outcome)
		}},
	} {
		var want []string
		callers := map[string]int64{}
		for i := range calls {
			if tc.want(&calls[i]) {
				want = append(want, calls[i].ID)
				callers[calls[i].Request.Key+names.User(correction.FoldUser(calls[i].Request.Users[0]))]++
			}
		}
		if !tc.q.Oldest {
			slices.Reverse(want)
		}
		var got []string
		q := tc.q
		for q.Limit = 100; ; {
			a := r.Requests(&q)
			if a.Total != int64(len(want)) || a.Distinct != int64(len(callers)) {
				t.Fatalf("%s: %d requests of %d callers, want %d of %d", what, a.Total, a.Distinct, len(want), len(callers))
			}
			for _, c := range a.Callers {
				if callers[c.Key+c.User] != c.Requests {
					t.Errorf("%s: %+v, want %d requests", what, c, callers[c.Key+c.User])
				}
			}
			if len(a.Requests) == 0 {
				break
			}
			for _, x := range a.Requests {
				got = append(got, x.ID)
			}
			q.After = a.Requests[len(a.Requests)-1].Place()
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: %d requests, want %d:\n%v\n%v", what, len(got), len(want), got, want)
		}
	}
	one, c := r.Request("r-1-11"), calls[10]
	if one == nil || one.Org != c.Request.Org || one.Key != c.Request.Key || one.Status != c.Status || !one.At.Equal(c.At.Add(c.Took)) || one.TookMS != 1000 || one.User == "U-0" {
		t.Errorf("%+v of %+v", one, c)
	}
	if r.Request("r-2-11") != nil || r.Request("") != nil || r.Request("r-1-") != nil {
		t.Error("another request was found")
	}
	if r = nil; r.Requests(&order.RequestsAsk{}).Why == "" || r.Traffic(&order.TrafficAsk{}).Why == "" || r.Request("r-1-1") != nil {
		t.Error("without a record")
	}
}

// TestRequestsWithinBounds checks what a full record answers: the latest calls, and since when.
func TestRequestsWithinBounds(t *testing.T) {
	calls := someRequests(3 * MinRequests)
	for i := range calls {
		calls[i].ID = fmt.Sprintf("r-1-1%05d", i)
	}
	now := noon.Add(-time.Hour)
	r := New(Config{Boot: "r-1-", Now: func() time.Time { return now }, Requests: MinRequests}, names)
	fill(r, calls)
	a := r.Requests(&order.RequestsAsk{Limit: 10_000})
	first := len(calls) - int(a.Total)
	if len(a.Requests) != order.MaxRecordedRequests || a.Requests[0].ID != calls[len(calls)-1].ID || a.Total > MinRequests || a.Total < MinRequests*9/10 {
		t.Fatalf("%d of %d, the newest is %s", len(a.Requests), a.Total, a.Requests[0].ID)
	}
	if end := calls[first].At.Add(calls[first].Took); !a.Deleted || a.Since.After(end) || a.Since.Before(end.Add(-time.Second)) {
		t.Errorf("deleted: %v, complete since %s, the first one ended at %s", a.Deleted, a.Since, end)
	}
	hostile := "<b>\x00\u202e" + strings.Repeat("x", 10_000)
	c := Call{ID: "r-1-zzzzz", Name: "large", At: noon, Request: correction.Request{Org: hostile, Users: []string{hostile}}}
	fill(r, []Call{c})
	got := r.Requests(&order.RequestsAsk{Org: hostile, Who: hostile, Limit: 1}).Requests
	if len(got) != 1 || got[0].Org != hostile[:maxName] {
		t.Errorf("a long name: %d requests", len(got))
	}
}

// counts returns the counts of a traffic answer by model and outcome.
func counts(a *order.Traffic) map[string]int64 {
	out := map[string]int64{}
	for i := range a.Models {
		for _, o := range order.Outcomes {
			if n := a.Models[i].Sum(o); n > 0 {
				out[a.Models[i].Model+" "+o] = n
			}
		}
	}
	return out
}

func TestTraffic(t *testing.T) {
	calls := someRequests(3 * MinRequests) // most are no longer in the record: their counts are
	dir, now := t.TempDir(), noon.Add(-time.Hour)
	open := func() *Recorder {
		return New(Config{Boot: "r-1-", Dir: dir, Now: func() time.Time { return now }, Requests: MinRequests}, names)
	}
	r := open()
	now = noon
	fill(r, calls)
	want := map[string]int64{}
	for i := range calls {
		want[calls[i].Name+" "+order.Outcomes[kindOf(calls[i].Outcome, calls[i].Corrections != nil)]]++
	}
	hour := order.TrafficAsk{Since: noon.Add(-time.Hour), Slot: 60, Slots: 61}
	tens := order.TrafficAsk{Since: noon.Add(-time.Hour), Slot: 10, Slots: 361}
	for _, q := range []order.TrafficAsk{hour, tens} {
		a := r.Traffic(&q)
		if got := counts(a); !reflect.DeepEqual(got, want) || a.Deleted || a.Lost != 0 {
			t.Fatalf("in slots of %d s: %v, want %v", q.Slot, got, want)
		}
		c := &calls[0]
		slot := int(c.At.Add(c.Took).Sub(q.Since) / time.Second / time.Duration(q.Slot))
		for _, m := range a.Models {
			for _, o := range order.Outcomes {
				if list := *m.Of(o); list != nil && slices.ContainsFunc(list[:slot], func(n int64) bool { return n != 0 }) {
					t.Errorf("%s %s: calls before the first one ended: %v", m.Model, o, list[:slot])
				}
			}
		}
	}
	if a := r.Traffic(&order.TrafficAsk{Since: hour.Since, Slot: 60, Slots: 61, Model: "small"}); len(a.Models) != 1 || a.Models[0].Model != "small" {
		t.Errorf("%+v", a.Models)
	}

	// The counts outlive a restart, and so do the calls after they were last written.
	r.mu.Lock()
	r.keepTrafficLocked(true)
	r.mu.Unlock()
	more := Call{ID: "r-1-zzzz", Name: "large", At: noon, Took: time.Minute, Request: correction.Request{Model: "large"}}
	fill(r, []Call{more})
	r.mu.Lock()
	r.flushLocked()
	r.closeLocked()
	r.mu.Unlock()
	want["large served"]++
	hour.Slots++
	if a := open().Traffic(&hour); !reflect.DeepEqual(counts(a), want) {
		t.Errorf("after a restart: %v, want %v", counts(a), want)
	}
	if err := os.WriteFile(filepath.Join(dir, trafficFile), []byte("damaged"), 0o600); err != nil {
		t.Fatal(err)
	}
	a := open().Traffic(&hour)
	if n := counts(a)["large served"]; n == 0 || n >= want["large served"] || !a.Since.After(calls[0].At) {
		t.Errorf("without the counts, %d served since %s", n, a.Since)
	}
}

func TestTrafficIsBounded(t *testing.T) {
	s := series{width: 10, keep: 1000, most: 20}
	for i := range int64(500) {
		s.add(fmt.Sprint("m-", i%2), kindServed, 10*i)
	}
	if len(s.slots) > 20 || s.from != s.slots[0].at || !s.deleted || s.cells != len(s.slots) {
		t.Errorf("%d slots with %d counts, complete since %d, the first is at %d", len(s.slots), s.cells, s.from, s.slots[0].at)
	}
	s = series{width: 10, keep: 1000, most: 2000}
	for i := range int64(500) {
		s.add("m", kindServed, 10*i)
	}
	if n := len(s.slots); n != 101 || s.slots[0].at != 3990 {
		t.Errorf("%d slots, the first is at %d", n, s.slots[0].at)
	}
	s.add("m", kindServed, 4005) // late
	if s.slots[1].models[0].n[kindServed] != 2 {
		t.Error("a late call was not counted in its slot")
	}
}

// TestRecordsOfEarlierReleases reads a file in the format of release 4d5ee7b. Its calls count for
// previews and traffic, and are not listed, since their ids are not known.
func TestRecordsOfEarlierReleases(t *testing.T) {
	dir := t.TempDir()
	cfg := Config{Boot: "r-2-", Dir: dir, Now: fixed}
	r := New(Config{Dir: dir, Now: fixed}, names)
	var calls []Call
	for i := range 50 {
		calls = append(calls, Call{At: noon.Add(time.Duration(i-60) * time.Second), Outcome: Refused, Request: correction.Request{Model: "large", Org: "acme"}})
	}
	fill(r, calls)
	r.mu.Lock()
	r.flushLocked()
	r.closeLocked()
	r.mu.Unlock()
	files, _ := filepath.Glob(filepath.Join(dir, "*"+suffix))
	data, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	payload := data[len(head(names.ID(), ""))+8:]
	rows := payload[len(payload)-50*rowBytes:]
	old := slices.Clone(payload[:len(payload)-50*rowBytes])
	for i := range 50 {
		old = append(old, rows[i*rowBytes:i*rowBytes+oldBytes]...)
	}
	file := []byte(oldMagic + names.ID())
	file = binary.LittleEndian.AppendUint32(file, uint32(len(old)))
	file = binary.LittleEndian.AppendUint32(file, crc32.Checksum(old, castagnoli))
	if err := os.WriteFile(files[0], append(file, old...), 0o600); err != nil {
		t.Fatal(err)
	}
	r = New(cfg, names)
	fill(r, []Call{{ID: "r-2-1", Name: "large", At: noon, Request: correction.Request{Model: "large", Org: "acme"}}})
	a := r.Requests(&order.RequestsAsk{Limit: 10})
	if r.Len() != 51 || a.Total != 1 || a.Requests[0].ID != "r-2-1" || !a.Since.Equal(calls[49].At) {
		t.Errorf("%d recorded, %d listed since %s", r.Len(), a.Total, a.Since)
	}
	if got := counts(r.Traffic(&order.TrafficAsk{Since: noon.Add(-time.Hour), Slot: 60, Slots: 61})); got["large refused"] != 50 || got["large served"] != 1 {
		t.Errorf("%v", got)
	}
}

// TestTraceID_SurvivesARestartAndAnUpgrade also reads the same row in the format of release f3384aa4.
func TestTraceID_SurvivesARestartAndAnUpgrade(t *testing.T) {
	t.Parallel()
	cfg := Config{Boot: "r-1-", Dir: t.TempDir(), Now: fixed}
	r := New(cfg, names)
	fill(r, []Call{{ID: "r-1-1", Name: "large", At: noon, Status: 200, TraceID: [16]byte{15: 1}}})
	r.mu.Lock()
	r.flushLocked()
	r.closeLocked()
	r.mu.Unlock()
	if got := New(cfg, names).Request("r-1-1"); got == nil || got.TraceID != "00000000000000000000000000000001" {
		t.Errorf("after a restart: %+v", got)
	}
	data, err := os.ReadFile(r.files.name(1))
	if err != nil {
		t.Fatal(err)
	}
	start := head(names.ID(), cfg.Boot)
	payload := data[len(start)+8 : len(data)-(rowBytes-untracedBytes)]
	file := binary.LittleEndian.AppendUint32([]byte(strings.Replace(start, magic, "andonrec3", 1)), uint32(len(payload)))
	file = binary.LittleEndian.AppendUint32(file, crc32.Checksum(payload, castagnoli))
	if err := os.WriteFile(r.files.name(1), append(file, payload...), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := New(cfg, names).Request("r-1-1"); got == nil || got.Status != 200 || got.TraceID != "" {
		t.Errorf("after an upgrade: %+v", got)
	}
}

package campaigns

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"testing"
	"time"

	"andon/internal/lib/store"
	"andon/order"
)

// bench is a counter with a clock. Each report comes from a new gateway, to which every caller is new.
type bench struct {
	*Counter
	t       *testing.T
	dir     store.Dir
	now     time.Time
	oldKeys map[string]bool
	history int64
	found   []Campaign
}

func newBench(t *testing.T) *bench {
	t.Parallel()
	b := &bench{t: t, dir: store.Dir(t.TempDir()), now: time.Date(2026, 11, 20, 12, 0, 0, 0, time.UTC)}
	b.start()
	return b
}

func (b *bench) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *bench) start() {
	b.Counter = New(b.dir)
	b.must(b.Load(b.now))
}

func (b *bench) restart() {
	b.must(b.Save(b.now, true))
	b.start()
}

func nameUser(caller uint64) string { return fmt.Sprintf("~%016x", caller) }

// send reports one prompt from the callers first to last.
func (b *bench) send(prompt, first, last uint64, changes ...func(*order.Sender)) {
	for caller := first; caller <= last; caller++ {
		b.now = b.now.Add(time.Millisecond)
		s := order.Sender{Caller: caller, User: nameUser(caller), Prompt: prompt, Org: "acme", Key: "k-1", Model: "m", Request: fmt.Sprint("r-", caller)}
		for _, change := range changes {
			change(&s)
		}
		b.Count(&order.SenderReport{HistoryAge: b.history, Senders: []order.Sender{s}}, b.oldKeys, b.now)
	}
}

// expectAfter lets time pass, and checks how many campaigns have been reported in all.
func (b *bench) expectAfter(wait time.Duration, want int) {
	b.t.Helper()
	b.now = b.now.Add(wait)
	b.must(b.Report(b.now, func(c Campaign) error {
		b.found = append(b.found, c)
		return nil
	}))
	b.Expire(b.now, 30*24*time.Hour)
	b.must(b.Save(b.now, false))
	if len(b.found) != want {
		b.t.Fatalf("got %d campaigns, want %d: %+v", len(b.found), want, b.found)
	}
}

// isStored reports whether any file has a number.
func (b *bench) isStored(number uint64) bool {
	files, err := b.dir.List("")
	b.must(err)
	for _, file := range files {
		data, err := b.dir.Read(file.Name)
		b.must(err)
		if bytes.Contains(data, binary.LittleEndian.AppendUint64(nil, number)) || bytes.Contains(data, fmt.Append(nil, number)) {
			return true
		}
	}
	return false
}

func TestCounter_NeedsTenNewCallersWithinAnHour(t *testing.T) {
	b := newBench(t)
	b.send(1, 1, 9)
	b.send(1, 1, 9)
	b.send(2, 1, 9)
	b.expectAfter(time.Minute, 0)
	b.send(1, 10, 10, func(s *order.Sender) { s.Key = "k-2" })
	b.send(1, 11, 11, func(s *order.Sender) { s.Org = "globex" })
	b.expectAfter(time.Hour, 1)
	if want := (Campaign{Org: "acme", Model: "m", Request: "r-10", Group: "traffic.campaign of organization acme"}); b.found[0] != want {
		t.Errorf("got %+v, want %+v", b.found[0], want)
	}
	b.send(2, 10, 18)
	b.expectAfter(time.Minute, 1)
}

func TestCounter_ReportsAPromptOnceADay(t *testing.T) {
	b := newBench(t)
	const prompt = 0x1122334455667788
	b.send(prompt, 1, 12)
	if b.Report(b.now.Add(time.Minute), func(Campaign) error { return errors.New("the disk is full") }) == nil {
		t.Error("the failure is not returned")
	}
	b.expectAfter(time.Minute, 1)
	b.start() // The process has crashed.
	b.send(prompt, 1, 25)
	b.expectAfter(24*time.Hour, 1)
	b.send(prompt, 31, 40)
	b.expectAfter(time.Minute, 2)
	if b.isStored(prompt) {
		t.Error("a file has the prompt's hash")
	}
}

func TestCounter_KnowsEstablishedCallersAfterARestart(t *testing.T) {
	b := newBench(t)
	b.send(0, 1, 12)
	b.expectAfter(25*time.Hour, 0)
	b.start()
	b.send(1, 1, 12)
	b.send(2, 21, 32)
	b.expectAfter(10*time.Second, 0)
	b.send(2, 1, 1, func(s *order.Sender) { s.Age = 30 * minute }) // Its gateway has reconnected late.
	b.expectAfter(time.Minute, 0)

	b.send(3, 21, 32)
	b.expectAfter(time.Second, 0)
	b.send(3, 99, 99, func(s *order.Sender) { s.FirstAge = 2 * day })
	b.expectAfter(61*time.Minute, 0)
	b.send(3, 21, 32)
	b.expectAfter(time.Minute, 1)
}

func TestCounter_TakesNoCallerOfAnOldKeyForNewWithoutHistory(t *testing.T) {
	b := newBench(t)
	b.oldKeys = map[string]bool{"k-1": true}
	b.send(1, 1, 12)
	b.expectAfter(time.Minute, 0)
	b.send(2, 21, 32, func(s *order.Sender) { s.Key = "k-2" })
	b.expectAfter(time.Minute, 1)
	b.history = 2 * day
	b.send(3, 41, 52)
	b.expectAfter(24*time.Hour, 2)
	b.history = 0
	b.send(4, 61, 72)
	b.expectAfter(time.Minute, 3)

	b.must(b.files.Write(nameShardFile(0), []byte("damaged")))
	b.start()
	b.send(5, 81, 92)
	b.expectAfter(time.Minute, 3)
}

func TestCounter_ErasesAndExpiresUsers(t *testing.T) {
	b := newBench(t)
	const erased = 0x0102030405060708
	b.send(0, erased, erased+8)
	b.restart()
	b.send(1, erased, erased+8)
	b.Erase([]order.ErasedUser{{User: nameUser(erased), At: b.now}})
	b.send(1, erased, erased, func(s *order.Sender) { s.Age = second }) // The report was under way.
	b.send(1, 1, 1)
	b.expectAfter(time.Minute, 0)
	if b.isStored(erased) || !b.isStored(erased+1) {
		t.Error("the files must lack exactly the erased user")
	}
	b.send(2, 1, 1)
	b.expectAfter(61*time.Minute, 0)
	if left := len(b.lone.current) + len(b.shared.current); left > 0 {
		t.Errorf("%d prompts are left after an hour", left)
	}
	b.expectAfter(31*24*time.Hour, 0)
	if b.isStored(erased + 1) {
		t.Error("an inactive user is still stored")
	}
}

func TestCounter_IsBoundedAndKeepsSharedPrompts(t *testing.T) {
	b := newBench(t)
	b.lone.limit = 1000
	b.send(1, 1, 9)
	b.send(0, 100, 100+2*maxShardCallers, func(s *order.Sender) {
		s.Prompt = s.Caller
		s.Caller *= shardCount
	})
	prompts := len(b.lone.current) + len(b.lone.previous)
	if callers := len(b.callers[0].callers); prompts > 2000 || callers > maxShardCallers {
		t.Errorf("the counter has %d prompts, and %d callers in one shard", prompts, callers)
	}
	b.send(1, 10, 10)
	b.expectAfter(time.Minute, 1)
	for prompt := range uint64(maxCampaigns + 10) {
		b.send(1_000_000+prompt, 1, 10)
	}
	b.expectAfter(time.Minute, maxCampaigns)
}

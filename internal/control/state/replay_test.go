package state

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"andon/internal/control/entry"
	"andon/ledger"
)

// A replay folds the next entries while it writes earlier ones, so it can end while a write is running.
func TestReplay_EndingEarlyLeavesAValidFile(t *testing.T) {
	t.Parallel()
	const size, interval = 300, 7
	const batch = interval * intervalsPerBatch
	random := rand.New(rand.NewPCG(3, 4))
	for range 4 {
		bad := batch + random.Uint64N(size-batch)
		broken := newBlockLog("acme", size)
		intact := broken.entryAt
		broken.entryAt = func(seq uint64) ledger.Entry {
			if seq == bad {
				return ledger.Entry{Seq: seq, Type: "unknown"}
			}
			return intact(seq)
		}
		c := &cache{CacheOptions: newOptions(t, interval)}
		c.log.Store(new(ledger.Log(broken)))
		r := c.newReplay(c.Path)
		err := r.advance(t.Context(), size)
		r.close()
		if err == nil || r.saved != bad/batch*batch {
			t.Fatalf("entry %d is bad, but %d entries were saved, and the error is %v", bad, r.saved, err)
		}

		log := newBlockLog("acme", size)
		s := openState(t, log, c.CacheOptions)
		if read := log.read.Load(); read != size-r.saved {
			t.Errorf("%d entries were saved, but the next start has read %d of %d", r.saved, read, size)
		}
		expectReplayOf(t, log, s)
	}
}

func TestReplay_FailedWriteLosesNothing(t *testing.T) {
	t.Parallel()
	log := newBlockLog("acme", 300)
	c := &cache{CacheOptions: newOptions(t, 7)}
	c.log.Store(new(ledger.Log(log)))
	r := c.newReplay(c.Path)
	defer r.close()
	check(t, r.advance(t.Context(), 101))
	alterFile(t, c.Path, "CREATE TRIGGER refuse BEFORE INSERT ON blocks BEGIN SELECT RAISE(ABORT, 'refused'); END")

	err := r.advance(t.Context(), log.Size())
	if !errors.Is(err, errUnsaved) || r.saved != 101 {
		t.Fatalf("%d entries count as saved, and the error is %v", r.saved, err)
	}
	check(t, r.state.foldUntil(t.Context(), log, log.Size()))
	expectReplayOf(t, log, r.state)
}

const longReasonBytes = 64 << 10

// newLongReasonLog is newBlockLog with a long reason for each lift.
func newLongReasonLog(blocks uint64) *fakeLog {
	log := newBlockLog("acme", 4*blocks)
	shortEntryAt := log.entryAt
	reason := strings.Repeat("a", longReasonBytes)
	log.entryAt = func(seq uint64) ledger.Entry {
		e := shortEntryAt(seq)
		if e.Type == entry.TypeLifted {
			e.Body = fmt.Appendf(nil, `{"id":"c-%d","reason":"%s"}`, seq/4+1, reason)
		}
		return e
	}
	return log
}

func TestReplay_KeepsLittleHistoryInMemory(t *testing.T) {
	t.Parallel()
	log := newLongReasonLog(200) // 13 MB, in fewer entries than one interval
	c := &cache{CacheOptions: newOptions(t, 1000)}
	c.log.Store(new(ledger.Log(log)))
	r := c.newReplay(c.Path)
	defer r.close()
	// Asking for a missing entry interrupts the replay before its final save.
	err := r.advance(t.Context(), log.Size()+1)
	if err == nil || r.state.Size != log.Size() {
		t.Fatalf("%d of %d entries were folded, and the error is %v", r.state.Size, log.Size(), err)
	}

	inMemory, err := r.state.pager.Save(r.state.Size)
	check(t, err)
	held := len(inMemory.Snapshot)
	for _, row := range inMemory.Rows {
		held += len(row)
	}
	if held < longReasonBytes || held > 5<<20 {
		t.Errorf("the replay holds %d bytes, want at least the last reason and at most 5 MiB", held)
	}
	expectReplayOf(t, log, openState(t, log, c.CacheOptions))
}

func TestReadAhead_LargeEntriesMakeShortBatches(t *testing.T) {
	t.Parallel()
	log := newLongReasonLog(40)
	batches := make(chan []decodedEntry, log.Size()+1)
	check(t, sendBatches(t.Context(), log, 0, log.Size(), batches))
	close(batches)
	var sent uint64
	for batch := range batches {
		held := 0
		for _, e := range batch {
			held += len(e.Body)
			sent++
		}
		if held > 512<<10 {
			t.Errorf("a batch has %d bytes, want at most 512 KiB", held)
		}
	}
	if sent != log.Size() {
		t.Errorf("%d of %d entries were sent", sent, log.Size())
	}
}

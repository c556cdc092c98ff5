package state

import (
	"errors"
	"math/rand/v2"
	"testing"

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

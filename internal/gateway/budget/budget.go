// Package budget bounds the bytes that a gateway buffers for all requests together. Each request has a Claim, which
// it grows before it allocates memory.
//
// The budget gives these guarantees:
//
//   - Claims never grow beyond the limit in total.
//   - A lone caller can use everything except a reserve for small requests. Half of that reserve is only for callers
//     who hold little, so a flood of small requests cannot use it up either.
//   - Free bytes go to admitted requests first, and then to the caller who holds least. If that caller is refused all
//     the same, room is kept for its retry.
//   - No wait is longer than MaxWait. If claims wait for each other's bytes, the last in line is refused at once.
//   - While there is room, a claim takes no lock and allocates nothing.
package budget

import (
	"hash/maphash"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// MaxWait is the longest time that a claim waits to grow.
	MaxWait = 3 * time.Second

	maxSmall     = 1 << 20 // bytes of a request that may use the reserve
	reserveShare = 8       // the reserve is one part in this many
	spareShare   = 4       // see Claim.GrowIfIdle

	// accountCount is the number of counters that callers are hashed to, which saves a table with a lock. Two callers
	// with the same counter share as one caller. The hash differs between processes.
	accountCount = 1 << 14
)

// Budget is the memory for the requests of one gateway. It is safe for concurrent use.
type Budget struct {
	seed        maphash.Seed
	limit       int64
	isContended atomic.Bool // a claim waits, or room is kept for a retry
	accounts    [accountCount]account
	used        atomic.Int64
	refused     atomic.Int64

	mu      sync.Mutex
	waiters []*waiter
	tickets uint64 // how many claims have had to queue
	retry   expectedRetry
}

// account counts the bytes that one caller holds.
type account struct{ atomic.Int64 }

// New returns a budget of limit bytes.
func New(limit int64) *Budget {
	return &Budget{seed: maphash.MakeSeed(), limit: limit}
}

// LimitFor returns the smallest limit that is enough for a request of maxBody bytes, its rewritten copy and the reserve.
func LimitFor(maxBody int64) int64 { return max(maxBody*5/2, 1<<20) }

// Stats describes a budget at one moment.
type Stats struct {
	Limit   int64 // in bytes
	Used    int64 // in bytes
	Refused int64 // claims since the start
}

// Stats returns the current figures, which are zero for a nil budget. It takes no lock.
func (b *Budget) Stats() Stats {
	if b == nil {
		return Stats{}
	}
	return Stats{Limit: b.limit, Used: b.used.Load(), Refused: b.refused.Load()}
}

// Open returns an empty claim of the caller with this name. The claims of a nil budget have no limit.
func (b *Budget) Open(caller string) Claim {
	if b == nil {
		return Claim{}
	}
	return Claim{budget: b, account: &b.accounts[maphash.String(b.seed, caller)%accountCount]}
}

// class says how much of the reserve a claim may use.
type class uint8

const (
	classLarge class = iota // none
	classSmall              // half
	classLight              // all, because the claim is small and its caller holds little
)

// findCeiling returns up to how many bytes a claim of this class may fill the budget.
func (b *Budget) findCeiling(of class) int64 {
	limit := b.limit
	switch of {
	case classLight:
		return limit
	case classSmall:
		return limit - limit/reserveShare/2
	}
	return limit - limit/reserveShare
}

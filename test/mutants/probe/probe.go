// Package probe is called by the source code that test/mutants has rewritten. Each function takes the
// number of a mutant and the value of the original expression, and returns the mutated value only if
// that mutant is switched on. No function allocates, so tests that count allocations keep working.
package probe

import (
	"cmp"
	"os"
	"strconv"
	"sync/atomic"
)

// The environment variables that control a test program.
const (
	ActiveVariable = "MUTANT_ACTIVE" // the number of the mutant to switch on
	TraceVariable  = "MUTANT_TRACE"  // an existing file, in which the program marks what it has seen
)

// MaxMutants is the limit for the number of a mutant. Numbers start at 1.
const MaxMutants = 1 << 16

// ReachedOffset returns the byte of a trace that is 1 if the mutant's expression was evaluated.
func ReachedOffset(id int) int { return 2 * id }

// TriggeredOffset returns the byte of a trace that is 1 if the mutant would have changed a value.
func TriggeredOffset(id int) int { return 2*id + 1 }

var (
	active int
	trace  *os.File
	marked [2 * MaxMutants]atomic.Bool
	one    = []byte{1}
)

func init() {
	active, _ = strconv.Atoi(os.Getenv(ActiveVariable))
	path := os.Getenv(TraceVariable)
	if path == "" {
		return
	}
	var err error
	trace, err = os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		panic(err)
	}
}

// False replaces a value with false.
func False(id int, value bool) bool { return choose(id, value, false) }

// True replaces a value with true.
func True(id int, value bool) bool { return choose(id, value, true) }

// Not reverses a value.
func Not(id int, value bool) bool { return choose(id, value, !value) }

// Less replaces a < b with a <= b.
func Less[T cmp.Ordered](id int, a, b T) bool { return choose(id, a < b, a <= b) }

// AtMost replaces a <= b with a < b.
func AtMost[T cmp.Ordered](id int, a, b T) bool { return choose(id, a <= b, a < b) }

// Greater replaces a > b with a >= b.
func Greater[T cmp.Ordered](id int, a, b T) bool { return choose(id, a > b, a >= b) }

// AtLeast replaces a >= b with a > b.
func AtLeast[T cmp.Ordered](id int, a, b T) bool { return choose(id, a >= b, a > b) }

func choose(id int, original, mutated bool) bool {
	if id == active {
		return mutated
	}
	if trace == nil {
		return original
	}
	if !marked[ReachedOffset(id)].Load() {
		mark(ReachedOffset(id))
	}
	if original != mutated && !marked[TriggeredOffset(id)].Load() {
		mark(TriggeredOffset(id))
	}
	return original
}

// mark writes to the trace at once, because a test program has no hook that runs when it exits.
func mark(offset int) {
	marked[offset].Store(true)
	if _, err := trace.WriteAt(one, int64(offset)); err != nil {
		panic(err)
	}
}

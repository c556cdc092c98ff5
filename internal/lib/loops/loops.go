// Package loops notices that an agent repeats the same few tool calls. It needs only a hash of each call.
package loops

import "slices"

const (
	// MaxCycle is the largest number of calls in a cycle.
	MaxCycle = 5
	// Repeats is how often a cycle has to occur in a row to be a loop.
	Repeats = 10
)

// Finder follows the calls of one session. Its zero value is ready to use. It is not safe for concurrent use.
type Finder struct {
	recent [MaxCycle]uint64 // the latest calls, newest first
	calls  int
	// matches[n-1] counts the latest calls in a row that equal the call n places before them.
	matches [MaxCycle]int
}

// Add notes the next call. If the call completes the tenth repeat of a cycle, Add returns the number of calls in that
// cycle, and otherwise 0. It reports a loop once, however long the loop goes on.
func (f *Finder) Add(call uint64) (cycle int) {
	wasLooping := f.findCycle() > 0
	for i, earlier := range f.recent {
		if i < f.calls && call == earlier {
			f.matches[i]++
		} else {
			f.matches[i] = 0
		}
	}
	copy(f.recent[1:], f.recent[:])
	f.recent[0] = call
	f.calls++
	if wasLooping {
		return 0
	}
	return f.findCycle()
}

// findCycle returns the length of the shortest cycle that the latest calls repeat often enough, or 0.
func (f *Finder) findCycle() int {
	for i, matches := range f.matches {
		cycle := i + 1
		if matches >= cycle*(Repeats-1) {
			return cycle
		}
	}
	return 0
}

// IsRecent reports whether a call equals one of the last MaxCycle calls, as each call in a loop does.
func (f *Finder) IsRecent(call uint64) bool {
	return slices.Contains(f.recent[:min(f.calls, MaxCycle)], call)
}

// Interrupt notes that the session has made another call, which the finder does not get. Repeats count from zero again.
func (f *Finder) Interrupt() { f.matches = [MaxCycle]int{} }

package trigger

import "math/bits"

// How Config.Memory is divided, in 32nds. All counters together take new subjects up to forNew, and let their
// subjects grow up to forGrowth; one counter gets half of each at most. The last 32nd is for the engine's buffers.
const (
	forNew    = 26
	forGrowth = 28
	forFloors = 2 // divided among the counters: what each gets, whatever the others take
	forPools  = 1 // divided among the counters: the counts that subjects without room share
)

func (u *usage) grow(bytes int64) {
	u.bytes += bytes
	u.e.bytes += bytes
}

// fits reports whether a counter may take so many more bytes. limit is forNew or forGrowth.
func (u *usage) fits(bytes, limit int64) bool {
	room := u.e.cfg.Memory / 32 * limit
	return u.e.bytes+bytes <= room && u.bytes+bytes <= room/2 || u.bytes+bytes <= u.e.part(forFloors)
}

// part returns what one counter gets of so many 32nds of the memory.
func (e *Engine) part(n int64) int64 { return e.cfg.Memory / 32 * n / int64(len(e.counters)) }

// Bounds of the pools of a table.
const (
	poolPeriods = 16 // into which a pool of signals or amounts divides the longest window
	poolTimes   = 32 // replaces sequenceTimes
	hiddenPools = 16 // for exercises and marked signals: one for each marking
)

// poolMask returns one less than the number of pools of a table: a power of two up to 65,536, and so few that they
// fit in the table's part of forPools when each is as large as it can get.
func (t *table) poolMask() uint64 {
	moments := int64(2*poolPeriods + 2)
	switch then := int64(t.then); {
	case then > 0:
		moments = poolTimes + (then+1)*(t.most+then+1) // see trimSequence
	case t.distinct != "":
		moments = 2 * t.most * 10 // see trim: two in each of at most five of the shortest windows
	}
	largest := placeBytes + moments*3/2*momentBytes + 2*int64(len(t.rules))*markBytes
	pools := max(t.e.part(forPools)/largest-hiddenPools, 1)
	return 1<<min(bits.Len64(uint64(pools))-1, 16) - 1
}

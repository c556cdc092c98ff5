package trigger

import "math/bits"

// These constants divide Config.Memory, in 32nds. All counters together accept new subjects up to newSubjectShare,
// and let known subjects grow up to growthShare. A single counter gets at most half of either. The last 32nd is for
// the engine's buffers.
const (
	newSubjectShare = 26
	growthShare     = 28
	reservedShare   = 2 // Each counter is guaranteed an equal part of this, whatever the others use.
	poolShare       = 1 // Each counter gets an equal part of this for its pools.
)

func (c *counterBase) addBytes(bytes int64) {
	c.bytes += bytes
	c.engine.bytes += bytes
}

// hasRoom reports whether the counter may use this many more bytes. limit is newSubjectShare or growthShare.
func (c *counterBase) hasRoom(bytes, limit int64) bool {
	room := c.engine.cfg.Memory / 32 * limit
	return c.engine.bytes+bytes <= room && c.bytes+bytes <= room/2 || c.bytes+bytes <= c.engine.divideMemory(reservedShare)
}

// divideMemory returns one counter's part of n 32nds of the memory, in bytes.
func (e *Engine) divideMemory(n int64) int64 { return e.cfg.Memory / 32 * n / int64(len(e.counters)) }

// These constants limit the pools of a table.
const (
	poolPeriods            = 16 // A pool of counts or sums divides the longest window into this many periods.
	maxPoolSequenceSamples = 32 // A pool uses this instead of maxSequenceSamples.
	maxHiddenPools         = 16 // Exercises and each marking have a separate pool, up to this many.
)

// computePoolMask returns the number of a table's pools minus one. The number is a power of two up to 65,536. It is
// small enough that the pools fit into the table's part of poolShare even when all of them are full.
func (t *table) computePoolMask() uint64 {
	samples := int64(2*poolPeriods + 2)
	then := int64(t.laterSteps)
	switch {
	case then > 0:
		samples = maxPoolSequenceSamples + (then+1)*(t.maxCount+then+1) // See trimSequence.
	case t.distinct != "":
		// trimSamples keeps two samples of a value in each of at most five of the shortest windows.
		samples = 2 * t.maxCount * 10
	}
	largest := trackerBytes + samples*3/2*sampleBytes + 2*int64(len(t.rules))*firingBytes
	pools := max(t.engine.divideMemory(poolShare)/largest-maxHiddenPools, 1)
	return 1<<min(bits.Len64(uint64(pools))-1, 16) - 1
}

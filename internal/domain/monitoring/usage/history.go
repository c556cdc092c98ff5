package usage

import (
	"math/bits"
	"slices"
)

// longIntervals is for how many consecutive intervals a caller must hold its long level.
const longIntervals = 5 * perHour

// levels are amounts per interval: that of the busiest interval, the highest that was held for an hour, and the
// highest that was held for longIntervals.
type levels struct{ Peak, Sustained, Long Amounts }

func (l levels) raise(to levels) levels {
	for m := range metrics {
		l.Peak[m] = max(l.Peak[m], to.Peak[m])
		l.Sustained[m] = max(l.Sustained[m], to.Sustained[m])
		l.Long[m] = max(l.Long[m], to.Long[m])
	}
	return l
}

func (l levels) lower(to levels) levels {
	return levels{Peak: findLowest(l.Peak, to.Peak), Sustained: findLowest(l.Sustained, to.Sustained), Long: findLowest(l.Long, to.Long)}
}

func findLowest(lowest Amounts, others ...Amounts) Amounts {
	for _, other := range others {
		for m := range metrics {
			lowest[m] = min(lowest[m], other[m])
		}
	}
	return lowest
}

type day struct {
	Number  int64
	Hours   uint32 // one bit for each clock hour with usage
	Levels  levels
	HasLong bool // false for the days that an earlier release stored, which did not measure the long level
}

type history struct {
	Days       []day            // only those with usage, oldest first
	Last       int64            // the newest interval with usage
	Recent     [perHour]Amounts // that interval and those before it, newest first
	Earlier    []Amounts        // the intervals before Recent, oldest first, back to a pause or to longIntervals
	NextReport int64            // the first interval that may be reported

	Accepted    levels // what an operator has found harmless
	AcceptedDay int64
}

// findAccepted returns the levels that an operator has accepted within the days of the baseline.
func (h *history) findAccepted() levels {
	if h.Last/perDay-h.AcceptedDay > baselineDays {
		return levels{}
	}
	return h.Accepted
}

// advance makes a later interval the newest one.
func (h *history) advance(interval int64) {
	for range min(interval-h.Last, perHour+1) {
		oldest := h.Recent[perHour-1]
		copy(h.Recent[1:], h.Recent[:])
		h.Recent[0] = Amounts{}
		if oldest == (Amounts{}) {
			h.Earlier = nil
			continue
		}
		if len(h.Earlier) == longIntervals-perHour {
			h.Earlier = slices.Delete(h.Earlier, 0, 1)
		}
		h.Earlier = append(h.Earlier, oldest)
	}
	h.Last = interval
}

// record adds usage to an interval of the last hour or a later one, and returns the levels of the newest interval.
func (h *history) record(interval int64, used Amounts) levels {
	if interval > h.Last {
		h.advance(interval)
	}
	age := h.Last - interval
	h.Recent[age] = h.Recent[age].add(used)
	now := levels{Peak: h.Recent[0], Sustained: findLowest(h.Recent[0], h.Recent[1:]...)}
	if len(h.Earlier) == longIntervals-perHour {
		now.Long = findLowest(now.Sustained, h.Earlier...)
	}
	if n := len(h.Days); n == 0 || h.Days[n-1].Number != h.Last/perDay {
		h.Days = append(h.Days, day{Number: h.Last / perDay, HasLong: true})
	}
	today := &h.Days[len(h.Days)-1]
	today.Hours |= 1 << (h.Last % perDay / perHour)
	today.Levels = today.Levels.raise(levels{Peak: h.Recent[age], Sustained: now.Sustained, Long: now.Long})
	return now
}

func (h *history) computeBaseline(today int64) (usual levels, established bool) {
	days, hours := 0, 0
	for _, d := range h.Days {
		if d.Number >= today || d.Number < today-baselineDays {
			continue
		}
		if !d.HasLong {
			d.Levels.Long = d.Levels.Sustained
		}
		usual = usual.raise(d.Levels)
		days++
		hours += bits.OnesCount32(d.Hours)
	}
	return usual, days >= establishedDays && hours >= establishedHours
}

// computeCurrentBaseline returns the baseline for the newest interval. A rise that began before midnight must not
// become its own baseline before it has lasted for longIntervals, so only yesterday's peak counts until then, unless
// the caller has been reported.
func (h *history) computeCurrentBaseline() (usual levels, established bool) {
	today := h.Last / perDay
	usual, established = h.computeBaseline(today)
	mayHaveBegunYesterday := h.Last%perDay < longIntervals && len(h.Earlier) == longIntervals-perHour
	if !mayHaveBegunYesterday || h.NextReport > h.Last-perDay {
		return usual, established
	}
	if earlier, wasEstablished := h.computeBaseline(today - 1); wasEstablished {
		usual.Sustained = earlier.Sustained
		usual.Long = earlier.Long
	}
	return usual, established
}

// measureUnevenness returns, for each metric, the ratio of the highest daily peak to the lowest one.
func (h *history) measureUnevenness() (ratios [len(metrics)]float64) {
	for m := range metrics {
		lowest, highest := int64(maxAmount), minimum[m]
		for _, d := range h.Days {
			if d.Number < h.Last/perDay {
				lowest = min(lowest, max(d.Levels.Peak[m], minimum[m]))
				highest = max(highest, d.Levels.Peak[m])
			}
		}
		ratios[m] = max(1, float64(highest)/float64(lowest))
	}
	return ratios
}

// Package usage finds API keys and organizations whose requests, tokens or spend are far above their baseline.
// The control plane and the replay of a usage file share this code, which reads no clock.
package usage

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"time"

	"andon/signaltype"
)

// Interval is the period of the UTC clock over which usage is added up. Intervals and days are numbered from 1970.
const Interval = 10 * time.Minute

// The rules.
const (
	Sustained = "sustained"
	Burst     = "burst"
)

const (
	intervalSeconds = int64(Interval / time.Second)
	perHour         = 6
	perDay          = 24 * perHour

	baselineDays     = 14
	establishedDays  = 3
	establishedHours = 24
	sustainedFactor  = 2
	burstFactor      = 5

	// MaxCallers is how many API keys and organizations a Detector tracks.
	MaxCallers = 1 << 17
)

// Amounts holds requests, tokens, and spend in millionths of a dollar.
type Amounts [3]int64

var (
	metrics = [...]string{signaltype.Requests, signaltype.Tokens, signaltype.Spend}
	units   = [...]float64{1, 1, signaltype.Unit}
	minimum = Amounts{100, 500_000, 5 * signaltype.Unit}
)

// maxAmount keeps multiples of an amount from overflowing.
const maxAmount = 1e18

func (a Amounts) add(b Amounts) Amounts {
	for m := range a {
		a[m] = min(signaltype.Sum(a[m], max(b[m], 0)), maxAmount)
	}
	return a
}

// Finding says that a rule held at the end of an interval. Used and Usual are amounts per interval.
type Finding struct {
	At     time.Time `json:"at"`
	By     string    `json:"by"` // "key" or "org"
	Org    string    `json:"org"`
	Key    string    `json:"key"`
	Metric string    `json:"metric"`
	Rule   string    `json:"rule"`
	Used   float64   `json:"used"`
	Usual  float64   `json:"usual"`
}

// caller is an API key, or a whole organization if Key is empty.
type caller struct{ Org, Key string }

func (c caller) kind() string {
	if c.Key == "" {
		return "org"
	}
	return "key"
}

// levels are the busiest interval, and the highest amount that six consecutive intervals all reached.
type levels struct{ Peak, Sustained Amounts }

func (l levels) raise(to levels) levels {
	for m := range metrics {
		l.Peak[m], l.Sustained[m] = max(l.Peak[m], to.Peak[m]), max(l.Sustained[m], to.Sustained[m])
	}
	return l
}

type day struct {
	Number int64
	Hours  uint32 // one bit for each clock hour with usage
	Levels levels
}

type history struct {
	Days       []day            // only those with usage, oldest first
	Last       int64            // the newest interval with usage
	Recent     [perHour]Amounts // that interval and those before it, newest first
	NextReport int64            // the first interval that may be reported
}

// record adds usage to an interval of the last hour or a later one, and returns the levels of the newest interval.
func (h *history) record(interval int64, used Amounts) levels {
	if shift := min(interval-h.Last, perHour); shift > 0 {
		copy(h.Recent[shift:], h.Recent[:])
		clear(h.Recent[:shift])
		h.Last = interval
	}
	h.Recent[h.Last-interval] = h.Recent[h.Last-interval].add(used)
	now := levels{h.Recent[0], h.Recent[0]}
	for _, earlier := range h.Recent {
		for m := range metrics {
			now.Sustained[m] = min(now.Sustained[m], earlier[m])
		}
	}
	if n := len(h.Days); n == 0 || h.Days[n-1].Number != h.Last/perDay {
		h.Days = append(h.Days, day{Number: h.Last / perDay})
	}
	today := &h.Days[len(h.Days)-1]
	today.Hours |= 1 << (h.Last % perDay / perHour)
	today.Levels = today.Levels.raise(levels{h.Recent[h.Last-interval], now.Sustained})
	return now
}

func (h *history) computeBaseline(today int64) (usual levels, established bool) {
	days, hours := 0, 0
	for _, d := range h.Days {
		if d.Number < today && d.Number >= today-baselineDays {
			usual, days, hours = usual.raise(d.Levels), days+1, hours+bits.OnesCount32(d.Hours)
		}
	}
	return usual, days >= establishedDays && hours >= establishedHours
}

// Detector holds the baselines. Its zero value is empty, and its fields are exported only so that it can be stored.
type Detector struct {
	Callers map[caller]*history
	Pending map[int64]map[caller]Amounts // usage that is not checked yet, by interval
	Skipped int64                        // how often a caller's usage was ignored because of MaxCallers

	today   int64
	highest map[string]levels // the highest baseline of today's established callers, by kind
}

// Add counts usage for an API key and for its organization. Either name may be empty.
func (d *Detector) Add(at time.Time, org, key string, used Amounts) {
	if used == (Amounts{}) || at.Unix() < 0 {
		return
	}
	if d.Pending == nil {
		d.Pending = map[int64]map[caller]Amounts{}
	}
	interval := at.Unix() / intervalSeconds
	if d.Pending[interval] == nil {
		d.Pending[interval] = map[caller]Amounts{}
	}
	sums := d.Pending[interval]
	for _, who := range slices.Compact([]caller{{org, key}, {org, ""}}) {
		if sum, known := sums[who]; !known && len(sums) >= MaxCallers && d.Callers[who] == nil {
			d.Skipped++
		} else if who != (caller{}) {
			sums[who] = sum.add(used)
		}
	}
}

// Check applies the rules to the intervals that have ended by a time. Usage that is added late is checked by the
// next call, unless the same caller has been checked for an interval that is at least an hour newer.
func (d *Detector) Check(until time.Time) (found []Finding) {
	for _, interval := range slices.Sorted(maps.Keys(d.Pending)) {
		if current := until.Unix() / intervalSeconds; interval < current {
			found = append(found, d.checkInterval(interval, current)...)
			delete(d.Pending, interval)
		}
	}
	slices.SortFunc(found, func(a, b Finding) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Org, b.Org), cmp.Compare(a.Key, b.Key))
	})
	return found
}

func (d *Detector) checkInterval(interval, current int64) (found []Finding) {
	d.startDay(interval / perDay)
	d.makeRoom()
	hasUnusualKey := map[string]bool{}
	for _, kind := range []string{"key", "org"} {
		highest, ready := d.highest[kind]
		for who, used := range d.Pending[interval] {
			if who.kind() != kind {
				continue
			}
			h := d.findHistory(who, current)
			if h == nil || interval <= h.Last-perHour {
				continue
			}
			now := h.record(interval, used)
			usual, established := h.computeBaseline(h.Last / perDay)
			if !established {
				usual = usual.raise(highest)
			}
			f, unusual := applyRules(now, usual)
			if !ready || !unusual || kind == "org" && hasUnusualKey[who.Org] {
				continue
			}
			hasUnusualKey[who.Org] = true
			if h.Last >= h.NextReport {
				f.At, f.By, f.Org, f.Key = time.Unix((h.Last+1)*intervalSeconds, 0).UTC(), kind, who.Org, who.Key
				found, h.NextReport = append(found, f), h.Last+perHour
			}
		}
	}
	return found
}

// applyRules returns the first metric for which a rule holds.
func applyRules(now, usual levels) (f Finding, unusual bool) {
	for m, name := range metrics {
		switch {
		case now.Sustained[m] > max(sustainedFactor*usual.Sustained[m], minimum[m]):
			return Finding{Metric: name, Rule: Sustained, Used: float64(now.Sustained[m]) / units[m], Usual: float64(usual.Sustained[m]) / units[m]}, true
		case now.Peak[m] > burstFactor*max(usual.Peak[m], minimum[m]):
			return Finding{Metric: name, Rule: Burst, Used: float64(now.Peak[m]) / units[m], Usual: float64(usual.Peak[m]) / units[m]}, true
		}
	}
	return f, false
}

// findHistory returns a caller's history, or nil if there is no room for a new one.
func (d *Detector) findHistory(who caller, current int64) *history {
	h := d.Callers[who]
	switch {
	case h == nil && len(d.Callers) >= MaxCallers:
		d.Skipped++
	case h == nil:
		h = new(history)
		d.Callers[who] = h
	case h.Last > current+1: // The clock was set back, which must not silence the rules.
		*h = history{Days: slices.DeleteFunc(h.Days, func(x day) bool { return x.Number > d.today })}
	}
	return h
}

// startDay forgets old days, and computes the baselines for callers that are not established.
func (d *Detector) startDay(today int64) {
	if d.highest != nil && d.today == today {
		return
	}
	d.today, d.highest = today, map[string]levels{}
	kept := map[caller]*history{}
	for who, h := range d.Callers {
		if h.Days = slices.DeleteFunc(h.Days, func(x day) bool { return x.Number < today-baselineDays }); len(h.Days) > 0 {
			kept[who] = h
		}
		if usual, established := h.computeBaseline(today); established {
			d.highest[who.kind()] = d.highest[who.kind()].raise(usual)
		}
	}
	d.Callers = kept
}

// makeRoom forgets new callers with little usage when the table is full, so that invented names displace nobody.
func (d *Detector) makeRoom() {
	if len(d.Callers) >= MaxCallers {
		maps.DeleteFunc(d.Callers, func(_ caller, h *history) bool {
			_, busy := applyRules(levels{Sustained: h.Recent[0]}, levels{})
			return len(h.Days) < establishedDays && !busy
		})
	}
}

// Package usage finds API keys and organizations whose requests, tokens or spend are far above their baseline.
// Until an API key has a baseline, a fixed rule looks for a runaway bill.
// The control plane and the replay of a usage file share this code, which reads no clock.
package usage

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"andon/internal/lib/timex"
	"andon/signaltype"
)

// Interval is the period of the UTC clock over which usage is added up. Intervals and days are numbered from 1970.
const Interval = 10 * time.Minute

const (
	intervalSeconds = int64(Interval / time.Second)
	perHour         = 6
	perDay          = 24 * perHour

	baselineDays     = 14
	establishedDays  = 3
	establishedHours = 24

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

// Finding says that a rule held at a time. Used and Usual are amounts per interval.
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

// Detector holds the baselines. Its zero value is empty, and its fields are exported only so that it can be stored.
type Detector struct {
	Callers  map[caller]*history
	Pending  map[int64]map[caller]Amounts // usage that is not checked yet, by interval
	Runaways Runaways
	Skipped  int64 // how often a caller's usage was ignored because of MaxCallers

	today int64
	peers map[string]peerLevels // of today's established callers, by kind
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

// Check applies the rules to the intervals that have begun before a time, so a caller is found as soon as it crosses
// a line. Usage that is added later is checked by the next call, unless the same caller has been checked for an interval that is at least an hour newer.
func (d *Detector) Check(until time.Time) (found []Finding) {
	for _, interval := range slices.Sorted(maps.Keys(d.Pending)) {
		if interval*intervalSeconds < until.Unix() {
			found = append(found, d.checkInterval(interval, until)...)
			delete(d.Pending, interval)
		}
	}
	found = append(found, d.checkRunaways(until)...)
	slices.SortFunc(found, func(a, b Finding) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Org, b.Org), cmp.Compare(a.Key, b.Key))
	})
	return found
}

func (d *Detector) checkInterval(interval int64, until time.Time) (found []Finding) {
	current := until.Unix() / intervalSeconds
	d.startDay(interval / perDay)
	d.makeRoom()
	hasUnusualKey := map[string]bool{}
	for _, kind := range []string{"key", "org"} {
		_, ready := d.peers[kind]
		for who, used := range d.Pending[interval] {
			if who.kind() != kind {
				continue
			}
			h := d.findHistory(who, current)
			if h == nil || interval <= h.Last-perHour {
				continue
			}
			now := h.record(interval, used)
			usual, established := h.computeCurrentBaseline()
			if !established {
				usual = usual.raise(d.estimateBaseline(who))
			}
			f, unusual := applyRules(now, usual.raise(h.findAccepted()), h.measureUnevenness())
			if !ready || !unusual || kind == "org" && hasUnusualKey[who.Org] {
				continue
			}
			hasUnusualKey[who.Org] = true
			if h.Last >= h.NextReport {
				f.At = timex.Earlier(time.Unix((h.Last+1)*intervalSeconds, 0), until).UTC()
				found = append(found, d.report(who, f))
			}
		}
	}
	return found
}

// report completes a finding, and keeps its caller and that caller's organization from being reported for an hour.
func (d *Detector) report(who caller, f Finding) Finding {
	f.By = who.kind()
	f.Org = who.Org
	f.Key = who.Key
	for _, h := range []*history{d.Callers[who], d.Callers[caller{Org: who.Org}]} {
		if h != nil {
			h.NextReport = h.Last + perHour
		}
	}
	return f
}

// Accept makes a caller's present level its baseline, because an operator has found it harmless.
func (d *Detector) Accept(org, key string) {
	who := caller{org, key}
	if h := d.Callers[who]; h != nil && len(h.Days) > 0 {
		peak := h.Days[len(h.Days)-1].Levels.Peak
		h.Accepted = levels{Peak: peak, Sustained: peak, Long: peak}
		h.AcceptedDay = h.Last / perDay
	}
	if r := d.Runaways.Keys[who]; r != nil {
		r.accept()
	}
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

// estimateBaseline returns the baseline of a caller that is not established. A new API key may replace another one,
// so it can use as much as its organization did.
func (d *Detector) estimateBaseline(who caller) levels {
	peers := d.peers[who.kind()]
	estimate := peers.typical
	if org := d.Callers[caller{Org: who.Org}]; org != nil && who.Key != "" {
		usual, _ := org.computeBaseline(d.today)
		estimate = estimate.raise(usual)
	}
	return estimate.lower(peers.highest)
}

// startDay forgets old days, and computes the baselines for callers that are not established.
func (d *Detector) startDay(today int64) {
	if d.peers != nil && d.today == today {
		return
	}
	kept := map[caller]*history{}
	baselines := map[string][]levels{}
	for who, h := range d.Callers {
		h.Days = slices.DeleteFunc(h.Days, func(x day) bool { return x.Number < today-baselineDays })
		if len(h.Days) > 0 {
			kept[who] = h
		}
		if usual, established := h.computeBaseline(today); established {
			baselines[who.kind()] = append(baselines[who.kind()], usual)
		}
	}
	d.Callers = kept
	d.today = today
	d.peers = map[string]peerLevels{}
	for kind, all := range baselines {
		d.peers[kind] = summarizePeers(all)
	}
}

// makeRoom forgets new callers with little usage when the table is full, so that invented names displace nobody.
func (d *Detector) makeRoom() {
	if len(d.Callers) >= MaxCallers {
		maps.DeleteFunc(d.Callers, func(_ caller, h *history) bool {
			busy := findLowest(h.Recent[0], minimum) != h.Recent[0]
			return len(h.Days) < establishedDays && !busy
		})
	}
}

package observe

import (
	"encoding/binary"
	"errors"
	"hash/fnv"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"

	"andon/internal/lib/durable"
	"andon/order"
	"andon/signaltype"
)

// An hour is unusual if it has factor times the use of the busiest hour in the last days, and at
// least the floor.
const (
	factor       = 10
	days         = 7
	maxBaselines = 1 << 17
	baselineFile = "baselines-1"
)

var (
	metricNames = [...]string{signaltype.Requests, signaltype.Tokens}
	floor       = use{1000, 1_000_000}
)

// use is an amount of each of metricNames.
type use [len(metricNames)]int64

func (u *use) raise(to use) {
	for i := range u {
		u[i] = max(u[i], to[i])
	}
}

// baseline is what is usual for an end user. Hours count from 1970. It is stored as it is.
type baseline struct {
	ID          uint64
	First, Hour int32         // when it was first and last seen
	Used        use           // in Hour
	Told        bool          // Hour is unusual
	User        bool          // false for an API key, which earlier releases stored too
	Peaks       [days + 1]use // the busiest hour of each day, by its number modulo the length

	// Unusual hours become usual only after a day, so that misuse that goes on is reported each hour.
	Held      use
	HeldSince int32
}

// baselines has the baselines of end users, for traffic.unusual. They are stored each hour and
// at a stop, so that a restart does not begin another first day.
type baselines struct {
	path    string
	log     *slog.Logger
	started time.Time
	of      map[uint64]*baseline
	kept    int32 // the hour in which they were last stored
	storing sync.Mutex
}

// hour returns the number of an hour. Setting the wall clock does not change it while the gateway runs.
func (t *baselines) hour(now time.Time) int32 {
	return int32((t.started.Unix() + int64(now.Sub(t.started)/time.Second)) / 3600)
}

func (t *baselines) open(cfg Config, now time.Time) {
	t.path, t.log, t.started, t.of = filepath.Join(cfg.Dir, baselineFile), cfg.Log, now, map[uint64]*baseline{}
	t.kept = t.hour(now)
	data, err := os.ReadFile(t.path)
	all := make([]baseline, min(len(data)/binary.Size(baseline{}), maxBaselines))
	if err == nil && len(all) > 0 {
		_, err = binary.Decode(data, binary.LittleEndian, all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.log.Warn("cannot read the traffic baselines of users, so traffic.unusual is not reported for a day", "error", err)
		return
	}
	for i := range all {
		if b := &all[i]; b.User && b.Hour >= 0 && b.Hour <= t.kept { // else the clock was wrong
			t.of[b.ID] = b
		}
	}
}

// keep stores the baselines in the background, once an hour.
func (t *baselines) keep(now time.Time) {
	if hour := t.hour(now); hour != t.kept && t.storing.TryLock() {
		t.kept = hour
		go t.store(t.snapshot())
		// A map whose entries are replaced at random keeps growing, and never shrinks.
		compact := make(map[uint64]*baseline, len(t.of))
		maps.Copy(compact, t.of)
		t.of = compact
	}
}

// close stores the baselines, and waits for it.
func (t *baselines) close() {
	t.storing.Lock()
	t.store(t.snapshot())
}

// snapshot forgets the baselines that are too old, and returns a copy of the others.
func (t *baselines) snapshot() []baseline {
	all := make([]baseline, 0, len(t.of))
	for id, b := range t.of {
		if t.kept-b.Hour > days*24 {
			delete(t.of, id)
		} else {
			all = append(all, *b)
		}
	}
	return all
}

// store writes baselines, and releases storing.
func (t *baselines) store(all []baseline) {
	defer t.storing.Unlock()
	if len(all) == 0 {
		return
	}
	data, err := binary.Append(nil, binary.LittleEndian, all)
	if err == nil {
		err = durable.WriteFile(t.path, data, 0o600)
	}
	if err != nil {
		t.log.Warn("cannot store the traffic baselines of users", "error", err)
	}
}

// add counts a signal of the type traffic.calls, and returns what is unusual because of it.
func (t *baselines) add(calls *order.GatewaySignal, now time.Time) (out []order.GatewaySignal) {
	if calls.User == "" {
		return nil
	}
	hour, h := t.hour(now), fnv.New64a()
	h.Write([]byte("user\x00" + calls.Org + "\x00" + calls.User))
	b := t.find(h.Sum64(), hour)
	if b == nil {
		return nil
	}
	if m, usual, ok := b.add(use{calls.Count, calls.Amounts[signaltype.Tokens] / signaltype.Unit}, hour); ok {
		out = append(out, order.GatewaySignal{Type: signaltype.TrafficUnusual, Source: sourceTraffic, Count: 1, Org: calls.Org, Key: calls.Key, User: calls.User,
			Data: map[string]string{"by": "user", "metric": metricNames[m], "used": strconv.FormatInt(b.Used[m], 10), "usual": strconv.FormatInt(usual, 10)}})
	}
	return out
}

// find returns a baseline, which may be new. If the table is full, a user who is younger than a
// day makes room, so that invented names displace no baseline that can report; else it returns nil.
func (t *baselines) find(id uint64, hour int32) *baseline {
	b := t.of[id]
	if b != nil && hour-b.Hour <= days*24 {
		return b
	}
	if b == nil && len(t.of) >= maxBaselines {
		tried := 0
		for other, o := range t.of { // in random order
			if hour-o.First <= 24 {
				delete(t.of, other)
				b = o // used again, since those that were read from the file can only be freed all at once
				break
			}
			if tried++; tried == 16 {
				return nil
			}
		}
	}
	if b == nil {
		b = new(baseline)
	}
	*b = baseline{ID: id, First: hour, Hour: hour, User: true}
	t.of[id] = b
	return b
}

// add counts use. If that makes the hour unusual, it returns the metric and its usual amount.
func (b *baseline) add(used use, hour int32) (metric int, usual int64, unusual bool) {
	if hour != b.Hour {
		b.turn(hour)
	}
	var peak use
	for _, p := range b.Peaks {
		peak.raise(p)
	}
	for m := range used {
		b.Used[m] = signaltype.Sum(b.Used[m], used[m])
		if !b.Told && hour-b.First > 24 && b.Used[m] >= floor[m] && b.Used[m]/factor >= peak[m] {
			metric, usual, unusual, b.Told = m, peak[m], true, true
		}
	}
	return metric, usual, unusual
}

// turn ends the current hour, and begins a later one.
func (b *baseline) turn(hour int32) {
	day := func(d int32) *use { return &b.Peaks[int(d)%len(b.Peaks)] }
	switch {
	case !b.Told:
		day(b.Hour / 24).raise(b.Used)
	case b.HeldSince == 0:
		b.Held, b.HeldSince = b.Used, b.Hour
	default:
		b.Held.raise(b.Used)
	}
	if b.HeldSince != 0 && hour-b.HeldSince >= 24 {
		day(b.Hour / 24).raise(b.Held)
		b.Held, b.HeldSince = use{}, 0
	}
	for d := b.Hour/24 + 1; d <= hour/24; d++ {
		*day(d) = use{}
	}
	b.Hour, b.Used, b.Told = hour, use{}, false
}

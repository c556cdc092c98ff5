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

// An hour is unusual if its usage is at least minUnusual, and at least unusualFactor times that of the busiest hour
// in the last baselineDays.
const (
	unusualFactor = 10
	baselineDays  = 7
	maxBaselines  = 1 << 17
	baselineFile  = "baselines-1"
)

var (
	metricNames = [...]string{signaltype.Requests, signaltype.Tokens}
	minUnusual  = usage{1000, 1_000_000}
)

// usage has an amount for each of metricNames.
type usage [len(metricNames)]int64

func (u *usage) raiseTo(to usage) {
	for i := range u {
		u[i] = max(u[i], to[i])
	}
}

// baseline describes the usual traffic of an end user. Hours are counted from 1970. The struct is stored in binary
// form, so the order and the types of its fields must not change.
type baseline struct {
	ID          uint64
	First, Hour int32                   // These are the hours in which the user was first and last seen.
	Used        usage                   // Used is the usage in Hour.
	Told        bool                    // Told means that Hour was reported as unusual.
	User        bool                    // User is false for an API key, which earlier releases also stored.
	Peaks       [baselineDays + 1]usage // Peaks has the busiest hour of each day, by the day's number modulo the length.

	// Unusual hours are added to Peaks only after a day, so that ongoing misuse is reported every hour. Until then,
	// Held has their maximum.
	Held      usage
	HeldSince int32
}

// baselines holds the baselines of end users, for the signal traffic.unusual. They are saved every hour and at
// shutdown, so that a restart does not cause another day without reports.
type baselines struct {
	path      string
	log       *slog.Logger
	started   time.Time
	byID      map[uint64]*baseline
	savedHour int32 // savedHour is the hour in which the baselines were last saved.
	saving    sync.Mutex
}

// toHour returns the number of the hour that contains now. Changes to the wall clock do not affect it while the
// gateway runs.
func (bs *baselines) toHour(now time.Time) int32 {
	return int32((bs.started.Unix() + int64(now.Sub(bs.started)/time.Second)) / 3600)
}

func (bs *baselines) loadFile(cfg Config, now time.Time) {
	bs.path = filepath.Join(cfg.Dir, baselineFile)
	bs.log = cfg.Log
	bs.started = now
	bs.byID = map[uint64]*baseline{}
	bs.savedHour = bs.toHour(now)
	data, err := os.ReadFile(bs.path)
	all := make([]baseline, min(len(data)/binary.Size(baseline{}), maxBaselines))
	if err == nil && len(all) > 0 {
		_, err = binary.Decode(data, binary.LittleEndian, all)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		bs.log.Warn("cannot read the traffic baselines of users, so traffic.unusual is not reported for a day", "error",
			err)
		return
	}
	for i := range all {
		if b := &all[i]; b.User && b.Hour >= 0 && b.Hour <= bs.savedHour { // An hour outside this range comes from a wrong clock.
			bs.byID[b.ID] = b
		}
	}
}

// saveHourly saves the baselines in the background if a new hour has begun.
func (bs *baselines) saveHourly(now time.Time) {
	if hour := bs.toHour(now); hour != bs.savedHour && bs.saving.TryLock() {
		bs.savedHour = hour
		go bs.writeFile(bs.takeSnapshot())
		// A map whose entries are replaced at random keeps growing, and never shrinks.
		compact := make(map[uint64]*baseline, len(bs.byID))
		maps.Copy(compact, bs.byID)
		bs.byID = compact
	}
}

// saveAndWait saves the baselines, and returns when they are written.
func (bs *baselines) saveAndWait() {
	bs.saving.Lock()
	bs.writeFile(bs.takeSnapshot())
}

// takeSnapshot deletes the baselines that are too old, and returns a copy of the others.
func (bs *baselines) takeSnapshot() []baseline {
	all := make([]baseline, 0, len(bs.byID))
	for id, b := range bs.byID {
		if bs.savedHour-b.Hour > baselineDays*24 {
			delete(bs.byID, id)
		} else {
			all = append(all, *b)
		}
	}
	return all
}

// writeFile writes the baselines to disk, and unlocks bs.saving.
func (bs *baselines) writeFile(all []baseline) {
	defer bs.saving.Unlock()
	if len(all) == 0 {
		return
	}
	data, err := binary.Append(nil, binary.LittleEndian, all)
	if err == nil {
		err = durable.WriteFile(bs.path, data, 0o600)
	}
	if err != nil {
		bs.log.Warn("cannot store the traffic baselines of users", "error", err)
	}
}

// countTraffic counts a signal of the type traffic.calls. It returns a traffic.unusual signal if that makes the hour
// unusual.
func (bs *baselines) countTraffic(calls *order.GatewaySignal, now time.Time) (out []order.GatewaySignal) {
	if calls.User == "" {
		return nil
	}
	hour := bs.toHour(now)
	h := fnv.New64a()
	h.Write([]byte("user\x00" + calls.Org + "\x00" + calls.User))
	b := bs.findOrCreate(h.Sum64(), hour)
	if b == nil {
		return nil
	}
	if m, usual, ok := b.addUsage(usage{calls.Count, calls.Amounts[signaltype.Tokens] / signaltype.Unit}, hour); ok {
		out = append(out, order.GatewaySignal{
			Type:   signaltype.TrafficUnusual,
			Source: sourceTraffic,
			Count:  1,
			Org:    calls.Org,
			Key:    calls.Key,
			User:   calls.User,
			Data: map[string]string{
				"by":     "user",
				"metric": metricNames[m],
				"used":   strconv.FormatInt(b.Used[m], 10),
				"usual":  strconv.FormatInt(usual, 10),
			},
		})
	}
	return out
}

// findOrCreate returns a user's baseline, which may be new. If the table is full, it evicts a user who was first seen
// within the last day, so that invented names cannot displace an established baseline. It returns nil if it finds no
// such user.
func (bs *baselines) findOrCreate(id uint64, hour int32) *baseline {
	b := bs.byID[id]
	if b != nil && hour-b.Hour <= baselineDays*24 {
		return b
	}
	if b == nil && len(bs.byID) >= maxBaselines {
		tried := 0
		for other, o := range bs.byID { // A map is iterated in random order.
			if hour-o.First <= 24 {
				delete(bs.byID, other)
				b = o // The memory is reused, because baselines from the file can only be freed all at once.
				break
			}
			tried++
			if tried == 16 {
				return nil
			}
		}
	}
	if b == nil {
		b = new(baseline)
	}
	*b = baseline{ID: id, First: hour, Hour: hour, User: true}
	bs.byID[id] = b
	return b
}

// addUsage counts usage in an hour. If that makes the hour unusual, it returns the metric and its usual amount.
func (b *baseline) addUsage(used usage, hour int32) (metric int, usual int64, unusual bool) {
	if hour != b.Hour {
		b.startHour(hour)
	}
	var peak usage
	for _, p := range b.Peaks {
		peak.raiseTo(p)
	}
	for m := range used {
		b.Used[m] = signaltype.Sum(b.Used[m], used[m])
		if !b.Told && hour-b.First > 24 && b.Used[m] >= minUnusual[m] && b.Used[m]/unusualFactor >= peak[m] {
			metric = m
			usual = peak[m]
			unusual = true
			b.Told = true
		}
	}
	return metric, usual, unusual
}

// startHour ends the current hour, and begins a later one.
func (b *baseline) startHour(hour int32) {
	day := func(d int32) *usage { return &b.Peaks[int(d)%len(b.Peaks)] }
	switch {
	case !b.Told:
		day(b.Hour / 24).raiseTo(b.Used)
	case b.HeldSince == 0:
		b.Held = b.Used
		b.HeldSince = b.Hour
	default:
		b.Held.raiseTo(b.Used)
	}
	if b.HeldSince != 0 && hour-b.HeldSince >= 24 {
		day(b.Hour / 24).raiseTo(b.Held)
		b.Held = usage{}
		b.HeldSince = 0
	}
	for d := b.Hour/24 + 1; d <= hour/24; d++ {
		*day(d) = usage{}
	}
	b.Hour = hour
	b.Used = usage{}
	b.Told = false
}

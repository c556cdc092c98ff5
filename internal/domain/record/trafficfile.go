package record

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"time"
)

// The counts for each minute outlive the calls that they are made from, so they have their own
// file. It is written once a minute, and has what ended before the current one. What ended later
// is counted again from the stored calls.
//
//	file:    "andontrf1" CRC-32C of the payload (4), payload
//	payload: until (8), from (8), names, slots
//	names:   their number, then each with its length before it
//	slot:    its minute, the number of models, and for each of them the index of
//	         its name and the counts
//
// Numbers without a size are varints.
const (
	trafficFile  = "traffic"
	trafficMagic = "andontrf1"
	mostTraffic  = 32 << 20 // bytes
	settled      = 5 * time.Second
)

// keepTrafficLocked writes the counts to disk if it is time, or for the last time.
func (r *Recorder) keepTrafficLocked(last bool) {
	t, now := &r.traffic, r.cfg.Now()
	if r.files == nil || !last && now.Sub(t.kept) < time.Minute {
		return
	}
	until := now.UnixNano() + 1
	if !last { // calls of the last minute can still be in the queue shortly after it
		until = now.Add(-settled).Truncate(time.Minute).UnixNano()
	}
	t.kept = now
	name := filepath.Join(r.files.dir, trafficFile)
	data := t.coarse.write(until)
	err := os.WriteFile(name+".new", data, 0o600)
	if err == nil {
		err = os.Rename(name+".new", name)
	}
	if err != nil {
		r.cfg.Log.Warn("cannot write the traffic counts to disk; they stay in memory", "error", err)
	}
}

// loadTraffic reads the stored counts. The calls that are read afterwards add to them.
func (r *Recorder) loadTraffic() {
	name := filepath.Join(r.files.dir, trafficFile)
	info, err := os.Stat(name)
	if errors.Is(err, os.ErrNotExist) {
		return
	}
	var data []byte
	if err == nil && info.Size() > mostTraffic {
		err = errTraffic
	}
	if err == nil {
		data, err = os.ReadFile(name)
	}
	s := series{width: r.traffic.coarse.width, keep: r.traffic.coarse.keep, most: r.traffic.coarse.most}
	var until int64
	if err == nil {
		until, err = s.read(data)
	}
	if err != nil {
		r.cfg.Log.Warn("cannot read the stored traffic counts; rebuilding them from the request history, which may be incomplete", "error", err)
		return
	}
	r.traffic.coarse, r.traffic.until = s, until
}

var errTraffic = errors.New("the file with traffic counts is damaged")

// write returns the counts of what ended before the given time.
func (s *series) write(until int64) []byte {
	le := binary.LittleEndian
	b := append([]byte(trafficMagic), make([]byte, 4)...)
	b = le.AppendUint64(le.AppendUint64(b, uint64(until)), uint64(s.from))
	places, names, n := map[string]uint64{}, []byte(nil), 0
	var slots []byte
	for _, x := range s.slots {
		if x.at >= until {
			break
		}
		n++
		slots = binary.AppendUvarint(slots, uint64(x.at/s.width))
		slots = binary.AppendUvarint(slots, uint64(len(x.models)))
		for _, c := range x.models {
			at, ok := places[c.model]
			if !ok {
				at = uint64(len(places))
				places[c.model] = at
				names = append(binary.AppendUvarint(names, uint64(len(c.model))), c.model...)
			}
			slots = binary.AppendUvarint(slots, at)
			for _, k := range c.n {
				slots = binary.AppendUvarint(slots, uint64(k))
			}
		}
	}
	b = append(binary.AppendUvarint(b, uint64(len(places))), names...)
	b = append(binary.AppendUvarint(b, uint64(n)), slots...)
	le.PutUint32(b[len(trafficMagic):], crc32.Checksum(b[len(trafficMagic)+4:], castagnoli))
	return b
}

// read is the inverse of write. It returns until.
func (s *series) read(b []byte) (until int64, err error) {
	le, head := binary.LittleEndian, len(trafficMagic)+4
	if len(b) < head+16 || string(b[:len(trafficMagic)]) != trafficMagic || le.Uint32(b[len(trafficMagic):]) != crc32.Checksum(b[head:], castagnoli) {
		return 0, errTraffic
	}
	until, s.from = int64(le.Uint64(b[head:])), int64(le.Uint64(b[head+8:]))
	b = b[head+16:]
	number := func() uint64 {
		n, k := binary.Uvarint(b)
		if k <= 0 {
			err, b = errTraffic, nil
			return 0
		}
		b = b[k:]
		return n
	}
	var names []string
	for n := number(); n > 0 && err == nil; n-- {
		size := number()
		if size > uint64(len(b)) {
			return 0, errTraffic
		}
		names, b = append(names, string(b[:size])), b[size:]
	}
	for n := number(); n > 0 && err == nil; n-- {
		x := slot{at: int64(number()) * s.width}
		for m := number(); m > 0 && err == nil; m-- {
			at := number()
			if at >= uint64(len(names)) {
				return 0, errTraffic
			}
			c := cell{model: names[at]}
			for i := range c.n {
				c.n[i] = uint32(number())
			}
			x.models = append(x.models, c)
		}
		s.cells += len(x.models)
		s.slots = append(s.slots, x)
	}
	return until, err
}

// resume takes over what a segment from disk says about earlier calls: since when they are
// listed, and how they ended.
func (r *Recorder) resume(s *segment) {
	t, first, last := &r.traffic, &s.rows[0], &s.rows[len(s.rows)-1]
	if len(r.segments) == 1 {
		r.from, t.fine.from = time.Unix(0, first.end()), first.end()
		if t.until == 0 {
			t.coarse.from = first.end()
		}
	}
	if last.call == 0 { // an earlier release has recorded them, without what is listed
		r.from, r.deleted = time.Unix(0, last.end()), true
	}
	recent := r.cfg.Now().UnixNano() - t.fine.keep
	for i := range s.rows {
		x := &s.rows[i]
		p := s.profiles[x.profile]
		name, kind, end := cmp.Or(p.name, p.req.Model), kindOf(x.outcome, len(p.corrections) > 0), x.end()
		count := func(in *series) {
			if in.add(name, kind, end); p.replacesEarlier() {
				in.uncountServed(name, x.at)
			}
		}
		if end >= recent {
			count(&t.fine)
		}
		if end >= t.until {
			count(&t.coarse)
		}
	}
}

// latest returns the later of a time and the end of a segment's last call.
func latest(t time.Time, s *segment) time.Time {
	if n := len(s.rows); n > 0 {
		if end := time.Unix(0, s.rows[n-1].end()); end.After(t) {
			return end
		}
	}
	return t
}

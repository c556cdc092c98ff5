package signallog

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"andon/internal/domain/monitoring/outcomes"
	"andon/internal/lib/store"
	"andon/internal/lib/timex"
	"andon/signaltype"
)

// foldAfter is how long a closed file stays as it is, so that followers have read it.
const foldAfter = 10 * time.Minute

// Tidy does the work that appends leave: it closes a file that is an hour old, deletes the files
// that were received before oldest or exceed the quota, and folds and summarises closed files.
func (s *Store) Tidy(oldest time.Time) error {
	err := s.rotate()
	s.rewrite.Lock()
	defer s.rewrite.Unlock()
	if failed := s.reloadUnsure(); failed != nil {
		return failed
	}
	closed := s.closed()
	err = errors.Join(err, s.evictTraffic(closed))
	err = errors.Join(err, s.trim(closed, oldest))
	for _, g := range s.closed() {
		if !g.Folded && s.now().Sub(g.To) >= foldAfter && g.has(&Filter{Types: []string{signaltype.TrafficCalls}}) {
			err = errors.Join(err, s.replace(g, foldCalls, true))
		} else if !g.saved {
			failed := g.save(s.folder)
			g.saved, err = failed == nil, errors.Join(err, failed)
		}
	}
	if err != nil {
		return fmt.Errorf("cannot clean up old entries in the signal log: %w", err)
	}
	return nil
}

// rotate begins a file if the last one is full, or is from before this start. So the newest file,
// which is never deleted, says which number comes next.
func (s *Store) rotate() error {
	s.write.Lock()
	defer s.write.Unlock()
	if err := s.load(); err != nil {
		return err
	}
	if g := s.newest(); g == nil || g.Size == 0 {
		return nil
	}
	_, err := s.current()
	return err
}

// closed returns all files but the newest.
func (s *Store) closed() []*segment {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Clone(s.segments[:max(len(s.segments)-1, 0)])
}

// sumSizes returns the size of the log with these closed files and a full open one.
func sumSizes(closed []*segment) int64 {
	total := int64(fileBytes)
	for _, g := range closed {
		total += g.Size
	}
	return total
}

// GapEvicted is the cause of a gap whose totals of traffic were deleted to make room for other signals.
const GapEvicted = "evicted"

// IsTraffic reports whether the record is a gateway's total of requests.
func (r *Record) IsTraffic() bool { return r.Type == signaltype.TrafficCalls && r.Gateway() != "" }

// IsRating reports whether the record carries a rating. The log is only their queue, so it drops them once they are read.
func (r *Record) IsRating() bool { return r.Type == signaltype.ResponseRated && r.IsBuiltIn() }

// evictTraffic removes the gateways' totals from the oldest files while the log exceeds its quota. rewrite is held.
func (s *Store) evictTraffic(closed []*segment) error {
	total := sumSizes(closed)
	for _, g := range closed {
		if total <= s.quota {
			break
		}
		evicted := Gap{Type: signaltype.TrafficCalls, Cause: GapEvicted, From: g.From}
		for _, t := range g.Sources {
			if t.Type == signaltype.TrafficCalls && t.Gateway {
				evicted.To = timex.Later(evicted.To, t.LastAt)
			}
		}
		if evicted.To.IsZero() {
			continue
		}
		total -= g.Size
		if err := s.replace(g, removeTraffic, true, evicted); err != nil {
			return err
		}
		total += g.Size
	}
	return nil
}

// removeTraffic returns the records without the gateways' totals.
func removeTraffic(records iter.Seq[Record]) []Record {
	var others []Record
	for r := range records {
		if !r.IsTraffic() && !r.IsRating() {
			others = append(others, r)
		}
	}
	return others
}

// trim deletes the oldest files while they are too old or too many. rewrite is held.
func (s *Store) trim(closed []*segment, oldest time.Time) error {
	total := sumSizes(closed)
	for _, g := range closed {
		if total <= s.quota && !timex.Later(g.To, time.UnixMilli(g.begun)).Before(oldest) {
			break
		}
		for _, suffix := range []string{summarySuffix, logSuffix} {
			if err := s.folder.Remove(g.name() + suffix); err != nil {
				return err
			}
		}
		total -= g.Size
		s.mu.Lock()
		s.segments = s.segments[1:]
		maps.DeleteFunc(s.batches, func(_ string, all []batchID) bool { return all[len(all)-1].At.Before(oldest) })
		s.mu.Unlock()
	}
	return nil
}

// replace rewrites the records of a closed file. change keeps their order. rewrite is held.
func (s *Store) replace(g *segment, change func(iter.Seq[Record]) []Record, folded bool, lost ...Gap) error {
	path := g.name()
	data, err := s.readFile(path+logSuffix, g.Size)
	if err != nil {
		return err
	}
	records := change(parseRecords(data))
	next := &segment{begun: g.begun, first: g.first}
	commits := []commit{{At: g.To, Gaps: slices.Concat(g.Gaps, lost)}}
	for i := range g.Batches {
		commits = append(commits, commit{At: g.To, Batch: &g.Batches[i]})
	}
	var out []byte
	for i := range commits {
		if out, err = appendAll(out, records, &commits[i]); err != nil {
			return err
		}
		next.add(records, &commits[i])
		records = nil
	}
	next.Size, next.Folded = int64(len(out)), folded
	if err := s.folder.Remove(path + summarySuffix); err != nil {
		return err
	}
	if err := s.folder.Write(path+logSuffix, out); err != nil {
		g.unsure = true
		return err
	}
	s.mu.Lock()
	g.summary = next.summary
	s.mu.Unlock()
	err = g.save(s.folder)
	g.saved = err == nil
	return err
}

// reloadUnsure summarizes the files again that may have been replaced despite an error, so that none is cut to the
// size of its earlier content. rewrite is held.
func (s *Store) reloadUnsure() error {
	for _, g := range s.closed() {
		if !g.unsure {
			continue
		}
		data, err := s.folder.Read(g.name() + logSuffix)
		if err != nil && !errors.Is(err, store.ErrNotFound) {
			return fmt.Errorf("cannot read a signal log file: %w", err)
		}
		found := summarize(data)
		s.mu.Lock()
		g.summary, g.saved, g.unsure = found, false, false
		s.mu.Unlock()
	}
	return nil
}

// parseRecords yields the records of a file one by one, because together they take many times the file's size.
func parseRecords(data []byte) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		read := new(Filter).reader()
		for line := range bytes.Lines(data) {
			if r, ok := read(line); ok && !yield(r) {
				return
			}
		}
	}
}

// foldCalls adds up the traffic.calls of gateways by minute, without users. A sum keeps the number
// and the times of its first record.
func foldCalls(records iter.Seq[Record]) []Record {
	type key struct {
		minute int64
		rest   string
	}
	var out []Record
	at := map[key]int{}
	for r := range records {
		if r.IsRating() {
			continue
		}
		if !r.IsTraffic() {
			out = append(out, r)
			continue
		}
		r.Subject.Users, r.Subject.Sessions, r.Request = nil, nil, ""
		r.Data = removeTiming(r.Data)
		k := key{r.ObservedAt.Unix() / 60, strings.Join(slices.Concat([]string{r.Via, r.Source, string(r.Data)}, r.Subject.Models, []string{""}, r.Subject.Orgs, []string{""}, r.Subject.Keys), "\x00")}
		i, ok := at[k]
		if !ok {
			at[k], r.Amounts = len(out), maps.Collect(maps.All(r.Amounts))
			out = append(out, r)
			continue
		}
		out[i].Count = signaltype.Sum(out[i].Count, r.Count)
		for name, amount := range r.Amounts {
			out[i].Amounts[name] = signaltype.Sum(out[i].Amounts[name], amount)
		}
	}
	return out
}

// removeTiming returns the data of a signal traffic.calls without what differs for each report.
func removeTiming(data jsontext.Value) jsontext.Value {
	var fields map[string]string
	if json.Unmarshal(data, &fields) != nil {
		return data
	}
	outcomes.RemoveTiming(fields)
	shorter, err := json.Marshal(fields, json.Deterministic(true))
	if err != nil {
		return data
	}
	return shorter
}

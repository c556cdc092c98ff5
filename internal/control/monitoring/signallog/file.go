package signallog

import (
	"bytes"
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/internal/lib/store"
)

// The log is a folder of files named MILLISECONDS-FIRST.signals: when the file was begun, and the
// number of its first record. Each append adds its records, a line each, and then a commit line.
// What follows the last commit line of a file was never acknowledged, and does not count. A closed
// file has a summary beside it, so that a start does not read it.
const (
	logSuffix     = ".signals"
	summarySuffix = ".summary"
	lineCommit    = `{"commit":`
)

// commit ends an append.
type commit struct {
	At    time.Time `json:"at"`
	Batch *batchID  `json:"batch,omitempty"` // of a gateway
	Gaps  []Gap     `json:"gaps,omitempty"`
}

func appendCommit(b []byte, c *commit) ([]byte, error) {
	data, err := json.Marshal(c)
	return append(append(append(b, lineCommit...), data...), "}\n"...), err
}

func parseCommit(line []byte) (c commit, ok bool) {
	data, ok := bytes.CutPrefix(line, []byte(lineCommit))
	data, whole := bytes.CutSuffix(data, []byte("}\n"))
	return c, ok && whole && json.Unmarshal(data, &c) == nil
}

// segment is one file of the log.
type segment struct {
	begun int64  // Unix milliseconds; rises from file to file
	first uint64 // no record of it has a lower number
	summary
	saved  bool // its summary is on disk
	unsure bool // replacing it has failed, so its content may be the old or the new one
}

func (g *segment) name() string { return fmt.Sprintf("%d-%d", g.begun, g.first) }

// listSegments returns the files in a folder, oldest first, with only their sizes. old has the
// names of those in the first format.
func listSegments(dir store.Store) (all []*segment, old []int64, err error) {
	entries, err := dir.List("")
	if err != nil {
		return nil, nil, err
	}
	for _, e := range entries {
		name, ours := strings.CutSuffix(e.Name, logSuffix)
		ms, number, numbered := strings.Cut(name, "-")
		begun, err := strconv.ParseInt(ms, 10, 64)
		if !ours || err != nil {
			continue
		}
		if !numbered {
			old = append(old, begun)
		} else if first, err := strconv.ParseUint(number, 10, 64); err == nil {
			all = append(all, &segment{begun: begun, first: first, Size: e.Size})
		}
	}
	slices.SortFunc(all, func(a, b *segment) int { return cmp.Compare(a.begun, b.begun) })
	slices.Sort(old)
	return all, old, nil
}

// loadSummaries reads the summaries of files, and computes those that are missing or do not fit.
func loadSummaries(dir store.Store, all []*segment) error {
	names := make([]string, len(all))
	for i, g := range all {
		names[i] = g.name() + summarySuffix
	}
	stored, err := store.ReadIntact(dir, names)
	if err != nil {
		return err
	}
	for i, g := range all {
		var s summary
		if g.saved = json.Unmarshal(stored[names[i]], &s) == nil && s.Size == g.Size; !g.saved {
			data, err := dir.Read(g.name() + logSuffix)
			if err != nil {
				return err
			}
			s = summarize(data)
		}
		g.summary = s
	}
	return nil
}

// save writes the summary of a closed file, and cuts off what a crash left at its end.
func (g *segment) save(dir store.Store) error {
	if err := store.Truncate(dir, g.name()+logSuffix, g.Size); err != nil {
		return err
	}
	return store.WriteJSON(dir, g.name()+summarySuffix, &g.summary)
}

// summarize computes the summary of a file. A damaged line counts as a gap.
func summarize(data []byte) (s summary) {
	var records []Record
	read, size, damaged := new(Filter).reader(), int64(0), false
	for line := range bytes.Lines(data) {
		size += int64(len(line))
		if r, ok := read(line); ok {
			records = append(records, r)
		} else if c, ok := parseCommit(line); ok {
			if damaged {
				c.Gaps = append(c.Gaps, damageAt(s.To, c.At))
			}
			s.add(records, &c)
			s.Size, records, damaged = size, records[:0], false
		} else {
			damaged = true
		}
	}
	return s
}

// readFile returns the first size bytes of a file, or all if it has fewer. A file that was deleted
// meanwhile is empty.
func (s *Store) readFile(name string, size int64) ([]byte, error) {
	data, err := s.folder.ReadRange(name, 0, size)
	if err != nil && !errors.Is(err, store.ErrNotFound) {
		return nil, fmt.Errorf("cannot read a signal log file: %w", err)
	}
	return data, nil
}

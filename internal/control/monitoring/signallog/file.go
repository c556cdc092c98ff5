package signallog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"

	"andon/internal/lib/durable"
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
	saved bool // its summary is on disk
}

func (g *segment) name() string { return fmt.Sprintf("%d-%d", g.begun, g.first) }

// listSegments returns the files in a folder, oldest first, without their summaries. old has the
// names of those in the first format.
func listSegments(dir string) (all []*segment, old []int64, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	for _, e := range entries {
		name, ours := strings.CutSuffix(e.Name(), logSuffix)
		ms, number, numbered := strings.Cut(name, "-")
		begun, err := strconv.ParseInt(ms, 10, 64)
		if !ours || err != nil {
			continue
		}
		if !numbered {
			old = append(old, begun)
		} else if first, err := strconv.ParseUint(number, 10, 64); err == nil {
			all = append(all, &segment{begun: begun, first: first})
		}
	}
	slices.SortFunc(all, func(a, b *segment) int { return cmp.Compare(a.begun, b.begun) })
	slices.Sort(old)
	return all, old, nil
}

// load reads the summary of a file, or computes it if there is none that fits.
func (g *segment) load(dir string) error {
	path := filepath.Join(dir, g.name())
	info, err := os.Stat(path + logSuffix)
	if err != nil {
		return err
	}
	if data, err := os.ReadFile(path + summarySuffix); err == nil && json.Unmarshal(data, &g.summary) == nil && g.Size == info.Size() {
		g.saved = true
		return nil
	}
	data, err := os.ReadFile(path + logSuffix)
	g.summary = summarize(data)
	return err
}

// save writes the summary of a closed file, and cuts off what a crash left at its end.
func (g *segment) save(dir string) error {
	path := filepath.Join(dir, g.name())
	if err := os.Truncate(path+logSuffix, g.Size); err != nil {
		return err
	}
	return durable.WriteJSON(path+summarySuffix, &g.summary)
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
func readFile(path string, size int64) ([]byte, error) {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open a signal log file: %w", err)
	}
	defer f.Close()
	data := make([]byte, size)
	n, err := io.ReadFull(f, data)
	if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF) {
		return nil, fmt.Errorf("cannot read a signal log file: %w", err)
	}
	return data[:n], nil
}

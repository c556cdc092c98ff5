package record

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"andon/order"
)

// lookupBudget is how long FindInFiles may look for one call in the files.
const lookupBudget = 400 * time.Millisecond

// readFile is Recorder.readArchived for a search. Decoding is most of the work, so an intact file whose bytes lack a
// value that the search asks for yields an empty segment.
func (w *search) readFile(a archived) (s *segment, isWhole bool) {
	r := w.recorder
	s = &segment{file: a.number}
	data, err := readSegmentFile(r.pathOf(a))
	if err != nil {
		return s, false
	}
	frames, boot, err := readHead(data, magic+r.names.ID())
	if err == nil && !w.mayMatch(frames, boot) && countRows(frames) == a.rows {
		return s, true
	}
	return r.decodeArchived(a, data)
}

// mayMatch reports whether the frames of a file may have a call that the search asks for, or one that replaces it.
func (w *search) mayMatch(frames []byte, boot string) bool {
	has := func(value []byte) bool { return bytes.Contains(frames, value) }
	lacksName := func(name string) bool {
		isStoredAsIs := len(name) <= maxName && !strings.ContainsRune(name, utf8.RuneError)
		return isStoredAsIs && !has([]byte(name))
	}
	q := w.q
	switch {
	case lacksName(q.Org) || q.Model != order.UnknownModel && lacksName(q.Model):
		return false
	case lacksName(q.Correction) && len(q.OrCorrections) == 0 || q.TraceID != "" && !has(w.trace[:]):
		return !lacksName(ResponseBlocked)
	case !lacksName(q.Who) || has(binary.LittleEndian.AppendUint64(nil, w.user)):
		return true
	}
	const numberBytes = 6 // in row.call
	call := number(q.Who, boot)
	return call != 0 && has(binary.LittleEndian.AppendUint64(nil, call)[:numberBytes])
}

// countRows returns the number of rows before the first damaged frame.
func countRows(frames []byte) (rows int) {
	for {
		payload, rest, err := cutFrame(frames)
		if err != nil {
			return rows
		}
		rows += int(binary.LittleEndian.Uint32(payload[4:]))
		frames = rest
	}
}

// FindInFiles returns the archived call with an ID, or nil. Every gateway is asked for it, so only the files of the
// process that gave out the ID are read.
func (r *Recorder) FindInFiles(id string) (request *order.RecordedRequest) {
	if r == nil {
		return nil
	}
	w := r.startSearch(&order.RequestsAsk{Who: id, BudgetMS: lookupBudget.Milliseconds()})
	w.isListing = true
	for _, a := range slices.Backward(w.history.archive) {
		if request != nil || w.mustStopAt(a.number) {
			break
		}
		if number(id, r.readBoot(a)) == 0 {
			continue
		}
		w.scanFile(a, func(_ *profile, f found) {
			if f.s.id(f.x) == id { // Who also matches a user who is named like the call.
				request = new(f.s.describe(f.x))
			}
		})
	}
	return request
}

// readBoot returns the beginning of the IDs in a file, or "" if it cannot be read.
func (r *Recorder) readBoot(a archived) string {
	file, err := os.Open(r.pathOf(a))
	if err != nil {
		return ""
	}
	defer file.Close()
	prefix := magic + r.names.ID()
	start := make([]byte, len(prefix)+binary.MaxVarintLen64+maxName)
	n, _ := io.ReadFull(file, start) // A small file ends earlier.
	_, boot, _ := readHead(start[:n], prefix)
	return boot
}

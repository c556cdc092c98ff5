package record

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// files stores segments on disk. Each has one file, to which frames are appended.
//
//	file:  "andonrec4" key-id boot frame…
//	frame: length of the payload (4 bytes), CRC-32C of it (4), payload
//	payload: profiles (4), rows (4), then each profile with its length before
//	         it, each row, and the details of each row if any has them
//
// boot is the beginning of the calls' ids, with its length before it. The profile number in a
// row is its position in the same file. Reading stops at the first damaged frame: what follows is
// dropped. Files of earlier releases begin with "andonrec3", whose rows end before the trace ID, or with
// "andonrec2", which has no boot, and whose rows end before the call's number.
type files struct {
	dir   string
	last  time.Time // the last write
	dirty bool
	open  *os.File // of the segment that is being filled
	of    *segment
	bad   bool // a write error was logged
	buf   []byte
}

const (
	magic         = "andonrec4"
	untracedMagic = "andonrec3"
	oldMagic      = "andonrec2"
	suffix        = ".rec"
	every         = time.Second
	maxFrame      = 64 << 20
	batchRows     = 1 << 14 // rows in one frame
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (f *files) waiting() bool { return f != nil && f.dirty }

func (f *files) due(now time.Time) bool {
	if f == nil {
		return false
	}
	f.dirty = true
	return now.Sub(f.last) >= every || now.Before(f.last)
}

// open reads the stored segments. New calls go into a new file.
func (r *Recorder) open() {
	f := &files{dir: r.cfg.Dir}
	if err := os.MkdirAll(f.dir, 0o700); err != nil {
		r.cfg.Log.Warn("cannot create the folder for the request history, so it is kept only in memory", "error", err)
		return
	}
	r.files = f
	r.readIdentity()
	entries, err := os.ReadDir(f.dir)
	if err != nil {
		r.cfg.Log.Warn("cannot read the stored request history", "error", err)
		return
	}
	var numbers []uint64
	for _, e := range entries {
		if n, err := strconv.ParseUint(strings.TrimSuffix(e.Name(), suffix), 10, 64); err == nil && strings.HasSuffix(e.Name(), suffix) && e.Type().IsRegular() {
			numbers = append(numbers, n)
		}
	}
	slices.Sort(numbers)
	r.findArchive(entries)
	r.deleted = len(r.archive) > 0 || len(numbers) > 0 && numbers[0] > 1
	r.loadTraffic()
	for _, n := range numbers {
		r.numbered = max(r.numbered, n)
		if err := r.load(n); err != nil {
			r.cfg.Log.Warn("a request history file is damaged; the requests after the damaged part are lost", "file", f.name(n), "error", err)
		}
		for r.total > r.cfg.Requests && len(r.segments) > 1 {
			r.dropLocked()
		}
	}
	r.expireLocked()
}

func (f *files) name(n uint64) string { return filepath.Join(f.dir, fmt.Sprintf("%016d%s", n, suffix)) }

// readSegment adds the contents of a file to s, up to the first damage. It deletes a file that is of no use.
func (r *Recorder) readSegment(name string, s *segment) error {
	data, err := readSegmentFile(name)
	if err != nil {
		return err
	}
	return r.decodeSegment(name, data, s)
}

// readSegmentFile returns the bytes of a file. It deletes one that is too large to be a segment.
func readSegmentFile(name string) ([]byte, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if info.Size() > int64(MaxRequests*rowBytes)+maxProfiles*2 {
		os.Remove(name)
		return nil, fmt.Errorf("the request history file is too large (%d bytes)", info.Size())
	}
	return os.ReadFile(name)
}

// decodeSegment is readSegment for a file whose bytes have been read.
func (r *Recorder) decodeSegment(name string, data []byte, s *segment) (err error) {
	format, size := magic, rowBytes
	if bytes.HasPrefix(data, []byte(untracedMagic)) {
		format, size = untracedMagic, untracedBytes
	}
	if rest, old := bytes.CutPrefix(data, []byte(oldMagic+r.names.ID())); old {
		data, size = rest, oldBytes
	} else if data, s.boot, err = readHead(data, format+r.names.ID()); err != nil {
		os.Remove(name) // written with another key: its pseudonyms cannot be compared
		return err
	}
	for len(data) > 0 && err == nil {
		data, err = r.frame(s, data, size)
	}
	return err
}

// load reads one file into memory.
func (r *Recorder) load(n uint64) error {
	name, s := r.files.name(n), &segment{sealed: true, file: n}
	err := r.readSegment(name, s)
	if _, unread := errors.AsType[*os.PathError](err); unread {
		return err
	}
	s.written, s.known = len(s.rows), len(s.profiles)
	s.isDamaged = err != nil
	if len(s.rows) == 0 {
		r.table.release(s)
		os.Remove(name)
		return err
	}
	r.segments = append(r.segments, s)
	r.total += len(s.rows)
	r.resume(s)
	return err
}

// head returns the beginning of a file.
func head(id, boot string) string {
	return magic + id + string(binary.AppendUvarint(nil, uint64(len(boot)))) + boot
}

// readHead is the inverse of head. prefix is the magic and the key's id. It returns the rest of the file.
func readHead(data []byte, prefix string) (rest []byte, boot string, err error) {
	rest, ok := bytes.CutPrefix(data, []byte(prefix))
	n, k := binary.Uvarint(rest)
	if !ok || k <= 0 || n > uint64(min(len(rest)-k, maxName)) {
		return nil, "", fmt.Errorf("the request history file has an unknown format, or was written with another pseudonym key")
	}
	return rest[k+int(n):], string(rest[k : k+int(n)]), nil
}

// cutFrame checks the first frame, and returns its payload and the frames after it.
func cutFrame(data []byte) (payload, rest []byte, err error) {
	le := binary.LittleEndian
	if len(data) < 16 {
		return nil, nil, fmt.Errorf("the request history file is truncated")
	}
	size := le.Uint32(data)
	if size < 8 || size > maxFrame || int(size) > len(data)-8 {
		return nil, nil, fmt.Errorf("the request history file is truncated")
	}
	payload = data[8 : 8+size]
	if crc32.Checksum(payload, castagnoli) != le.Uint32(data[4:]) {
		return nil, nil, fmt.Errorf("a block of the request history file has a wrong checksum")
	}
	return payload, data[8+size:], nil
}

// frame reads one frame with rows of the given size, completely or not at all.
func (r *Recorder) frame(s *segment, data []byte, rowSize int) ([]byte, error) {
	le := binary.LittleEndian
	payload, rest, err := cutFrame(data)
	if err != nil {
		return nil, err
	}
	profiles, rows := le.Uint32(payload), le.Uint32(payload[4:])
	payload = payload[8:]
	var fresh []*profile
	for range profiles {
		n, k := binary.Uvarint(payload)
		if k <= 0 || n > uint64(len(payload)-k) {
			return nil, errProfile
		}
		key := payload[k : k+int(n)]
		payload = payload[k+int(n):]
		p := r.table.byKey[string(key)]
		if p == nil {
			var err error
			if p, err = readProfile(string(key)); err != nil {
				return nil, err
			}
		}
		fresh = append(fresh, p)
	}
	if uint64(len(payload)) < uint64(rows)*uint64(rowSize) {
		return nil, fmt.Errorf("a block of the request history file has %d bytes of rows instead of %d", len(payload), uint64(rows)*uint64(rowSize))
	}
	have := len(s.rows)
	for i := range int(rows) {
		var x row
		if x.read(payload[i*rowSize : (i+1)*rowSize]); !x.sound(len(s.profiles) + len(fresh)) {
			s.rows = s.rows[:have]
			return nil, fmt.Errorf("a row of the request history file has invalid values")
		}
		s.rows = append(s.rows, x)
	}
	if !s.readDetails(s.rows[have:], payload[int(rows)*rowSize:]) {
		s.rows = s.rows[:have]
		return nil, errProfile
	}
	for _, p := range fresh { // positions in the file are positions in the segment
		if q := r.table.byKey[p.key]; q != nil {
			p = q
		} else {
			r.table.keep(p)
		}
		p.refs++
		s.profiles = append(s.profiles, p)
	}
	return rest, nil
}

// flushLocked writes new rows to the files of their segments.
func (r *Recorder) flushLocked() {
	f := r.files
	if f == nil {
		return
	}
	f.last, f.dirty = r.cfg.Now(), false
	for _, s := range r.segments {
		for s.written < len(s.rows) {
			if err := f.append(s, r.names.ID()); err != nil {
				if !f.bad {
					r.cfg.Log.Warn("cannot write the request history to disk; it stays in memory", "error", err)
				}
				f.bad = true
				return
			}
			f.bad = false
		}
	}
}

// append writes one frame of a segment. If a write fails, it deletes the file, since nothing
// may follow a damaged frame; the next call writes the segment to a new file.
func (f *files) append(s *segment, id string) error {
	if f.of != s {
		f.close()
		file, err := os.OpenFile(f.name(s.file), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
		if err != nil {
			return err
		}
		f.open, f.of = file, s
		s.written, s.known = 0, 0
		if _, err := file.WriteString(head(id, s.boot)); err != nil {
			f.fail(s)
			return err
		}
	}
	rows := s.rows[s.written:min(len(s.rows), s.written+batchRows)]
	known := len(s.profiles)
	b := s.encodeFrame(f.buf, s.profiles[s.known:], rows)
	if f.buf = b; cap(b) > 4<<20 {
		f.buf = nil
	}
	if _, err := f.open.Write(b); err != nil {
		f.fail(s)
		return err
	}
	s.written += len(rows)
	s.known = known
	return nil
}

// fail deletes the file of a segment. The next call of append writes it again.
func (f *files) fail(s *segment) {
	f.close()
	os.Remove(f.name(s.file))
}

func (f *files) close() {
	if f.open != nil {
		f.open.Close()
	}
	f.open, f.of = nil, nil
}

func (r *Recorder) closeLocked() {
	if r.files != nil {
		r.files.close()
	}
}

// encodeFrame returns a frame with some of the segment's profiles and rows, in the memory of buf.
func (s *segment) encodeFrame(buf []byte, profiles []*profile, rows []row) []byte {
	le := binary.LittleEndian
	b := append(buf[:0], make([]byte, 8)...)
	b = le.AppendUint32(b, uint32(len(profiles)))
	b = le.AppendUint32(b, uint32(len(rows)))
	for _, p := range profiles {
		b = append(binary.AppendUvarint(b, uint64(len(p.key))), p.key...)
	}
	for i := range rows {
		b = rows[i].append(b)
	}
	b = s.appendDetails(b, rows)
	le.PutUint32(b, uint32(len(b)-8))
	le.PutUint32(b[4:], crc32.Checksum(b[8:], castagnoli))
	return b
}

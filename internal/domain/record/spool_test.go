package record

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"reflect"
	"slices"
	"strconv"
	"testing"
	"time"

	"andon/correction"
	"andon/order"
)

// spoolReader follows the records in a folder as the control plane does. A segment has 32 of them.
type spoolReader struct {
	t        testing.TB
	config   Config
	recorder *Recorder
	recorded int // also the number of the latest call

	place  order.RecordPlace
	rows   []Row
	losses []order.RecordLoss
}

func newSpoolReader(t testing.TB, disk int64) *spoolReader {
	s := &spoolReader{t: t, config: Config{Requests: MinRequests, Disk: disk, Dir: t.TempDir(), Now: fixed}}
	s.restart()
	return s
}

// restart starts another process on the same folder.
func (s *spoolReader) restart() {
	s.config.Boot += "b"
	s.recorder = New(s.config, names)
	s.t.Cleanup(s.recorder.closeLocked)
}

// findSpooledEnd returns when the call with a number ends.
func findSpooledEnd(number int) time.Time {
	return noon.Add(-time.Hour + time.Duration(number)*time.Millisecond)
}

// record writes further calls to disk.
func (s *spoolReader) record(count int) {
	calls := make([]Call, count)
	for i := range calls {
		s.recorded++
		n := s.recorded
		calls[i] = Call{
			ID: s.config.Boot + strconv.FormatInt(int64(n), 36), At: findSpooledEnd(n), Name: "large", Session: fmt.Sprint("s-", n%7),
			Request:    correction.Request{Model: "large", Org: fmt.Sprint("org-", n%5), Users: []string{fmt.Sprint("u-", n%3)}},
			ProviderID: NewProviderID(fmt.Append(nil, "response-", n)),
		}
	}
	fill(s.recorder, calls)
	s.recorder.flushLocked()
}

// readBatch reads about ten calls.
func (s *spoolReader) readBatch(spool *Spool) *order.RecordBatch {
	batch := spool.Read(s.place, 2000)
	rows, err := DecodeBatch(batch)
	if err != nil || len(batch.File) > 2500 {
		s.t.Fatalf("A batch has %d bytes: %v", len(batch.File), err)
	}
	s.place = batch.Next
	s.rows = append(s.rows, rows...)
	s.losses = append(s.losses, batch.Losses...)
	return batch
}

// expect reads the rest, and compares the ranges of all delivered numbers, followed by the causes of the losses.
func (s *spoolReader) expect(want string) {
	s.t.Helper()
	spool := NewSpool(s.recorder)
	for s.readBatch(spool).File != nil {
	}
	s.readBatch(spool) // It must repeat nothing.
	var got []string
	first := 0
	for i, row := range s.rows {
		if i == len(s.rows)-1 || s.rows[i+1].Number != row.Number+1 {
			got = append(got, fmt.Sprint(s.rows[first].Number, "-", row.Number))
			first = i + 1
		}
	}
	for _, loss := range s.losses {
		got = append(got, string(loss.Cause))
	}
	if fmt.Sprint(got) != want {
		s.t.Fatalf("The spool delivered %v, want %s.", got, want)
	}
}

func TestSpool_DeliversEachRecordUnchanged(t *testing.T) {
	t.Parallel()
	s := newSpoolReader(t, 1<<30)
	s.expect("[]")
	s.record(100)
	s.expect("[1-100]")
	if !reflect.DeepEqual(s.rows, s.recorder.ListRows("")) {
		t.Error("The delivered records differ from the recorded ones.")
	}
	s.record(2900)
	s.restart()
	s.record(5)
	batch := s.readBatch(NewSpool(s.recorder))
	if int(batch.Waiting) != 3005-len(s.rows) || !batch.Through.Equal(findSpooledEnd(len(s.rows))) {
		t.Errorf("After %d records, %d wait from %v on.", len(s.rows), batch.Waiting, batch.Through)
	}
	s.expect("[1-3005]")
}

func TestSpool_KeepsItsPlaceThroughAnErasure(t *testing.T) {
	t.Parallel()
	s := newSpoolReader(t, 1<<30)
	s.record(2000)
	spool := NewSpool(s.recorder)
	s.readBatch(spool)
	before := len(s.rows)
	erased := names.Number("u-1")
	s.recorder.Erase(order.ErasedUsers{{User: erased}: {}})
	s.readBatch(spool)
	s.expect("[1-2000]")
	if slices.ContainsFunc(s.rows[before:], func(row Row) bool { return slices.Contains(row.Users, erased) }) {
		t.Error("An erased user was delivered.")
	}
}

func TestSpool_NamesDeletedRecords(t *testing.T) {
	t.Parallel()
	s := newSpoolReader(t, 0)
	s.record(1024)
	s.expect("[33-1024 earlier]")
	s.record(992) // This deletes exactly what has been delivered.
	s.expect("[33-2016 earlier]")
	s.record(10)
	s.expect("[33-2026 earlier]")
	s.record(1014)
	s.expect("[33-2026 2049-3040 earlier deleted]")
	if until := s.losses[1].Until; !until.Equal(findSpooledEnd(2049)) {
		t.Errorf("The loss ends at %v.", until)
	}
}

func TestSpool_NamesDamagedFiles(t *testing.T) {
	t.Parallel()
	s := newSpoolReader(t, 1<<30)
	s.record(1285)
	s.record(5)
	for _, name := range []string{s.recorder.pathOf(s.recorder.archive[1]), s.recorder.files.name(41)} {
		info, err := os.Stat(name)
		if err != nil || os.Truncate(name, info.Size()-1) != nil {
			t.Fatal("cannot truncate", name)
		}
	}
	s.restart()
	s.expect("[1-32 65-1285 damaged damaged]")
}

func TestSpool_SkipsNothingWhenSegmentNumbersAreUsedAgain(t *testing.T) {
	t.Parallel()
	s := newSpoolReader(t, 1<<30)
	s.record(70)
	s.expect("[1-70]")
	os.Remove(s.recorder.files.name(2)) // as in a power failure
	os.Remove(s.recorder.files.name(3))
	s.restart()
	s.record(50)
	s.expect("[1-70 1-32 71-120]")
}

// FuzzDecodeBatch checks that no gateway can send a record that makes the insert of a whole round fail.
func FuzzDecodeBatch(f *testing.F) {
	s := newSpoolReader(f, 0)
	s.record(3)
	start := head(names.ID(), s.config.Boot)
	f.Add(s.readBatch(NewSpool(s.recorder)).File[len(start)+8:])
	f.Fuzz(func(t *testing.T, payload []byte) {
		DecodeBatch(&order.RecordBatch{File: append([]byte(magic), payload...)})
		file := binary.LittleEndian.AppendUint32([]byte(start), uint32(len(payload)))
		file = binary.LittleEndian.AppendUint32(file, crc32.Checksum(payload, castagnoli))
		rows, _ := DecodeBatch(&order.RecordBatch{File: append(file, payload...)})
		var reader RowReader
		for i := range rows {
			if _, err := reader.FindFacts(&rows[i]); err != nil {
				t.Fatal(err)
			}
		}
	})
}

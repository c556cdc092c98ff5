package record

import (
	"bytes"
	"errors"
	"slices"
	"time"
	"weak"

	"andon/order"
)

// Spool reads a Recorder's calls in the order in which they were recorded, for their delivery to ClickHouse. It keeps no
// position, so any place can be read again. An erasure rewrites files, but moves no call. A Spool is not safe for
// concurrent use.
type Spool struct {
	recorder *Recorder
	decoded  weak.Pointer[segment] // the latest archived file, because it takes several batches
	erasures int                   // Recorder.erasures when that file was read
}

// spooled is a segment in memory, or its archived file.
type spooled struct {
	archived          // For a segment in memory, only the number and the rows are set.
	inMemory *segment // nil: it is archived
}

// NewSpool returns a Spool for the calls of r, which must not be nil.
func NewSpool(r *Recorder) *Spool { return &Spool{recorder: r} }

// CountDropped returns how many calls this process could not record.
func (p *Spool) CountDropped() int64 { return p.recorder.lost.Load() }

// IsChecking reports whether a call has ended, but is not recorded until its tool calls have been checked.
func (p *Spool) IsChecking() bool {
	return p.recorder.checksEnded.Load() < p.recorder.checksBegun.Load()
}

// FindLastEnd returns when the newest call ended, or the zero time if there is none in memory.
func (p *Spool) FindLastEnd() time.Time {
	segments := p.recorder.view()
	if len(segments) == 0 {
		return time.Time{}
	}
	return latest(time.Time{}, &segments[len(segments)-1])
}

// Read returns about maxBytes of the calls after a place, and a loss if it has to skip some. It leaves the fields
// empty that describe the gateway.
func (p *Spool) Read(from order.RecordPlace, maxBytes int) *order.RecordBatch {
	batch := &order.RecordBatch{Next: from, Through: p.recorder.cfg.Now()}
	all := p.listSegments()
	var skipped order.LossCause
	switch {
	case len(all) > 0 && !p.recognizePlace(all, from):
		batch.Next = order.RecordPlace{} // What is delivered again counts once.
	case len(all) == 0 && from.Segment > 0 && !from.IsEnd:
		skipped = order.LossDeleted
		batch.Next.IsEnd = true
	}
	noteLoss := func(until time.Time) {
		if skipped != "" {
			batch.Losses = append(batch.Losses, order.RecordLoss{Cause: skipped, Until: until})
		}
	}
	for _, entry := range all {
		at := batch.Next
		if entry.number < at.Segment {
			continue
		}
		if batch.File != nil {
			batch.Waiting += int64(entry.rows)
			continue
		}
		if entry.number > at.Segment {
			if skipped == "" {
				skipped = explainJump(from, at, entry.number)
			}
			at = order.RecordPlace{Segment: entry.number}
		}
		s := p.loadSegment(entry)
		at.Boot = s.boot
		if at.Row < len(s.rows) {
			noteLoss(time.Unix(0, s.rows[at.Row].end()))
			skipped = ""
			p.fillBatch(batch, s, at, maxBytes)
			continue
		}
		if s.isDamaged && !at.IsEnd {
			skipped = order.LossDamaged
		}
		at.IsEnd = s.sealed
		batch.Next = at
	}
	noteLoss(batch.Through)
	return batch
}

// explainJump says why calls are missing between a place and the start of a later segment, if any are. The batch began
// at asked.
func explainJump(asked, at order.RecordPlace, segment uint64) order.LossCause {
	switch {
	case at.Segment == 0 && asked.Segment == 0 && segment > 1:
		return order.LossEarlier
	case at.Segment == 0 || at.IsEnd && segment == at.Segment+1:
		return ""
	}
	return order.LossDeleted
}

// listSegments returns all segments, oldest first. It writes new calls to disk first, so that a place outlasts a crash.
func (p *Spool) listSegments() []spooled {
	r := p.recorder
	r.mu.Lock()
	defer r.mu.Unlock()
	views := r.viewLocked()
	r.flushLocked()
	r.keepTrafficLocked(false)
	if p.erasures != r.erasures {
		p.erasures = r.erasures
		p.decoded = weak.Pointer[segment]{}
	}
	all := make([]spooled, 0, len(r.archive)+len(views))
	for _, a := range r.archive {
		all = append(all, spooled{archived: a})
	}
	for i := range views {
		s := &views[i]
		s.sealed = r.segments[i].sealed
		s.isDamaged = r.segments[i].isDamaged
		all = append(all, spooled{number: s.file, rows: len(s.rows), inMemory: s})
	}
	return all
}

// recognizePlace reports whether a place still means what it meant. It does not if the disk has lost its newest files,
// for example in a power failure, because later calls then get the numbers of those files.
func (p *Spool) recognizePlace(all []spooled, at order.RecordPlace) bool {
	if at.Row < 0 {
		return false
	}
	if at.Boot == p.recorder.cfg.Boot || at.Segment < all[0].number {
		return true
	}
	i := slices.IndexFunc(all, func(entry spooled) bool { return entry.number == at.Segment })
	return i >= 0 && p.loadSegment(all[i]).boot == at.Boot
}

// loadSegment returns as much of a segment as can be read.
func (p *Spool) loadSegment(entry spooled) *segment {
	if entry.inMemory != nil {
		return entry.inMemory
	}
	if s := p.decoded.Value(); s != nil && s.file == entry.number {
		return s
	}
	s, isWhole := p.recorder.readArchived(entry.archived)
	s.sealed = true
	s.isDamaged = !isWhole
	p.decoded = weak.Make(s)
	return s
}

// fillBatch adds the calls of a segment from a place on, as a file that has only their own profiles.
func (p *Spool) fillBatch(batch *order.RecordBatch, s *segment, at order.RecordPlace, maxBytes int) {
	const varintBytes = 24 // of a row's details, at most in practice
	rest := s.rows[at.Row:]
	rows := make([]row, 0, min(len(rest), maxBytes/rowBytes+1))
	var profiles []*profile
	numbers := make([]uint32, len(s.profiles)) // of each profile in the batch, from 1
	size := 0
	for _, x := range rest {
		if numbers[x.profile] == 0 {
			profiles = append(profiles, s.profiles[x.profile])
			numbers[x.profile] = uint32(len(profiles))
		}
		size += len(s.profiles[x.profile].key) // An insert repeats the profile in each row.
		x.profile = numbers[x.profile] - 1
		rows = append(rows, x)
		size += rowBytes + varintBytes + int(x.idLen) + int(x.activityLen) + int(x.billingLen)
		if size >= maxBytes {
			break
		}
	}
	frame := s.encodeFrame(make([]byte, 0, size), profiles, rows)
	batch.File = append([]byte(head(p.recorder.names.ID(), s.boot)), frame...)
	batch.Waiting = int64(len(rest) - len(rows))
	at.Row += len(rows)
	at.IsEnd = batch.Waiting == 0 && s.sealed && !s.isDamaged // The next batch reports the damage.
	batch.Next = at
	if batch.Waiting > 0 || s.sealed {
		batch.Through = time.Unix(0, rows[len(rows)-1].end())
	}
}

// DecodeBatch returns the records of a batch. It accepts any pseudonym key, because a gateway may have its own.
func DecodeBatch(batch *order.RecordBatch) ([]Row, error) {
	const keyIDBytes = 16 // see Pseudonyms.ID
	if len(batch.File) == 0 {
		return nil, nil
	}
	if len(batch.File) < len(magic)+keyIDBytes || !bytes.HasPrefix(batch.File, []byte(magic)) {
		return nil, errors.New("the request records have an unknown format; upgrade the control plane if the gateway is newer")
	}
	frames, boot, err := readHead(batch.File[len(magic)+keyIDBytes:], "")
	s := &segment{boot: boot, rows: make([]row, 0, len(frames)/rowBytes)}
	decoder := &Recorder{table: newTable()}
	for err == nil && len(frames) > 0 {
		frames, err = decoder.frame(s, frames, rowBytes)
	}
	if err != nil {
		return nil, err
	}
	rows := make([]Row, len(s.rows))
	for i := range rows {
		rows[i] = s.exportRow(&s.rows[i], batch.Gateway)
	}
	return rows, nil
}

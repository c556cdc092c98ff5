package transcript

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"sync"

	"andon/internal/domain/record"
	"andon/internal/lib/slicesx"
	"andon/internal/wire/step"
)

// maxReadBytes bounds the memory of one transcript.
const maxReadBytes = 256 << 20

const (
	gapDamaged       = "A part of the transcript is damaged, and cannot be read."
	gapDeleted       = "An earlier part of the transcript was deleted, because it expired or the disk limit was reached."
	gapTooLarge      = "The transcript exceeds 256 MiB, so its end was not read."
	gapUnreadable    = "A part of a request was not recorded, because its format is not supported."
	gapUnreadCheck   = "The text of a hook's check was not recorded, because Andon refused the check as too large or malformed."
	gapIncomplete    = "The text of a request is missing, because it was deleted while the response was running."
	gapLargeResponse = "A response was too large to be recorded completely."
	gapInterrupted   = "A response was not recorded, because the gateway stopped while it was running."
)

// Transcript is what a gateway has stored about one session, without its subagents.
type Transcript struct {
	Session
	Requests []Request // by time
	Gaps     []string
	Users    []string // the pseudonyms of all end users whose erasure deletes the session
	Within   []string // the other sessions that its requests belonged to
}

// Request is one recorded request.
type Request struct {
	Facts
	Key, User string
	Sent      []*Message // its whole body, with the conversation last; requests share the messages that they repeat
	Received  []*Message

	isIncomplete bool // Sent lacks something
}

// Read returns the transcript of a session that Find or Scan has returned.
func (s *Store) Read(session Session) *Transcript {
	return s.newReading(session).readSession()
}

func (r *reading) readSession() *Transcript {
	s := r.store
	s.mu.Lock()
	var segments []segment
	for _, g := range s.index.sessions[sessionName{r.Org, r.ID}] {
		segments = append(segments, *g)
	}
	s.mu.Unlock()
	if len(segments) == 0 || segments[0].Continues {
		r.addGap(gapDeleted)
	}
	for i := range segments {
		r.readSegment(&segments[i])
		for _, other := range segments[i].Within {
			r.Within = slicesx.AppendUnique(r.Within, other)
		}
		for _, user := range segments[i].Users {
			r.Users = slicesx.AppendUnique(r.Users, fmt.Sprintf("~%016x", user))
		}
	}
	r.Gaps = append(r.Gaps, s.describeDrops(func(d *drop) bool { return d.Org == r.Org && d.Session == r.ID })...)
	r.Gaps = append(r.Gaps, s.describeCrashes(func(c crash) bool { return c.touches(&r.Session) })...)
	return r.finish()
}

// FindRequest returns a request and the transcript of its session. Both are nil if the store does not have the request.
func (s *Store) FindRequest(ctx context.Context, id string) (*Transcript, *Request) {
	if s == nil {
		return nil, nil
	}
	s.load()
	hasID := func(r Request) bool { return r.ID == id }
	for before := uint64(math.MaxUint64); ctx.Err() == nil; {
		var candidate segment
		var session Session
		found := s.findPrevious(before, func(g *segment) bool {
			if !g.mayHave(id) {
				return false
			}
			candidate = *g
			session = s.index.describe(g.name())
			return true
		})
		if found == nil {
			break
		}
		before = candidate.number
		part := s.newReading(session)
		part.readSegment(&candidate)
		if !slices.ContainsFunc(part.Requests, hasID) {
			continue
		}
		t := s.Read(session)
		if !slices.ContainsFunc(t.Requests, hasID) { // The session is too large to be read as a whole.
			part.Gaps = t.Gaps
			part.Users = t.Users
			t = part.finish()
		}
		for i := range slices.Backward(t.Requests) { // The last attempt has the response that the caller got.
			if hasID(t.Requests[i]) {
				return t, &t.Requests[i]
			}
		}
	}
	return nil, nil
}

// reading is a transcript while its segments are read.
type reading struct {
	Transcript
	store  *Store
	places map[attempt]int   // in Requests
	tools  map[string]string // the names of tools, by the IDs of their calls
	bytes  int
	visit  func(RawStep) // If it is set, it gets the steps, and no message is kept.
}

type attempt struct {
	id     string
	number int
}

func (s *Store) newReading(session Session) *reading {
	return &reading{Session: session, store: s, places: map[attempt]int{}, tools: map[string]string{}}
}

func (r *reading) addGap(gap string) { r.Gaps = slicesx.AppendUnique(r.Gaps, gap) }

// readBuffers is the memory for reading one segment.
type readBuffers struct {
	file   *bufio.Reader
	sealed []byte // a frame as it is on the disk
	frame  unpacked
}

var readBufferPool = sync.Pool{New: func() any { return &readBuffers{file: bufio.NewReaderSize(nil, 64<<10)} }}

func (r *reading) readSegment(g *segment) {
	file, err := os.Open(r.store.locateFile(g.number))
	if err != nil {
		r.addGap(gapDamaged)
		return
	}
	defer file.Close()
	buffers := readBufferPool.Get().(*readBuffers)
	defer readBufferPool.Put(buffers)
	buffers.file.Reset(file)
	frames, _, err := r.store.readHeader(buffers.file, g.size)
	if err != nil || frames.offset == g.size { // A segment is created with its first record.
		r.addGap(gapDamaged)
		return
	}
	frames.frame = buffers.sealed
	defer func() { buffers.sealed = frames.frame }()
	messages := map[int]*Message{}
	var skimmed skimmedSegment
	for {
		compressed, err := frames.next()
		if errors.Is(err, io.EOF) {
			return
		}
		if r.bytes > maxReadBytes {
			r.addGap(gapTooLarge)
			return
		}
		if err == nil {
			err = buffers.frame.unpack(compressed, r.visit == nil)
		}
		if err != nil {
			r.addGap(gapDamaged)
			continue
		}
		r.bytes += len(buffers.frame.records)
		var isComplete bool
		if r.visit == nil {
			isComplete = r.readFrame(g, buffers.frame, messages)
		} else {
			isComplete = r.skimFrame(g, buffers.frame, &skimmed)
		}
		if !isComplete {
			r.addGap(gapDamaged)
		}
	}
}

// readFrame adds the records of a frame, and reports whether it could read all of them.
func (r *reading) readFrame(g *segment, frame unpacked, messages map[int]*Message) bool {
	d := decoder{rest: frame.records}
	values := decoder{rest: frame.values}
	var stored storedRequest
	for len(d.rest) > 0 {
		switch d.takeNumber() {
		case tagMessage:
			m := new(Message)
			number := d.takeMessage(m)
			m.Steps = d.takeSteps()
			m.value = values.takeValue(m.Steps)
			r.bytes += len(m.value)
			if d.isDamaged || values.isDamaged {
				return false
			}
			r.nameTools(m.Steps)
			messages[number] = m
		case tagRequest:
			d.takeRequest(&stored)
			stored.received = d.takeSteps()
			if d.isDamaged {
				return false
			}
			r.addContent(r.addRequest(g, &stored), &stored, messages)
		default:
			return false
		}
	}
	return true
}

// nameTools gives tool results the names of their calls, because each message was read by itself.
func (r *reading) nameTools(steps []step.Step) {
	for i := range steps {
		switch s := &steps[i]; {
		case s.ID == "":
		case s.Kind == step.ToolCall:
			r.tools[s.ID] = s.Tool
		case s.Kind == step.ToolResult && s.Tool == "":
			s.Tool = r.tools[s.ID]
		}
	}
}

// addRequest adds the facts and gaps of a record, and returns its request.
func (r *reading) addRequest(g *segment, stored *storedRequest) *Request {
	key := attempt{stored.ID, stored.Attempt}
	place, isKnown := r.places[key]
	if !isKnown {
		place = len(r.Requests)
		r.places[key] = place
		r.Requests = append(r.Requests, Request{Key: g.Key, User: g.formatUser(), isIncomplete: true})
	}
	request := &r.Requests[place]
	request.Facts = stored.Facts
	if stored.lacksRequest {
		r.addGap(gapUnreadable)
	}
	if stored.IsUnread {
		r.addGap(gapUnreadCheck)
	}
	if stored.lacksResponse {
		r.addGap(gapLargeResponse)
	}
	return request
}

// addContent adds the messages and the response of a record to its request.
func (r *reading) addContent(request *Request, stored *storedRequest, messages map[int]*Message) {
	if len(stored.sent) > 0 {
		r.bytes += 8 * len(stored.sent)
		request.Sent = make([]*Message, 0, len(stored.sent))
		for _, number := range stored.sent {
			if m := messages[number]; m != nil {
				request.Sent = append(request.Sent, m)
			}
		}
		request.isIncomplete = stored.lacksRequest || len(request.Sent) < len(stored.sent)
	}
	if len(stored.received) > 0 {
		r.nameTools(stored.received)
		request.Received = []*Message{{Steps: stored.received}}
	}
}

func (r *reading) finish() *Transcript {
	for i := range r.Requests {
		request := &r.Requests[i]
		if request.isIncomplete && request.Path != "" && len(r.Gaps) == 0 { // Any other gap explains it better.
			r.addGap(gapIncomplete)
		}
		if request.IsRunning && parseCounter(request.ID, r.store.cfg.Boot) == 0 {
			request.IsRunning = false
			request.Outcome = record.Failed
			r.addGap(gapInterrupted)
		}
	}
	slices.SortStableFunc(r.Requests, func(a, b Request) int { return a.At.Compare(b.At) })
	return &r.Transcript
}

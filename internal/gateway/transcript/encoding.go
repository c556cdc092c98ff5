package transcript

import (
	"encoding/binary"
	"time"

	"andon/internal/domain/record"
	"andon/internal/wire/step"
	"andon/order"
)

// A frame is a list of messages and requests, each after its tag. Messages are numbered within their segment, and a
// request refers to them by the differences between these numbers, which compress well. The JSON of the messages is
// in a second list, in the same order.

const (
	tagMessage = 'm'
	tagRequest = 'r'
)

// storedRequest is one record of a request.
type storedRequest struct {
	Facts
	sent          []int
	received      []step.Step
	lacksRequest  bool // its body could not be read
	lacksResponse bool // its response was too large
}

// batch is what a frame will have.
type batch struct {
	records encoder
	values  encoder // the JSON of the messages
}

func (b *batch) countBytes() int { return len(b.records.data) + len(b.values.data) }

func (b *batch) putMessage(number int, m *Message) {
	b.records.putMessage(number, m)
	b.values.putValue(m.value, m.Steps)
}

type encoder struct{ data []byte }

func (e *encoder) putNumber(n int64) { e.data = binary.AppendVarint(e.data, n) }

func (e *encoder) putText(texts ...string) {
	for _, text := range texts {
		e.putNumber(int64(len(text)))
		e.data = append(e.data, text...)
	}
}

func (e *encoder) putFlags(flags ...bool) {
	var bits int64
	for i, flag := range flags {
		if flag {
			bits |= 1 << i
		}
	}
	e.putNumber(bits)
}

func (e *encoder) putSteps(steps []step.Step) {
	e.putNumber(int64(len(steps)))
	for _, s := range steps {
		e.putText(string(s.Kind), s.Tool, s.ID, s.Text)
	}
}

func (e *encoder) putMessage(number int, m *Message) {
	e.putNumber(tagMessage)
	e.putNumber(int64(number))
	e.putFlags(m.isElement)
	e.putText(m.member)
	e.putSteps(m.Steps)
}

func (e *encoder) putRequest(r *storedRequest) {
	e.putNumber(tagRequest)
	e.putText(r.ID, r.Model, r.Path, r.Hook)
	e.putNumber(int64(r.Attempt))
	e.putNumber(r.At.UnixNano())
	e.putNumber(int64(r.Outcome))
	hasTokens := r.Tokens != order.TranscriptTokens{}
	e.putFlags(r.IsRunning, r.IsPartial, r.lacksRequest, r.lacksResponse, r.IsUnread, hasTokens)
	if hasTokens {
		e.putNumber(r.Tokens.Input)
		e.putNumber(r.Tokens.Output)
		e.putNumber(r.Tokens.Cached)
	}
	e.putNumber(int64(len(r.sent)))
	previous := 0
	for _, number := range r.sent {
		e.putNumber(int64(number - previous))
		previous = number
	}
	e.putSteps(r.received)
}

// decoder reads a frame. After an error, it returns only zero values.
type decoder struct {
	rest      []byte
	isDamaged bool
}

func (d *decoder) fail() {
	d.rest = nil
	d.isDamaged = true
}

func (d *decoder) takeNumber() int64 {
	n, size := binary.Varint(d.rest)
	if size <= 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// takeCount reads the length of something whose parts each take at least one byte.
func (d *decoder) takeCount() int {
	n := d.takeNumber()
	if n < 0 || n > int64(len(d.rest)) {
		d.fail()
		return 0
	}
	return int(n)
}

// takeBytes returns a text that shares the frame's memory.
func (d *decoder) takeBytes() []byte {
	n := d.takeCount()
	text := d.rest[:n:n]
	d.rest = d.rest[n:]
	return text
}

func (d *decoder) takeText(texts ...*string) {
	for _, text := range texts {
		*text = string(d.takeBytes())
	}
}

func (d *decoder) takeFlags(flags ...*bool) {
	bits := d.takeNumber()
	for i, flag := range flags {
		*flag = bits&(1<<i) != 0
	}
}

func (d *decoder) takeSteps() []step.Step {
	steps := make([]step.Step, d.takeCount())
	for i := range steps {
		s := &steps[i]
		d.takeText((*string)(&s.Kind), &s.Tool, &s.ID, &s.Text)
	}
	return steps
}

// visitSteps is like takeSteps, but copies nothing.
func (d *decoder) visitSteps(visit func(RawStep)) {
	for range d.takeCount() {
		var s RawStep
		s.Kind = d.takeBytes()
		s.Tool = d.takeBytes()
		d.takeBytes() // The ID is not needed.
		s.Text = d.takeBytes()
		visit(s)
	}
}

// takeMessage reads a message up to its steps, and returns its number.
func (d *decoder) takeMessage(m *Message) int {
	number := int(d.takeNumber())
	d.takeFlags(&m.isElement)
	d.takeText(&m.member)
	return number
}

// takeRequest reads a request up to the steps of its response. It reuses the memory of r.sent.
func (d *decoder) takeRequest(r *storedRequest) {
	d.takeText(&r.ID, &r.Model, &r.Path, &r.Hook)
	r.Attempt = int(d.takeNumber())
	r.At = time.Unix(0, d.takeNumber()).UTC()
	r.Outcome = record.Outcome(d.takeNumber())
	var hasTokens bool // never in a record of release 0.4
	d.takeFlags(&r.IsRunning, &r.IsPartial, &r.lacksRequest, &r.lacksResponse, &r.IsUnread, &hasTokens)
	r.Tokens = order.TranscriptTokens{}
	if hasTokens {
		r.Tokens.Input = d.takeNumber()
		r.Tokens.Output = d.takeNumber()
		r.Tokens.Cached = d.takeNumber()
	}
	r.sent = r.sent[:0]
	number := 0
	for range d.takeCount() {
		number += int(d.takeNumber())
		r.sent = append(r.sent, number)
	}
}

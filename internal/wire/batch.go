package wire

import (
	"bytes"
	"strconv"

	"andon/internal/wire/scan"
)

// Line is one request of a batch. Its strings alias the batch.
type Line struct {
	N     int    // line number, from 1
	ID    string // the caller's name for the request: custom_id, or key
	Route Route  // the route that the request would take outside of a batch
	Body  Region // its body, in the batch
}

var (
	fileLineNames = scan.NewNames(false, "custom_id", "method", "url", "body")
	batchNames    = scan.NewNames(false, "requests")
	requestNames  = scan.NewNames(false, "custom_id", "params")
	keyedNames    = scan.NewNames(true, "key", "request")
	inlineNames   = [...]*scan.Names{ // by depth
		scan.NewNames(true, "batch"), scan.NewNames(true, "inputConfig"), scan.NewNames(true, "requests", "fileName"), scan.NewNames(true, "requests"),
	}
)

// BatchLines calls fn for each request of a batch, in order, with the envelope of its body, so
// that each can be decided like a separate request. The envelope is reused: clone what you
// keep. data depends on the wire:
//
//	openai     a file of purpose "batch": one object per line, with custom_id, method, url and body
//	anthropic  the body of POST /v1/messages/batches
//	gemini     the body of batchGenerateContent (rt is its route), or a file for it: one object
//	           per line, with key and request
//
// It returns an error that names the line if a request cannot be read, has an unknown route or
// one without a JSON body, or asks for a stream; and an error if the batch is empty. An error
// of fn ends the reading and is returned unchanged.
func BatchLines(w Wire, rt Route, data []byte, fn func(l Line, e *Envelope) error) error {
	b := batch{w: w, rt: rt, data: data, fn: fn}
	var err error
	switch {
	case w.Name() == "anthropic":
		err = b.messages()
	case w.Name() == "gemini" && rt.Body == BodyJSON:
		err = b.inline()
	default:
		err = b.file()
	}
	if err == nil && b.n == 0 && !b.elsewhere {
		return &Problem{Status: 400, Code: "empty_batch", Title: "Invalid batch", Detail: "The batch contains no requests. Add at least one."}
	}
	return err
}

type batch struct {
	w    Wire
	rt   Route
	data []byte
	fn   func(Line, *Envelope) error

	n         int
	e         Envelope
	elsewhere bool // the requests are in another file
}

// fail adds the line number to an error. Byte offsets in it are relative to the line.
func (b *batch) fail(err error) error {
	p := AsProblem(err)
	if p == nil {
		return err
	}
	q := *p
	q.Title = "Invalid batch"
	q.Detail = "Line " + strconv.Itoa(b.n) + " of the batch is invalid. " + q.Detail
	return &q
}

func (b *batch) problem(code, param, detail string) error {
	return b.fail(&Problem{Status: 400, Code: code, Param: param, Detail: detail})
}

// file reads one object per line. The last line may have no line end, and may be followed by
// empty lines.
func (b *batch) file() error {
	rest, at := b.data, 0
	for len(rest) > 0 {
		line := rest
		if i := bytes.IndexByte(rest, '\n'); i >= 0 {
			line, rest = rest[:i], rest[i+1:]
		} else {
			rest = nil
		}
		from := at
		at += len(line) + 1
		if len(bytes.Trim(line, " \t\r")) == 0 {
			if len(bytes.TrimSpace(rest)) > 0 {
				b.n++
				return b.problem("empty_line", "", "The line is empty. Remove it from the batch file.")
			}
			return nil
		}
		b.n++
		var err error
		if b.w.Name() == "gemini" {
			err = b.keyed(line, from)
		} else {
			err = b.addressed(line, from)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// addressed reads a line that has the method and URL of its request.
func (b *batch) addressed(line []byte, from int) error {
	s := scan.New(line)
	defer s.Free()
	var id, method, url string
	var body Region
	if s.Object() {
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			switch string(name) {
			case "custom_id":
				id, _, _ = s.Text()
			case "method":
				method, _, _ = s.Text()
			case "url":
				url, _, _ = s.Text()
			case "body":
				body = s.Skip()
			default:
				s.Other(name, fileLineNames)
			}
		}
	}
	if err := s.End(); err != nil {
		return b.fail(BadBody(err))
	}
	rt, ok := b.w.Match(method, url, "", nil)
	if !ok { // Azure's dated API versions have no version in the path
		rt, ok = b.w.Match(method, "/v1"+url, "", nil)
	}
	if !ok || rt.Body != BodyJSON && rt.Body != BodyEither || rt.ModelIn != ModelInBody {
		return b.problem("unknown_route", "url", "The request's method and url are not supported in a batch.")
	}
	return b.line(id, rt, line[body.Start:body.End], from+body.Start)
}

// line reads one request and passes it to fn.
func (b *batch) line(id string, rt Route, body []byte, from int) error {
	if err := b.w.Read(rt, body, &b.e); err != nil {
		return b.fail(err)
	}
	if b.e.Stream {
		return b.problem("stream_in_batch", "stream", "Requests in a batch cannot use streaming. Remove the stream field.")
	}
	return b.fn(Line{N: b.n, ID: id, Route: rt, Body: Region{Start: from, End: from + len(body)}}, &b.e)
}

// messages reads the body of an Anthropic batch.
func (b *batch) messages() error {
	rt, ok := b.w.Match("POST", "/v1/messages", "", nil)
	if !ok {
		return b.problem("unknown_route", "", "This API does not support batches of messages.")
	}
	s := scan.New(b.data)
	defer s.Free()
	if s.Object() {
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			if string(name) != "requests" {
				s.Other(name, batchNames)
				continue
			}
			if err := b.messageRequests(s, rt); err != nil {
				return err
			}
		}
	}
	if err := s.End(); err != nil {
		return BadBody(err)
	}
	return nil
}

// messageRequests reads the array of requests in an Anthropic batch.
func (b *batch) messageRequests(s *scan.Scanner, rt Route) error {
	if !s.Array() {
		return nil
	}
	for s.Element() {
		b.n++
		id, params := readBatchItem(s, "custom_id", "params", requestNames)
		if s.Err() != nil {
			return b.fail(BadBody(s.Err()))
		}
		if err := b.line(id, rt, b.data[params.Start:params.End], params.Start); err != nil {
			return err
		}
	}
	return nil
}

// readBatchItem reads one request of a batch: an object whose members idName and bodyName have the
// request's ID and body.
func readBatchItem(s *scan.Scanner, idName, bodyName string, known *scan.Names) (id string, body Region) {
	if !s.Object() {
		return id, body
	}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		switch string(name) {
		case idName:
			id, _, _ = s.Text()
		case bodyName:
			body = s.Skip()
		default:
			s.Other(name, known)
		}
	}
	return id, body
}

// asked returns the route of one request in a Gemini batch.
func (b *batch) asked() Route {
	rt := b.rt
	rt.API, rt.Op, rt.Features, rt.ModelIn, rt.Body = "gemini.generateContent", OpGenerate, 0, ModelInPath, BodyJSON
	return rt
}

// keyed reads a line of a Gemini batch file.
func (b *batch) keyed(line []byte, from int) error {
	s := scan.New(line)
	s.Loose()
	defer s.Free()
	id, request := readBatchItem(s, "key", "request", keyedNames)
	if err := s.End(); err != nil {
		return b.fail(BadBody(err))
	}
	return b.line(id, b.asked(), line[request.Start:request.End], from+request.Start)
}

// inline reads the requests in the body of a Gemini batch: batch, inputConfig, requests,
// requests. If the body has a file name instead, it only sets elsewhere: the requests in that
// file were decided when it was uploaded, or cannot be.
func (b *batch) inline() error {
	s := scan.New(b.data)
	s.Loose()
	defer s.Free()
	var err error
	var walk func(depth int)
	walk = func(depth int) {
		if !s.Object() {
			return
		}
		for name, ok := s.Member(); ok && err == nil; name, ok = s.Member() {
			n := string(name)
			switch {
			case depth == 0 && n == "batch", depth == 1 && (n == "inputConfig" || n == "input_config"), depth == 2 && n == "requests":
				walk(depth + 1)
			case depth == 2 && (n == "fileName" || n == "file_name"):
				v, _, _ := s.Text()
				b.elsewhere = b.elsewhere || v != ""
			case depth == 3 && n == "requests":
				if !s.Array() {
					continue
				}
				for err == nil && s.Element() {
					b.n++
					id, at := readBatchItem(s, "key", "request", keyedNames)
					if s.Err() == nil {
						err = b.line(id, b.asked(), b.data[at.Start:at.End], at.Start)
					}
				}
			default:
				s.Other(name, inlineNames[depth])
			}
		}
	}
	walk(0)
	if err != nil {
		return err
	}
	if err := s.End(); err != nil {
		return BadBody(err)
	}
	return nil
}

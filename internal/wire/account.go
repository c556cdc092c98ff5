package wire

import (
	"andon/correction"
	"andon/internal/wire/scan"
)

// Names of the members that decisions need, for JSON bodies that are not generation bodies.
var (
	accountNames = scan.NewNames(false, "model", "stream", "stream_format", "purpose", "input_file_id", "training_file", "endpoint", "session",
		"n", "user", "safety_identifier", "previous_response_id", "conversation", "max_tokens_to_sample", "input_reference", "complexity", "svg")
	svgNames    = scan.NewNames(false, "model", "reasoning")
	effortNames = scan.NewNames(false, "effort")
	modelNames  = scan.NewNames(false, "model")
	idNames     = scan.NewNames(false, "id")
)

// account is the state of ReadAccount for one body.
type account struct {
	s     *scan.Scanner
	e     *Envelope
	rt    Route
	model bool // the body names a model
}

// ReadAccount reads the members that decisions need from the JSON body of a route that is not
// a generation: the model, whether the answer is to be a stream, the purpose of a file, and
// the input file of a job. Some routes start models in ways that the body describes (OpRun,
// OpFineTune, OpRealtime). For these, every member "model" at any depth counts: that of a
// realtime session as the model, the others as Others. Everything else is accepted.
// ReadAccount resets e first; the error is a *Problem.
func ReadAccount(rt Route, body []byte, e *Envelope) error {
	e.Reset()
	e.Model, e.Stream = rt.Model, rt.Stream
	switch rt.Body {
	case BodyAny:
		return nil
	case BodyForm:
		return contentType("This endpoint requires the content type multipart/form-data.")
	}
	s := scan.New(body)
	defer s.Free()
	if len(body) == 0 {
		if rt.Named {
			return MissingModel()
		}
		return nil
	}
	r := account{s: s, e: e, rt: rt}
	if s.Kind() == 'n' {
		s.Fail(scan.CodeType, s.Offset(), "the body must be a JSON object")
	}
	members := 0
	if s.Object() {
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			members++
			r.member(name)
		}
	}
	if err := s.End(); err != nil {
		return BadBody(err)
	}
	if rt.Body == BodyNone && members > 0 {
		return &Problem{Status: 400, Code: "unexpected_body", Title: "Invalid request body", Detail: "This endpoint does not accept a request body. Send the request without one."}
	}
	if rt.Named && !r.model {
		return MissingModel()
	}
	if rt.HasParts() {
		s.Reset(body)
		e.ReadParts(s, nil)
	}
	if rt.Deployed {
		e.Deploy(rt)
	}
	return nil
}

// deep reports whether a body may name models at any depth.
func (rt Route) deep() bool { return rt.Op == OpRun || rt.Op == OpFineTune || rt.Op == OpRealtime }

// member reads one member of the outermost object.
func (r *account) member(name []byte) {
	s, e, media := r.s, r.e, r.rt.ModelIn == ModelInBody || r.rt.Deployed
	e.NoteProviderKey(s, name)
	if media && e.ReadRouterMember(s, name) {
		return
	}
	switch string(name) {
	case "model":
		if media {
			r.named()
			return
		}
	case "stream":
		if r.rt.SSE {
			e.Stream = s.Flag() || e.Stream
			return
		}
	case "stream_format":
		if r.rt.SSE {
			v, _, _ := s.Text()
			e.Stream = v == "sse" || e.Stream
			return
		}
	case "purpose":
		if r.rt.Op == OpFile {
			e.Purpose, _, _ = s.Text()
			return
		}
	case "input_file_id", "training_file":
		if r.rt.Op == OpBatch || r.rt.Op == OpFineTune {
			e.InputFile, _, _ = s.Text()
			return
		}
	case "endpoint":
		if r.rt.Op == OpBatch {
			e.Endpoint, _, _ = s.Text()
			return
		}
	case "session":
		if r.rt.Op == OpRealtime && s.Kind() == '{' {
			r.session()
			return
		}
	case "n":
		if media {
			e.ReadChoices(s)
			return
		}
	case "input_reference": // the picture that a video starts from
		if r.rt.Op == OpImage && s.Kind() != 'n' {
			e.Use(correction.ImageInput)
		}
	case "complexity":
		if r.rt.Op == OpImage {
			ReadEffort(s, e)
			return
		}
	case "svg":
		if r.rt.Op == OpImage {
			ReadSVG(s, e)
			return
		}
	case "max_tokens_to_sample":
		if r.rt.Op == OpGenerate {
			if v, at, ok := s.Count(); ok {
				e.MaxTokens, e.Boundless = v, v == 0
				e.MaxAt = append(e.MaxAt, at)
			}
			return
		}
	case "user", "safety_identifier":
		if (media || r.rt.Op == OpRun) && s.Kind() == '"' {
			e.ReadUser(s)
			return
		}
	case "previous_response_id", "conversation":
		at := s.Skip()
		e.Continues = e.Continues || string(s.Bytes(at)) != "null"
		return
	default:
		s.Distinct(name, accountNames)
	}
	r.inside(name)
}

// ReadEffort reads how much reasoning is requested, as a word.
func ReadEffort(s *scan.Scanner, e *Envelope) {
	v, _, ok := s.Text()
	if !ok || v == "none" {
		return
	}
	e.Use(correction.ReasoningEffort)
	e.Effort = e.Effort || v != "minimal"
}

// ReadSVG reads which further model writes a picture as SVG, and with how much reasoning.
func ReadSVG(s *scan.Scanner, e *Envelope) {
	s.Members(func(name []byte) {
		switch string(name) {
		case "model":
			if v, _, _ := s.Text(); v != "" {
				e.AddOtherModel(v)
			}
		case "reasoning":
			s.Members(func(name []byte) {
				if string(name) == "effort" {
					ReadEffort(s, e)
				} else {
					s.Other(name, effortNames)
				}
			})
		default:
			s.Other(name, svgNames)
		}
	})
}

// named reads the model: a string, or an object with the model as its "id".
func (r *account) named() {
	s := r.s
	if s.Kind() != '{' {
		r.text()
		return
	}
	s.StrictField("id", idNames, func() { r.text() })
}

func (r *account) text() {
	v, at, ok := r.s.Text()
	if !ok {
		return
	}
	if v == "" && !r.rt.Deployed {
		r.s.Fail(scan.CodeValue, at.Start, `"model" must not be empty`)
	}
	r.model, r.e.Model, r.e.ModelAt = true, v, at
}

// session reads the configuration of a realtime session.
func (r *account) session() {
	r.s.Object()
	for name, ok := r.s.Member(); ok; name, ok = r.s.Member() {
		if string(name) == "model" && r.s.Kind() == '"' && !r.model {
			r.text()
			continue
		}
		r.nested(name)
	}
}

// nested reads a member below the outermost object.
func (r *account) nested(name []byte) {
	if string(name) != "model" {
		r.s.Distinct(name, modelNames)
	}
	r.inside(name)
}

// inside skips the value of a member and, on routes where that matters, records the models
// that it names. It does not look into schemas and into objects whose members the caller
// names.
func (r *account) inside(name []byte) {
	s := r.s
	switch string(name) {
	case "metadata", "parameters", "input_schema", "schema", "item_schema", "json_schema", "variables":
		s.Skip()
		return
	}
	if !r.rt.deep() {
		s.Skip()
		return
	}
	switch s.Kind() {
	case '"':
		if string(name) != "model" {
			s.Skip()
		} else if v, _, ok := s.Text(); ok && v != "" {
			r.e.AddOtherModel(v)
		}
	case '{':
		s.Object()
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			r.nested(name)
		}
	case '[':
		s.Array()
		for s.Element() {
			r.inside(name)
		}
	default:
		s.Skip()
	}
}

func contentType(want string) error {
	return &Problem{Status: 415, Code: "content_type", Title: "Unsupported content type", Param: "content-type", Detail: want}
}

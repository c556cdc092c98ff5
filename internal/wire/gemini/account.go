package gemini

import (
	"maps"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/wire"
	"andon/internal/wire/gemini/interactions"
	"andon/internal/wire/route"
	"andon/internal/wire/scan"
)

// Match matches POST /{version}/models/{model}:{method} and the same for tunedModels, with the
// versions v1, v1beta and v1alpha; GET /{version}/models and GET /{version}/models/{model};
// the rest of the table; /upload/{version}; and the WebSockets. A path below v1 that other
// APIs also have is Gemini's if the request has a header that only its clients send.
//
// Some query parameters change the request or the answer in Google's front end: $httpMethod,
// callback, fields, and alt in two spellings. A request with one of these is unknown here,
// except for a single alt: json, sse for a stream, or media for a download.
func (api) Match(method, path, rawQuery string, header func(string) string) (rt wire.Route, ok bool) {
	rest, version := "", ""
	for _, v := range [...]string{"/v1beta/", "/v1/", "/v1alpha/"} {
		if strings.HasPrefix(path, v) {
			version, rest = v, path[len(v):]
		}
	}
	another := route.Several(path) && !route.Google(path, header)
	switch {
	case method == "POST" && (strings.HasPrefix(rest, "models/") || strings.HasPrefix(rest, "tunedModels/")):
		if rt, ok = asked(version, rest); !ok && !another {
			rt, ok = table.Find(method, path, len(version)-1)
		}
	case another:
	case method == "GET" && strings.HasPrefix(rest, "models/") && strings.Count(rest, "/") == 1:
		rt = wire.Route{API: Models, Op: wire.OpGetModel, ModelIn: wire.ModelInPath}
		rt.Model, ok = model(rest[len("models/"):])
	case version != "":
		rt, ok = table.Find(method, path, len(version)-1)
	case strings.HasPrefix(path, "/upload/v1/"):
		rt, ok = uploads.Find(method, path, len("/upload/v1"))
	case strings.HasPrefix(path, "/upload/v1beta/"):
		rt, ok = uploads.Find(method, path, len("/upload/v1beta"))
	case strings.HasPrefix(path, "/upload/v1alpha/"):
		rt, ok = uploads.Find(method, path, len("/upload/v1alpha"))
	case method == "GET" && strings.HasPrefix(path, "/ws/"):
		for _, s := range sockets {
			if path == s {
				rt, ok = wire.Route{API: "gemini.live", Op: wire.OpRealtime, Upgrade: true, Features: correction.Realtime}, true
			}
		}
	}
	if !ok || !queried(&rt, method, path, rawQuery) {
		return wire.Route{}, false
	}
	return rt, true
}

// asked matches a request to a model.
func asked(version, rest string) (rt wire.Route, ok bool) {
	collection, rest, _ := strings.Cut(rest, "/")
	segment, verb, _ := strings.Cut(rest, ":")
	if rt, ok = methods[verb]; !ok {
		return rt, false
	}
	rt.Body, rt.ModelIn = wire.BodyJSON, wire.ModelInPath
	if rt.Model, ok = model(segment); !ok {
		return rt, false
	}
	if collection == "tunedModels" {
		rt.Model = collection + "/" + rt.Model
	}
	rt.ModelPath = wire.Region{Start: len(version), End: len(version) + len(collection) + 1 + len(segment)}
	return rt, true
}

// model decodes a model's id. It must be one segment without a colon: the method follows the
// colon, and parsers may differ in which colon they use.
func model(segment string) (string, bool) {
	name, ok := route.Decode(segment)
	if !ok || strings.ContainsAny(name, ":/") {
		return "", false
	}
	return name, true
}

// queried applies the query to a route, and refuses one that would change the request or its
// answer.
func queried(rt *wire.Route, method, path, raw string) bool {
	ok := route.Params(raw, func(name, value string) bool {
		return !strings.HasPrefix(name, "$") && !strings.EqualFold(name, "callback") && !strings.EqualFold(name, "fields")
	})
	q, fine := route.ReadQuery(raw)
	if !ok || !fine {
		return false
	}
	if rt.Op == wire.OpStored && rt.ModelPath.End > 0 { // a request about a tuned model, or about an operation of a model
		if strings.ContainsAny(rt.Model, ":/") {
			return false
		}
		if n := len("tunedModels/"); strings.HasSuffix(path[:rt.ModelPath.Start], "/tunedModels/") {
			rt.Model, rt.ModelPath.Start = "tunedModels/"+rt.Model, rt.ModelPath.Start-n
		} else {
			rt.ModelPath.Start -= len("models/")
		}
	}
	if method == "GET" && rt.SSE { // a stored interaction
		switch q.Stream {
		case "true":
			rt.Stream = true
		case "", "false":
		default:
			return false
		}
	}
	switch q.Alt {
	case "":
		return !strings.Contains(raw, "alt") || !given(raw, "alt")
	case "json":
		return true
	case "media":
		return method == "GET" && strings.HasSuffix(path, ":download")
	case "sse":
		switch {
		case rt.Stream: // a method that always streams
			rt.SSE = true
		case !rt.SSE:
			return false
		}
		rt.Stream = true
		return true
	}
	return false
}

// given reports whether a query has a parameter, with or without a value.
func given(raw, param string) (is bool) {
	route.Params(raw, func(name, _ string) bool {
		is = is || name == param
		return true
	})
	return is
}

// The members that decisions need in bodies that are not generation bodies.
var (
	accountNames = scan.NewNames(true, "model", "baseModel", "batch", "stream", "instances", "input", "parameters")
	sampleNames  = scan.NewNames(true, "sampleCount")
	modelNames   = scan.NewNames(true, "model")
)

// Read reads a generation body, or the members of any other body that decisions need.
func (a api) Read(rt wire.Route, body []byte, e *wire.Envelope) error {
	switch rt.API {
	case Generate, Stream, CountTokens, Embed, BatchEmbed:
		return a.read(rt, body, e)
	case interactions.API:
		if rt.Op == wire.OpGenerate {
			return interactions.Read(rt, body, e)
		}
	}
	e.Reset()
	e.Model, e.Stream = rt.Model, rt.Stream
	if rt.Body == wire.BodyAny {
		return nil
	}
	if len(body) == 0 && !rt.Named {
		return nil
	}
	s := scan.New(body)
	s.Loose()
	defer s.Free()
	r := reader{s: s, e: e, rt: rt}
	if s.Kind() == 'n' {
		s.Fail(scan.CodeType, s.Offset(), "the body must be a JSON object")
	}
	named := r.account()
	if err := s.End(); err != nil {
		return wire.BadBody(err)
	}
	if rt.Body == wire.BodyNone && r.members > 0 {
		return &wire.Problem{Status: 400, Code: "unexpected_body", Title: "Invalid request body", Detail: "This endpoint does not accept a request body. Send the request without one."}
	}
	if rt.Named && !named {
		return &wire.Problem{Status: 400, Code: scan.CodeMissing, Title: "Invalid request body", Param: "model",
			Detail: `The "model" field is missing. Set it to the name of a model.`}
	}
	if rt.HasParts() {
		s.Reset(body)
		s.Loose()
		e.ReadParts(s, r.medium)
	}
	return nil
}

// medium reads a member that gives media, and reports whether it is one.
func (r *reader) medium(name []byte) bool {
	switch string(name) {
	case "inlineData", "inline_data", "fileData", "file_data":
		if r.s.Kind() == '{' {
			r.data()
			return true
		}
	case "mimeType", "mime_type":
		if r.s.Kind() == '"' {
			mime, _, _ := r.s.Text()
			r.e.Use(brings(mime))
			return true
		}
	}
	return false
}

// account reads the outermost object, and reports whether it names a model.
func (r *reader) account() (named bool) {
	s, e := r.s, r.e
	if !s.Object() {
		return false
	}
	for name, ok := s.Member(); ok; name, ok = s.Member() {
		r.members++
		switch string(name) {
		case "model", "baseModel", "base_model":
			switch {
			case r.rt.ModelIn == wire.ModelInPath && string(name) == "model":
				r.sameModel()
			case r.rt.ModelIn == wire.ModelInBody && s.Kind() == '"':
				v, at, ok := s.Text()
				if !ok {
					break
				}
				if named {
					s.Fail(scan.CodeDuplicate, at.Start, "the model may be specified only once")
				}
				named, e.Model = true, strings.TrimPrefix(v, "models/")
				if e.ModelToo = append(e.ModelToo, at); !strings.HasPrefix(v, "models/") {
					e.ModelToo, e.ModelAt = e.ModelToo[:0], at // it is written without its collection, and Rewrite keeps that form
				}
			default:
				r.inside(name)
			}
		case "stream":
			if r.rt.SSE {
				e.Stream = s.Flag() || e.Stream
			} else {
				s.Skip()
			}
		case "batch":
			r.inside(name)
		case "input":
			if r.rt.API == Decisions {
				interactions.ReadInput(s, e)
			} else {
				r.inside(name)
			}
		case "parameters":
			s.Members(r.parameter)
		case "instances":
			if r.rt.Op != wire.OpImage {
				r.inside(name)
			} else if s.Kind() == '[' {
				s.Elements(r.instance)
			} else {
				r.instance()
			}
		default:
			s.Distinct(name, accountNames)
			r.inside(name)
		}
	}
	return named
}

// parameter reads a parameter of a request for pictures or videos.
func (r *reader) parameter(name []byte) {
	switch n := string(name); {
	case r.rt.Op != wire.OpImage:
		r.s.Skip()
	case n == "sampleCount" || n == "sample_count":
		r.e.ReadChoices(r.s)
	default:
		r.s.Other(name, sampleNames)
	}
}

// instance reads one request for a picture or a video. Its texts and numbers are plain values:
// whatever else it has, such as image, video, lastFrame or referenceImages, counts as a picture.
func (r *reader) instance() {
	r.s.Members(func([]byte) {
		if k := r.s.Kind(); k == '{' || k == '[' {
			r.e.Use(correction.ImageInput)
		}
		r.s.Skip()
	})
}

// inside skips a value. On routes that start a model in ways that the body describes, it
// records the models that the value names.
func (r *reader) inside(name []byte) {
	s := r.s
	deep := r.rt.Op == wire.OpRun || r.rt.Op == wire.OpRealtime || r.rt.Op == wire.OpBatch
	switch string(name) {
	case "metadata", "labels", "parameters", "parametersJsonSchema", "parameters_json_schema", "responseSchema", "response_schema", "schema":
		deep = false
	}
	if !deep {
		s.Skip()
		return
	}
	switch s.Kind() {
	case '"':
		if string(name) != "model" {
			s.Skip()
		} else if v, at, ok := s.Text(); ok && v != "" {
			if v = strings.TrimPrefix(v, "models/"); r.rt.Op == wire.OpBatch && v != r.rt.Model {
				s.Fail("model_mismatch", at.Start, "the model in the body must match the model in the URL")
			} else if r.rt.Op != wire.OpBatch {
				r.e.AddOtherModel(v)
			} else {
				r.e.ModelToo = append(r.e.ModelToo, at)
			}
		}
	case '{':
		s.Object()
		for name, ok := s.Member(); ok; name, ok = s.Member() {
			if string(name) != "model" {
				s.Distinct(name, modelNames)
			}
			r.inside(name)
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

// Routes returns the methods and path templates below /v1beta, with each method of models and
// of tuned models.
func Routes() []string {
	rows := slices.Clone(table.Rows())
	for _, name := range slices.Sorted(maps.Keys(methods)) {
		rows = append(rows, "POST /models/{model}:"+name, "POST /tunedModels/{model}:"+name)
	}
	return rows
}

// UploadRoutes returns the methods and path templates below /upload/v1beta.
func UploadRoutes() []string { return uploads.Rows() }

// SocketRoutes returns the methods and whole paths of the WebSockets outside of a version.
func SocketRoutes() (rows []string) {
	for _, path := range sockets {
		rows = append(rows, "GET "+path)
	}
	return rows
}

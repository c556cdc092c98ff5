// Package openapi generates the API's description, an OpenAPI 3.1 document, from the routes and
// the Go types of their requests and answers. The descriptions of fields are their comments in
// package api, and for types of other packages the texts in fields.txt.
package openapi

import (
	"maps"
	"net/http"
	"strconv"
	"strings"

	"andon/internal/lib/schema"
)

// Operation describes one route.
type Operation struct {
	ID      string // of the operation, unique and stable
	Summary string
	Text    string // details that the summary leaves out; optional
	Params  []Param
	Body    any // zero value of the request's type, or Raw; nil: no body
	Answers []Answer
}

// Param is a parameter in the path, the query or a header.
type Param struct {
	Name     string
	In       string // "path", "query" or "header"
	Text     string
	Type     string   // type of the schema; default string
	OneOf    []string // the allowed values
	Many     bool     // it can be given more than once
	Required bool
	Min, Max int // of integers; both 0: no limit. For a string, Max is its length in bytes
}

// Answer is one response of a route, apart from problems.
type Answer struct {
	Status int
	Text   string // default: depends on the status
	Body   any    // zero value of its type, or Raw; nil: no body
}

// Raw is a body that is not the JSON of a Go type.
type Raw struct {
	Type   string // "text/plain"
	Text   string
	Binary bool
	Lines  any // zero value of the type of each line; optional
	Data   any // zero value of the type of each server-sent event's data; optional
}

// Route is an operation with its method and path.
type Route struct {
	Method, Path string
	Open         bool // needs no token
	Operation
}

// Schemas collects the schemas of the types in requests and answers.
type Schemas struct{ *schema.Schemas }

// SchemaSet is the type that Schemas embeds.
type SchemaSet = schema.Schemas

// Paths returns the document's paths.
func (s *Schemas) Paths(routes []Route) map[string]any {
	paths := map[string]any{}
	for _, rt := range routes {
		path := strings.ReplaceAll(rt.Path, "...}", "}")
		methods, _ := paths[path].(map[string]any)
		if methods == nil {
			methods = map[string]any{}
			paths[path] = methods
		}
		methods[strings.ToLower(rt.Method)] = s.operation(&rt)
	}
	return paths
}

func (s *Schemas) operation(rt *Route) map[string]any {
	op := map[string]any{"operationId": rt.ID, "summary": rt.Summary}
	if rt.Text != "" {
		op["description"] = rt.Text
	}
	if rt.Open {
		op["security"] = []any{}
	}
	var params []any
	for _, p := range rt.pathParams() {
		params = append(params, p.schema())
	}
	for _, p := range rt.Params {
		if p.In != "path" {
			params = append(params, p.schema())
		}
	}
	if params != nil {
		op["parameters"] = params
	}
	if rt.Body != nil {
		op["requestBody"] = map[string]any{"required": true, "content": s.content(rt.Body, true)}
	}
	answers := map[string]any{"default": map[string]any{
		"description": "An error. The code field identifies the cause",
		"content":     map[string]any{"application/problem+json": map[string]any{"schema": s.Ref("Problem")}},
	}}
	for _, a := range rt.Answers {
		text := a.Text
		if text == "" {
			text = usually[a.Status]
		}
		status := strconv.Itoa(a.Status)
		answer, _ := answers[status].(map[string]any) // another type for the same status, depending on the Accept header
		if answer == nil {
			answer = map[string]any{"description": text}
			answers[status] = answer
		}
		if a.Body != nil {
			content, _ := answer["content"].(map[string]any)
			if content == nil {
				content = map[string]any{}
				answer["content"] = content
			}
			maps.Copy(content, s.content(a.Body, false))
		}
	}
	op["responses"] = answers
	return op
}

// usually has the default descriptions of responses, by status.
var usually = map[int]string{
	http.StatusOK: "The result", http.StatusCreated: "The result", http.StatusAccepted: "The change is waiting for approval and has not been applied", http.StatusNoContent: "Done",
}

// pathParams returns the parameters in the path, with the operation's descriptions.
func (rt *Route) pathParams() (out []Param) {
	for part := range strings.SplitSeq(rt.Path, "/") {
		name, ok := strings.CutPrefix(part, "{")
		if !ok {
			continue
		}
		p := Param{Name: strings.TrimRight(name, ".}"), In: "path", Required: true}
		for _, said := range rt.Params {
			if said.In == "path" && said.Name == p.Name {
				p.Text = said.Text
			}
		}
		out = append(out, p)
	}
	return out
}

func (p *Param) schema() map[string]any {
	v := map[string]any{"type": "string"}
	if p.Type != "" {
		v["type"] = p.Type
	}
	if p.OneOf != nil {
		v["enum"] = p.OneOf
	}
	if p.Type == "integer" && (p.Min != 0 || p.Max != 0) {
		v["minimum"] = p.Min
		if p.Max != 0 {
			v["maximum"] = p.Max
		}
	} else if p.Max != 0 {
		v["maxLength"] = p.Max
	}
	if p.Many {
		v = map[string]any{"type": "array", "items": v}
	}
	out := map[string]any{"name": p.Name, "in": p.In, "required": p.Required, "schema": v}
	if p.Text != "" {
		out["description"] = p.Text
	}
	return out
}

func (s *Schemas) content(body any, request bool) map[string]any {
	raw, ok := body.(Raw)
	if !ok {
		return map[string]any{"application/json": map[string]any{"schema": s.Of(body, request)}}
	}
	v := map[string]any{"type": "string"}
	if raw.Lines != nil {
		v = s.Of(raw.Lines, request)
	}
	if raw.Data != nil {
		v["contentSchema"] = s.Of(raw.Data, request)
	}
	if raw.Binary {
		v["format"] = "binary"
	}
	if raw.Text != "" {
		v["description"] = raw.Text
	}
	return map[string]any{raw.Type: map[string]any{"schema": v}}
}

// Package ops declares each operation of the control plane's API once: its route, its types, its permission and
// its documentation. The service that serves an operation and the commands and pages that call it all name the
// same declaration, so the compiler checks that they agree. A search for ops.CreateMute finds them all.
//
//	core.HandleBody(ops.CreateMute, c.createMute)                   // the service
//	term.Run(c.Command, cmd, ops.Send(ops.CreateMute, mute), print) // the CLI
//	fetch(v, ops.Call(ops.GetMute, id))                              // the console
//
// The OpenAPI document and the manual's table of roles are generated from these declarations.
package ops

import (
	"cmp"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"andon/api"
	"andon/api/openapi"
)

// Op is an operation whose request has a body of type In, and whose response has a body of type Out.
//
// It has no methods, because Go would compile them again for every operation in every package that imports ops.
type Op[In, Out any] struct {
	Spec *Spec
}

// None is the type of a request or a response without a body.
type None struct{}

// Raw is the type of a body that is not JSON, such as a file or a stream of events. Spec.Upload or Spec.Responses
// describes it.
type Raw struct{}

// JSON is the type of a JSON object whose format is defined outside Andon's API, such as a webhook's payload.
type JSON = jsontext.Value

// Prefix begins the path of every operation, except for those that set AtRoot.
const Prefix = "/api/v1"

// Spec describes an operation, apart from its types.
type Spec struct {
	Route  string // the method and the path below Prefix, such as "POST /appeals/{id}/decide"
	AtRoot bool   // the path is not below Prefix

	ID      string // never changes, because generated clients use it
	Summary string
	Details string // optional
	Params  []Param

	// Permission is required, unless the operation is open.
	Permission   Permission
	Open         bool // needs no token
	AcceptsBasic bool // the token can be the password of Basic authentication, for senders such as Grafana

	// Command names an operation that changes something, in logs and metrics. The default is the name of the
	// permission, unless the method is GET or the operation is read-only.
	Command  string
	ReadOnly bool // a POST that changes nothing

	AcceptsWait bool         // with the parameter wait, the response comes when the gateways enforce the change
	OwnQuery    bool         // the handler checks the query itself, to respond with its own error code
	MaxBody     int64        // in bytes; the default is DefaultMaxBody
	Batch       bool         // the body lists documents, and the handler limits the JSON values of each
	Upload      *openapi.Raw // the request's body, if its type is Raw

	Status           int        // of the usual response; the default is 200, or 204 if it has no body
	Returns          string     // describes the usual response; optional
	MayNeedApprovals bool       // the response can be 202 with an approval request
	Responses        []Response // other successful responses, and all of them if the type is Raw

	// The types of the bodies as zero values, or nil if they are not JSON.
	request, response any
}

// Response is a successful response of an operation, for the OpenAPI document.
type Response = openapi.Answer

// DefaultMaxBody limits the body of a request, in bytes.
const DefaultMaxBody = 8 << 20

// MaxAnonymousBody limits the body of a request that needs no token, unless a gateway has sent it.
const MaxAnonymousBody = 512 << 10

// declared has all operations by their IDs.
var declared = map[string]*Spec{}

// declare registers an operation. It panics if the declaration is incomplete, so every test notices that.
func declare[In, Out any](spec Spec) Op[In, Out] {
	return Op[In, Out]{register(&spec, *new(In), *new(Out))}
}

func register(spec *Spec, request, response any) *Spec {
	if declared[spec.ID] != nil {
		panic(fmt.Sprintf("ops: two operations have the ID %q", spec.ID))
	}
	if spec.Open == (spec.Permission != Permission{}) {
		panic(fmt.Sprintf("ops: the operation %q must either have a permission or be open", spec.ID))
	}
	if spec.Method() != http.MethodGet && !spec.ReadOnly {
		spec.Command = cmp.Or(spec.Command, spec.Permission.Name)
	}
	if _, isEmpty := response.(None); isEmpty {
		spec.Status = cmp.Or(spec.Status, http.StatusNoContent)
	}
	if _, isRaw := response.(Raw); !isRaw {
		spec.Status = cmp.Or(spec.Status, http.StatusOK)
	}
	spec.MaxBody = cmp.Or(spec.MaxBody, DefaultMaxBody)
	spec.request = describeBody(request)
	spec.response = describeBody(response)
	declared[spec.ID] = spec
	return spec
}

// describeBody returns the value from whose type the schema of a body is generated, or nil if the body is not JSON.
func describeBody(zero any) any {
	switch zero.(type) {
	case None, Raw:
		return nil
	case JSON:
		return map[string]any{}
	}
	return zero
}

// All returns every operation, sorted by ID.
func All() []*Spec {
	return slices.SortedFunc(maps.Values(declared), func(a, b *Spec) int { return strings.Compare(a.ID, b.ID) })
}

// Find returns the operation with an ID, or nil.
func Find(id string) *Spec { return declared[id] }

// Method returns the HTTP method.
func (s *Spec) Method() string {
	method, _, _ := strings.Cut(s.Route, " ")
	return method
}

// Path returns the whole path, with its parameters in braces as http.ServeMux expects them.
func (s *Spec) Path() string { return s.prefix() + s.shortPath() }

// Pattern returns the method and the whole path, for http.ServeMux.
func (s *Spec) Pattern() string { return s.Method() + " " + s.Path() }

func (s *Spec) shortPath() string {
	_, path, _ := strings.Cut(s.Route, " ")
	return path
}

func (s *Spec) prefix() string {
	if s.AtRoot {
		return ""
	}
	return Prefix
}

// Describe returns the operation as the OpenAPI document shows it.
func (s *Spec) Describe() openapi.Route {
	operation := openapi.Operation{ID: s.ID, Summary: s.Summary, Text: s.Details, Params: s.Params, Body: s.request}
	if s.Upload != nil {
		operation.Body = *s.Upload
	}
	operation.Answers = slices.Clone(s.Responses)
	if s.Status != 0 {
		operation.Answers = append(operation.Answers, Response{Status: s.Status, Text: s.Returns, Body: s.response})
	}
	if s.MayNeedApprovals {
		operation.Answers = append(operation.Answers, Response{Status: http.StatusAccepted, Body: api.Waiting{}})
	}
	return openapi.Route{Method: s.Method(), Path: s.Path(), Open: s.Open, Operation: operation}
}

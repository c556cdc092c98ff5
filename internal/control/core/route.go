package core

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"andon/internal/ops"
)

// Route connects an operation of the API to its handler.
type Route struct {
	*ops.Spec

	// Exactly one of these is set.
	answer func(*Call) (any, error) // returns the response
	write  func(*Call) error        // writes the response itself

	format  *otherFormat
	explain func(cl *Call, refusal error) error
}

// otherFormat is a second form of a route's response.
type otherFormat struct {
	permission ops.Permission
	write      func(*Call) error
}

// Handle returns the route of an operation whose handler returns the response. If the request has a body, the
// handler reads it. The response is encoded after the handler has released its locks, so it must not share memory
// that a command can change.
func Handle[In, Out any](op ops.Op[In, Out], handler func(*Call) (Out, error)) Route {
	return Route{Spec: op.Spec, answer: func(cl *Call) (any, error) { return handler(cl) }}
}

// HandleBody is Handle for a handler that gets the request's body, which is read strictly.
func HandleBody[In, Out any](op ops.Op[In, Out], handler func(*Call, In) (Out, error)) Route {
	return Route{Spec: op.Spec, answer: func(cl *Call) (any, error) {
		body, err := Decode[In](cl)
		if err != nil {
			return nil, err
		}
		return handler(cl, body)
	}}
}

// HandleRaw returns the route of a stream, a download or a redirect, whose handler writes the response itself.
func HandleRaw(spec *ops.Spec, handler func(*Call) error) Route {
	return Route{Spec: spec, write: handler}
}

// OtherResponse is a successful response that does not have the usual type of its operation. A handler returns it in
// place of an error.
type OtherResponse struct {
	Status int
	Body   any
}

func (r *OtherResponse) Error() string {
	return "the response has the status " + strconv.Itoa(r.Status)
}

// Explains sets a function that may replace the refusal of a caller's roles by a more exact one.
// It must return an error.
func (rt Route) Explains(explain func(cl *Call, refusal error) error) Route {
	rt.explain = explain
	return rt
}

// OrFormat lets the parameter format select another handler, which may need another permission.
func (rt Route) OrFormat(permission ops.Permission, handler func(*Call) error) Route {
	rt.format = &otherFormat{permission, handler}
	return rt
}

// Serve answers a request if the caller has the route's permission.
func (rt *Route) Serve(cl *Call) error {
	if rt.isOtherFormat(cl) {
		if err := rt.admit(cl, rt.format.permission); err != nil {
			return err
		}
		return rt.format.write(cl)
	}
	if err := rt.admit(cl, rt.Permission); err != nil {
		return err
	}
	if rt.write != nil {
		return rt.write(cl)
	}
	result, err := rt.answer(cl)
	if other, ok := errors.AsType[*OtherResponse](err); ok {
		return cl.Reply(other.Status, other.Body)
	}
	if err != nil {
		return err
	}
	return cl.respond(cmp.Or(cl.Status, rt.Status), result)
}

// CanQuery reports whether Query can call the route: it only reads, returns a value, and has no parameter in its path.
func (rt *Route) CanQuery() bool {
	return rt.Method() == http.MethodGet && rt.answer != nil && !strings.Contains(rt.Route, "{")
}

// Query calls the route's handler inside this process, on behalf of the caller of another request. It checks the
// permission and the query as Serve does. The handler gets no http.ResponseWriter.
func (rt *Route) Query(caller *Call, query url.Values) (any, error) {
	r := caller.R.WithContext(caller.R.Context()) // a copy
	r.Method = http.MethodGet
	r.URL = &url.URL{Path: rt.Path(), RawQuery: query.Encode()}
	cl := &Call{R: r, Op: caller.Op, KeyOf: caller.KeyOf}
	if err := rt.admit(cl, rt.Permission); err != nil {
		return nil, err
	}
	return rt.answer(cl)
}

// isOtherFormat reports whether a request selects the handler of OrFormat. checkQuery refuses unknown formats later.
func (rt *Route) isOtherFormat(cl *Call) bool {
	if rt.format == nil {
		return false
	}
	format := cl.Query().Get("format")
	isUsual := format == "" || format == "json" && rt.answer != nil
	return !isUsual
}

// admit checks the caller's permission and the query, unless the route is open.
func (rt *Route) admit(cl *Call, permission ops.Permission) error {
	cl.action = permission.Name
	if rt.Open {
		return nil
	}
	if err := rt.checkPermission(cl, permission); err != nil {
		return err
	}
	return rt.checkQuery(cl.R)
}

func (rt *Route) checkPermission(cl *Call, permission ops.Permission) error {
	if permission == ops.AnyOperator {
		return nil
	}
	err := cl.Op.May(permission.Name)
	if err != nil && rt.explain != nil {
		return rt.explain(cl, err)
	}
	return err
}

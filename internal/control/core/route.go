package core

import (
	"cmp"
	"net/http"

	"andon/internal/ops"
)

// Route connects an operation of the API to its handler.
type Route struct {
	*ops.Spec

	serve   func(*Call) error
	format  *otherFormat
	explain func(cl *Call, refusal error) error
}

// otherFormat is a second form of a route's response.
type otherFormat struct {
	permission ops.Permission
	serve      func(*Call) error
}

// Handle returns the route of an operation whose handler returns the response. If the request has a body, the
// handler reads it.
func Handle[In, Out any](op ops.Op[In, Out], handler func(*Call) (Out, error)) Route {
	return HandleRaw(op.Spec, func(cl *Call) error {
		result, err := handler(cl)
		if err != nil {
			return err
		}
		return cl.respond(op.Spec, result)
	})
}

// HandleBody is Handle for a handler that gets the request's body, which is read strictly.
func HandleBody[In, Out any](op ops.Op[In, Out], handler func(*Call, In) (Out, error)) Route {
	return HandleRaw(op.Spec, func(cl *Call) error {
		body, err := Decode[In](cl)
		if err != nil {
			return err
		}
		result, err := handler(cl, body)
		if err != nil {
			return err
		}
		return cl.respond(op.Spec, result)
	})
}

// HandleRaw returns the route of a stream, a download or a redirect, whose handler writes the response itself.
func HandleRaw(spec *ops.Spec, handler func(*Call) error) Route {
	return Route{Spec: spec, serve: handler}
}

// Unconverted is HandleBody for a handler that does not return its response yet.
func Unconverted[In, Out any](op ops.Op[In, Out], handler func(*Call, In) error) Route {
	return HandleRaw(op.Spec, func(cl *Call) error {
		body, err := Decode[In](cl)
		if err != nil {
			return err
		}
		return handler(cl, body)
	})
}

// respond sends the result of a handler.
func (cl *Call) respond(spec *ops.Spec, result any) error {
	status := cmp.Or(cl.Status, spec.Status)
	if status == http.StatusNoContent {
		cl.W.WriteHeader(status)
		return nil
	}
	return cl.Reply(status, result)
}

// Explains sets a function that may replace the refusal of a caller's roles by a more exact one.
// It must return an error.
func (rt Route) Explains(explain func(cl *Call, refusal error) error) Route {
	rt.explain = explain
	return rt
}

// OrFormat lets the parameter format select another handler, which needs another permission.
func (rt Route) OrFormat(permission ops.Permission, handler func(*Call) error) Route {
	rt.format = &otherFormat{permission, handler}
	return rt
}

// Serve answers a request if the caller has the route's permission.
func (rt *Route) Serve(cl *Call) error {
	permission := rt.Permission
	handler := rt.serve
	if rt.format != nil && cl.Query().Get("format") != "" { // checkQuery refuses the names of other formats.
		permission = rt.format.permission
		handler = rt.format.serve
	}
	cl.action = permission.Name
	if rt.Open {
		return handler(cl)
	}
	if err := rt.checkPermission(cl, permission); err != nil {
		return err
	}
	if err := rt.checkQuery(cl.R); err != nil {
		return err
	}
	return handler(cl)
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

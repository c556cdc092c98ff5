package core

import (
	"fmt"
	"net/http"
	"reflect"
)

// within receives the answer of a route that is called inside this process. It replaces the
// http.ResponseWriter, and gets the value instead of its JSON.
type within struct {
	into any
	h    http.Header
}

func (a *within) Header() http.Header         { return a.h }
func (a *within) Write(p []byte) (int, error) { return len(p), nil }
func (a *within) WriteHeader(int)             {}

func (a *within) take(v any) error {
	to, from := reflect.ValueOf(a.into).Elem(), reflect.Indirect(reflect.ValueOf(v))
	if !from.IsValid() || from.Type() != to.Type() {
		return fmt.Errorf("an internal API request returned the type %T instead of %s", v, to.Type())
	}
	to.Set(from)
	return nil
}

// Ask calls a route that only reads, on behalf of the same caller, with r as the request.
// The route checks what the caller may see. into points to a value of the answer's type.
func (cl *Call) Ask(rt *Route, r *http.Request, into any) error {
	return rt.Serve(&Call{W: &within{into, http.Header{}}, R: r, Op: cl.Op, KeyOf: cl.KeyOf})
}

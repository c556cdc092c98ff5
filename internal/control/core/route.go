package core

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/api/openapi"
	"andon/correction"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/order"
)

// The methods below describe a route. The OpenAPI document is generated from them.

// Doc sets the operation's id, its summary and, optionally, a longer description. Ids never
// change: generated clients use them.
func (rt Route) Doc(id, summary string, more ...string) Route {
	rt.Operation.ID, rt.Operation.Summary = id, summary
	if len(more) > 0 {
		rt.Operation.Text = more[0]
	}
	return rt
}

// Takes sets the body's type, by a zero value.
func (rt Route) Takes(body any) Route {
	rt.Operation.Body = body
	return rt
}

// Gives adds an answer: a status, a zero value of the body's type (nil: no body), and a
// description if the status is not enough.
func (rt Route) Gives(status int, body any, text ...string) Route {
	a := openapi.Answer{Status: status, Body: body}
	if len(text) > 0 {
		a.Text = text[0]
	}
	rt.Operation.Answers = append(rt.Operation.Answers, a)
	return rt
}

// MayWait adds the answer 202 for a command that may need approvals.
func (rt Route) MayWait() Route { return rt.Gives(202, api.Waiting{}) }

func (rt Route) With(p openapi.Param) Route {
	rt.Operation.Params = append(rt.Operation.Params, p)
	return rt
}

// In describes a path parameter.
func (rt Route) In(name, text string) Route {
	return rt.With(openapi.Param{Name: name, In: "path", Text: text})
}

// Query adds an optional parameter and, if given, its allowed values.
func (rt Route) Query(name, text string, values ...string) Route {
	return rt.With(openapi.Param{Name: name, In: "query", Text: text, OneOf: values})
}

// Reason adds the parameter for the reason of an act, which is stored in the ledger.
func (rt Route) Reason(required bool) Route {
	return rt.With(openapi.Param{Name: "reason", In: "query", Text: "reason for the change, recorded in the audit log", Max: api.MaxReason, Required: required})
}

// Flag adds a parameter that is true or left out.
func (rt Route) Flag(name, text string) Route {
	return rt.With(openapi.Param{Name: name, In: "query", Text: text, Type: "boolean"})
}

// Number adds a whole-number parameter; if both bounds are 0, it is unbounded.
func (rt Route) Number(name, text string, least, most int) Route {
	return rt.With(openapi.Param{Name: name, In: "query", Text: text, Type: "integer", Min: least, Max: most})
}

// MaxBody bounds a request's body, in bytes.
const MaxBody = 8 << 20

// Call is one authenticated request.
type Call struct {
	W  http.ResponseWriter
	R  *http.Request
	Op *state.Operator // nil on open routes

	// Preview is set by the handler of a command if the request only asks what the command would do. It is then
	// neither counted as a command nor recorded as a refused one.
	Preview bool

	KeyOf  func(secret string) string // id of the key with a secret, or ""; nil: secrets are not looked for
	pasted []string                   // keys whose secrets the request contained
	action string                     // of the route that serves the request; see Irreversible

	AcceptOlder bool   // the correction that DecodeCorrection has read came with accept_older
	InsteadOf   string // its instead_of
}

// Anyone is the action of routes that every operator may use.
const Anyone = ""

// Route is one operation of the API.
type Route struct {
	Method  string
	Path    string // pattern of http.ServeMux, without the method
	Command string // name of the command in logs and metrics; "" if it changes nothing
	Action  string // what the caller's roles must allow; see permit.Actions
	Open    bool   // needs no token
	Basic   bool   // the token can also be the password of Basic authentication

	Operation openapi.Operation

	serve    func(*Call) error
	ownQuery bool
	format   *otherFormat
	explain  func(*Call, error) error
}

// Explains sets a function that may replace the refusal of a caller's roles by a more exact one.
// It must return an error.
func (rt Route) Explains(explain func(cl *Call, refusal error) error) Route {
	rt.explain = explain
	return rt
}

// otherFormat is a second form of a route's response.
type otherFormat struct {
	action string
	serve  func(*Call) error
}

// OrFormat lets the parameter format select another handler, for which the caller's roles must allow another action.
func (rt Route) OrFormat(name, text, action string, serve func(*Call) error) Route {
	rt.format = &otherFormat{action, serve}
	return rt.Query("format", text, name)
}

// AcceptsBasic lets senders that cannot send a bearer token, such as Grafana, use Basic authentication on the route.
func (rt Route) AcceptsBasic() Route {
	rt.Basic = true
	return rt
}

// Serve answers a request if the caller's roles allow it.
func (rt *Route) Serve(cl *Call) error {
	if f := rt.format; f != nil && cl.Query().Get("format") != "" { // checkQuery refuses any other name.
		rt = new(*rt)
		rt.Action, rt.serve = f.action, f.serve
	}
	cl.action = rt.Action
	if !rt.Open && rt.Action != Anyone {
		if err := cl.Op.May(rt.Action); err != nil {
			if rt.explain != nil {
				return rt.explain(cl, err)
			}
			return err
		}
	}
	if !rt.Open {
		if err := rt.checkQuery(cl.R); err != nil {
			return err
		}
	}
	return rt.serve(cl)
}

// Get returns a route that changes nothing. The caller's roles must allow action.
func Get(path, action string, serve func(*Call) error) Route {
	return Route{Method: "GET", Path: path, Action: action, serve: serve}
}

// Post returns a route for a command. Its name is also the action that the caller's roles
// must allow.
func Post(path, command string, serve func(*Call) error) Route {
	return Route{Method: "POST", Path: path, Command: command, Action: command, serve: serve}
}

// PostBody is Post for a command with a JSON body of type T, read strictly.
func PostBody[T any](path, command string, serve func(*Call, T) error) Route {
	return withBody(Post(path, command, nil), serve)
}

func Put(path, command string, serve func(*Call) error) Route {
	return Route{Method: "PUT", Path: path, Command: command, Action: command, serve: serve}
}

// PutBody is Put for a command with a JSON body of type T, read strictly.
func PutBody[T any](path, command string, serve func(*Call, T) error) Route {
	return withBody(Put(path, command, nil), serve)
}

func withBody[T any](rt Route, serve func(*Call, T) error) Route {
	rt.serve = func(cl *Call) error {
		in, err := Decode[T](cl)
		if err != nil {
			return err
		}
		return serve(cl, in)
	}
	return rt.Takes(*new(T))
}

func Delete(path, command string, serve func(*Call) error) Route {
	return Route{Method: "DELETE", Path: path, Command: command, Action: command, serve: serve}
}

// For sets the action that the caller's roles must allow, if it is not the command's name.
func (rt Route) For(action string) Route {
	rt.Action = action
	return rt
}

// OwnQuery lets the route itself check for unknown parameters, to answer with its own error
// code.
func (rt Route) OwnQuery() Route {
	rt.ownQuery = true
	return rt
}

// OpenGet returns a route that needs no token.
func OpenGet(path string, serve func(*Call) error) Route {
	return Route{Method: "GET", Path: path, Open: true, serve: serve}
}

// OpenPost returns a command that needs no token.
func OpenPost(path, command string, serve func(*Call) error) Route {
	return Route{Method: "POST", Path: path, Command: command, Open: true, serve: serve}
}

// Reply answers with JSON.
func (cl *Call) Reply(status int, v any) error {
	if a, ok := cl.W.(*within); ok {
		return a.take(v)
	}
	data, err := json.Marshal(v, json.Deterministic(true), json.FormatNilSliceAsNull(false), jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return err
	}
	cl.W.Header().Set("Content-Type", "application/json")
	cl.W.WriteHeader(status)
	cl.W.Write(append(data, '\n'))
	return nil
}

// Body returns the request's body. Secrets of keys in it are replaced by the keys' ids.
func (cl *Call) Body() ([]byte, error) {
	data, err := io.ReadAll(cl.R.Body)
	if err != nil {
		if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
			return nil, err
		}
		return nil, api.NewProblem("invalid_json", "The request body was incomplete or timed out. Send the request again.")
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return nil, api.NewProblem("invalid_json", "The request body is empty. Send a JSON object.")
	}
	if bytes.Contains(data, []byte(order.KeyPrefix)) {
		data = []byte(cl.plain(string(data)))
	}
	return data, nil
}

// Decode reads a JSON body strictly: unknown fields are an error that names them.
func Decode[T any](cl *Call) (T, error) {
	var v T
	data, err := cl.Body()
	if err != nil {
		return v, err
	}
	return Parse[T](data)
}

// DecodeCorrection reads a correction, and returns it with the hash of the canonical JSON
// that was sent. Time spans in it count from now.
func (cl *Call) DecodeCorrection(now time.Time) (correction.Correction, string, error) {
	data, err := cl.Body()
	if err == nil {
		// It is not part of the hash, so a retry with the same idempotency key can leave it out.
		data, err = takeOption(data, "accept_older", &cl.AcceptOlder, "true or false")
	}
	if err != nil {
		return correction.Correction{}, "", err
	}
	written, err := instants(data, now)
	if err == nil {
		written, err = takeOption(written, "instead_of", &cl.InsteadOf, "the ID of a spend limit")
	}
	if err != nil {
		return correction.Correction{}, "", err
	}
	cor, err := correction.Parse(written)
	if err != nil {
		return cor, "", err
	}
	v := jsontext.Value(data)
	if err := v.Canonicalize(); err != nil { // cannot fail: Parse has read it
		return cor, "", api.NewProblem("invalid_json", err.Error())
	}
	sum := sha256.Sum256(v)
	return cor, hex.EncodeToString(sum[:]), nil
}

// Idempotency reads the Idempotency-Key header; nil if there is none. request is the hash
// of the request.
func (cl *Call) Idempotency(request string) (*entry.Idempotency, error) {
	values := cl.R.Header.Values("Idempotency-Key")
	if len(values) == 0 {
		return nil, nil
	}
	key := values[0]
	if len(values) > 1 || key == "" || len(key) > 255 || strings.ContainsFunc(key, func(r rune) bool { return r < ' ' || r > '~' }) {
		p := api.NewProblem("invalid_header", "The Idempotency-Key header must appear once and contain 1 to 255 printable ASCII characters.")
		p.Field = "Idempotency-Key"
		return nil, p
	}
	return &entry.Idempotency{Key: key, Request: request}, nil
}

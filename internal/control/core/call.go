package core

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/authority"
	"andon/internal/control/entry"
	"andon/internal/control/state"
	"andon/internal/ops"
	"andon/ledger"
	"andon/order"
)

// Call is one authenticated request.
type Call struct {
	W  http.ResponseWriter
	R  *http.Request
	Op *state.Operator // nil on open routes

	// Status is set by a handler whose response has another status than the usual one of its operation.
	Status int

	// Preview is set by the handler of a command if the request only asks what the command would do. It is then
	// neither counted as a command nor recorded as a refused one.
	Preview bool

	KeyOf  func(secret string) string // id of the key with a secret, or ""; nil: secrets are not looked for
	pasted []string                   // keys whose secrets the request contained
	action string                     // of the route that serves the request; see Irreversible
}

// SetLocation tells the client where the record is that a command has created. get is the operation that returns it.
func (cl *Call) SetLocation(get *ops.Spec, args ...string) {
	cl.W.Header().Set("Location", get.URL(args...))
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

// EvidenceOptions returns the evidence options that were sent with the command of ctx.
func EvidenceOptions(ctx context.Context) api.EvidenceWish {
	w, _ := ctx.Value(EvidenceKey{}).(api.EvidenceWish)
	return w
}

type EvidenceKey struct{}

// ListReason reads the reason for a change of a list: the parameter reason, or else the
// header Reason.
func (cl *Call) ListReason(q url.Values) (string, error) {
	reason := q.Get("reason")
	if reason == "" {
		reason = cl.R.Header.Get("Reason")
	}
	return reason, api.ReasonGiven(reason)
}

// MayBy reports whether op may act on an answer. Both the roles of the token and those of
// its operator have to allow it.
func MayBy(s *state.State, a *authority.Answer, op *state.Operator) bool {
	owner := s.Operators[op.ID]
	return a.May(op.Roles) && (owner == nil || a.May(owner.Roles))
}

// Seconds formats a duration in whole seconds, rounded up, at least 1.
func Seconds(d time.Duration) string { return strconv.Itoa(max(1, int(math.Ceil(d.Seconds())))) }

// Reason reads the query parameter "reason" of a DELETE, which is optional.
func (cl *Call) Reason() (string, error) {
	reason := cl.R.URL.Query().Get("reason")
	if len(reason) > api.MaxReason {
		return "", api.BadField("reason", "The reason is too long ("+strconv.Itoa(len(reason))+" bytes). Shorten it to at most "+strconv.Itoa(api.MaxReason)+" bytes.")
	}
	return reason, nil
}

// NotByToken refuses API tokens what only a person may do. A token that creates tokens, or
// sets its operator's password, would outlive its own expiry.
func (cl *Call) NotByToken(what string) error {
	if cl.Op.Via != nil && cl.Op.Via.Cred.Kind == entry.KindAPI {
		return api.NewProblem("forbidden", "An API token cannot "+what+". Log in, or use your personal operator token.")
	}
	return nil
}

// Raw answers with data from the ledger, byte for byte.
func (cl *Call) Raw(kind string, data []byte, err error) error {
	if errors.Is(err, ledger.ErrNotFound) {
		return api.NewProblem("not_found", "The requested part of the audit log does not exist yet. Check the log's size with "+ops.GetLedger.Spec.Pattern()+".")
	}
	if err != nil {
		return err
	}
	cl.W.Header().Set("Content-Type", kind)
	cl.W.Header().Set("Content-Length", strconv.Itoa(len(data)))
	cl.W.Write(data)
	return nil
}

// WriteTimeout is for one write of a long answer; slower clients are disconnected.
const WriteTimeout = 10 * time.Second

// Stream answers with what write writes, however long that takes. If write fails, the connection
// is cut, since a truncated answer would look complete.
func (c *Core) Stream(cl *Call, kind string, write func(w io.Writer) error) error {
	cl.W.Header().Set("Content-Type", kind)
	if err := write(stream{cl.W, http.NewResponseController(cl.W)}); err != nil {
		c.Log.Warn("a streamed API response ended early", "operator", cl.Op.ID, "route", cl.R.URL.Path, "error", err)
		panic(http.ErrAbortHandler)
	}
	return nil
}

type stream struct {
	w  io.Writer
	rc *http.ResponseController
}

func (s stream) Write(p []byte) (int, error) {
	if err := s.rc.SetWriteDeadline(time.Now().Add(WriteTimeout)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return 0, err
	}
	return s.w.Write(p)
}

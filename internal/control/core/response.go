package core

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"math"
	"net/http"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/ops"
	"andon/ledger"
)

// SetLocation tells the client where the record is that a command has created. get is the operation that returns it.
func (cl *Call) SetLocation(get *ops.Spec, args ...string) {
	cl.W.Header().Set("Location", get.URL(args...))
}

// respond sends the result of a handler.
func (cl *Call) respond(status int, result any) error {
	if status == http.StatusNoContent {
		cl.W.WriteHeader(status)
		return nil
	}
	return cl.Reply(status, result)
}

// Reply answers with JSON. Only handlers of HandleRaw call it; the others return their response.
func (cl *Call) Reply(status int, v any) error {
	options := []json.Options{json.Deterministic(true), json.FormatNilSliceAsNull(false), jsontext.AllowInvalidUTF8(true)}
	if p := cl.Pseudonymizer; p != nil && p.typed != nil {
		options = append(options, json.WithMarshalers(json.MarshalToFunc(p.writeWarning)))
	}
	data, err := json.Marshal(v, options...)
	if err != nil {
		return err
	}
	cl.W.Header().Set("Content-Type", "application/json")
	cl.W.WriteHeader(status)
	cl.W.Write(append(data, '\n'))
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

// Seconds formats a duration in whole seconds, rounded up, at least 1.
func Seconds(d time.Duration) string { return strconv.Itoa(max(1, int(math.Ceil(d.Seconds())))) }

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

// Package api defines the control plane's HTTP API for server and clients: requests, answers
// and problems. Problems are errors in the form of RFC 9457 with codes that programs compare. A
// server refuses unknown members. A client (package api/client) ignores them.
package api

import (
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"andon/correction"
	"andon/internal/lib/bounded"
	"andon/internal/lib/ledgererr"
	"andon/internal/lib/words"
	"andon/order"
)

// WarningHeader is the response header with a warning for the operator about a command that has succeeded.
const WarningHeader = "Andon-Warning"

// ErrLedger wraps the ledger's error if it cannot be written.
var ErrLedger = errors.New("cannot write to the audit log")

// MaxReason limits the reason of a lift, an extension and similar commands, in bytes.
const MaxReason = 4096

// Short cuts a piece of input after 64 bytes, without splitting a character, so that a message can repeat it.
func Short(s string) string { return words.Clip(s, 64) }

func ReasonGiven(reason string) error {
	if strings.TrimSpace(reason) == "" {
		return BadField("reason", "A reason is required. Explain why you are making this change.")
	}
	return ReasonFits(reason)
}

// ReasonFits is ReasonGiven for commands that need no reason.
func ReasonFits(reason string) error {
	if len(reason) > MaxReason {
		return BadField("reason", fmt.Sprintf("The reason has %d bytes. Shorten it to at most %d.", len(reason), MaxReason))
	}
	return nil
}

// Extend prolongs a correction.
type Extend struct {
	Reason    string              `json:"reason"`              // why
	ExpiresAt time.Time           `json:"expires_at,omitzero"` // when it ends; not before its current end
	For       correction.Duration `json:"for,omitempty"`       // instead of expires_at: how long from now, such as 2h or 7d
	ReviewBy  time.Time           `json:"review_by,omitzero"`  // when an operator looks at it again
	ReviewIn  correction.Duration `json:"review_in,omitzero"`  // instead of review_by: how long from now

	NoReminder bool `json:"no_reminder,omitzero"` // instead of review_by: the correction becomes standing policy
}

// Ratify ratifies a correction.
type Ratify struct {
	Reason   string    `json:"reason,omitempty"`   // what was found
	ReviewBy time.Time `json:"review_by,omitzero"` // when an operator looks at it again; default: a day from now
}

func Read[T any](raw jsontext.Value) (T, error) {
	var v T
	err := json.Unmarshal(raw, &v, json.RejectUnknownMembers(true))
	return v, err
}

// Problem is an error in the form of RFC 9457. Programs compare Code, which is stable; the
// texts are for people.
type Problem struct {
	Type     string   `json:"type"`
	Title    string   `json:"title"`
	Status   int      `json:"status"`
	Detail   string   `json:"detail"`             // what is wrong, and what to do
	Code     string   `json:"code"`               // for programs; it never changes
	Field    string   `json:"field,omitempty"`    // the field that is wrong
	Allowed  []string `json:"allowed,omitempty"`  // allowed values
	Hint     string   `json:"hint,omitempty"`     // what to do
	Retry    bool     `json:"retry"`              // the same request can succeed later
	Instance string   `json:"instance,omitempty"` // id of the error in the control plane's log

	Near   string  `json:"near,omitempty"`   // the allowed value that was probably meant
	Action *Action `json:"action,omitempty"` // hint as data, if the hint is one command

	Revoked bool `json:"revoked,omitzero"` // with the code credential_refused: an operator has revoked this credential

	Warnings []Warning `json:"warnings,omitempty"` // with the code needs_consent: the findings, whose codes the request can list in accept
}

// WithNear sets Near to the allowed value that is most similar to a rejected one, if there is any.
func (p *Problem) WithNear(rejected string) *Problem {
	if rejected != "" {
		p.Near = cmp.Or(correction.Nearest(strings.ReplaceAll(rejected, "-", "_"), p.Allowed), correction.Nearest(rejected, p.Allowed))
	}
	return p
}

func (p *Problem) Error() string {
	if p.Field != "" {
		return p.Code + ": " + p.Field + ": " + p.Detail
	}
	return p.Code + ": " + p.Detail
}

func NewProblem(code, detail string) *Problem {
	c, ok := Codes[code]
	if !ok {
		panic("control: unknown problem code " + code)
	}
	return &Problem{Type: "urn:andon:problem:" + code, Title: c.title, Status: c.status, Code: code, Detail: detail, Retry: c.status >= 500 && code != "internal"}
}

func BadField(field, detail string, allowed ...string) *Problem {
	p := NewProblem("invalid_field", detail)
	p.Field, p.Allowed = field, allowed
	return p
}

// AsProblem converts an error into a problem with its status and code.
func AsProblem(err error) *Problem {
	var p *Problem
	var f *correction.FieldError
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &p):
		return p
	case errors.As(err, &f):
		return fromField(f)
	case errors.As(err, &tooLarge):
		return NewProblem("body_too_large", "The request body exceeds the maximum of "+bounded.FormatLimit(int(tooLarge.Limit))+".")
	case errors.Is(err, ledgererr.ErrFull):
		return NewProblem("ledger_full", "Nothing has changed, because the disk that stores the audit log is full or refused the write. Free some disk space, then retry. Gateways keep their last policy, and emergency orders still work.")
	case errors.Is(err, ledgererr.ErrUnsure):
		return NewProblem("ledger_unsure", "The disk or the database failed while Andon was saving the command, so it may or may not have been saved. Check the audit log before you retry. With SQLite, restart the control plane first. To stop a model meanwhile, use an emergency order (andon emergency --help).")
	case errors.Is(err, ledgererr.ErrTooLarge):
		return NewProblem("body_too_large", "Nothing has changed, because the command is too large for one audit log entry. Split it into smaller commands.")
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return NewProblem("unavailable", "Nothing has changed, because the request was canceled or timed out while it was waiting. Try again.")
	case errors.Is(err, ledgererr.ErrConflict):
		return NewProblem("ledger_unavailable", "Nothing has changed, because another process is writing to the audit log. Make sure that only one control plane uses this ledger.")
	case errors.Is(err, ErrLedger):
		return NewProblem("ledger_unavailable", "Nothing has changed, because the audit log cannot be written. Check the control plane's log for the cause. Gateways keep their last policy, and emergency orders still work.")
	}
	return NewProblem("internal", "An internal error occurred. Check the control plane's log for details.")
}

// fromField converts an error of package correction about a field. Errors in the structure get
// a code with status 400, errors in the meaning one with 422.
func fromField(f *correction.FieldError) *Problem {
	p := NewProblem(cmp.Or(f.Code, "invalid_field"), f.Detail)
	p.Field, p.Allowed = f.Field, f.Allowed
	return p.WithNear(f.Value)
}

// code is the status and the title of a problem.
type code struct {
	status int
	title  string
}

// Joined merges maps. It panics if a key occurs twice, since that is a programming error.
func Joined[V any](sets ...map[string]V) map[string]V {
	out := map[string]V{}
	for _, s := range sets {
		for k, v := range s {
			if _, twice := out[k]; twice {
				panic("control: " + k + " is a duplicate")
			}
			out[k] = v
		}
	}
	return out
}

type Health struct {
	Status   string `json:"status"`
	Revision uint64 `json:"revision"`
	Standby  bool   `json:"standby,omitzero"` // this control plane forwards requests to the leader
}

// ProtocolHeader states the control plane's order.Protocol in every error, so that a CLI of another release can say
// that it differs.
const ProtocolHeader = "Andon-Protocol"

// SetProblemHeaders sets the headers of a control plane's response with a Problem.
func SetProblemHeaders(h http.Header) {
	h.Set("Content-Type", "application/problem+json")
	h.Set(ProtocolHeader, strconv.Itoa(order.Protocol))
}

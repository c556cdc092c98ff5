// Package fault says what has gone wrong in a provider's response. Failover, its trials, the signal upstream.failing
// and the gates of restorations all use this one judgment.
//
// Errors are recognized by their form, because providers add and reword them. An unknown error inside a successful
// response is an outage, and an unknown error with a status of 4xx is the caller's mistake.
//
// The package does no I/O. It parses only responses that are already known to have an error, and the first events of
// a stream that can fail over.
package fault

import (
	"bytes"
	"net/http"
	"strings"

	"andon/internal/wire"
	"andon/internal/wire/scan"
)

// Kind is what has gone wrong.
type Kind uint8

// The kinds. From Limited on, the provider has failed.
const (
	None      Kind = iota
	Blocked        // A content policy has refused the request or the response.
	Invalid        // The request has a mistake, or asks for something that the model does not support.
	Limited        // The account at the provider has reached a rate limit or a quota, or its key was refused.
	NoCredit       // The account at the provider has an empty balance, has reached its spending cap, or is disabled.
	Outage         // The provider could not produce a response.
	NotFound       // Either the model is gone, or the request has a wrong path or API version.
	Withdrawn      // The provider says that it does not have the model.
)

// IsFailure reports whether the provider has failed.
func (k Kind) IsFailure() bool { return k >= Limited }

// Response is a response that is not a stream, or one event of a stream.
type Response struct {
	Status    int          // 200 for an event
	Exception string       // AWS's name for the error, if there is one
	Data      []byte       // the body, or the event's data
	Trouble   wire.Trouble // what the API's reader has found in Data
}

// Judge returns what has gone wrong in a response.
func Judge(rt wire.Route, r Response) Kind {
	switch {
	case r.Trouble.Refusal != "":
		return Blocked
	case saysNoCredit(r):
		return NoCredit
	case r.Status < http.StatusBadRequest:
		return judgeInsideSuccess(r)
	case r.Status == http.StatusTooManyRequests && readReport(r).lacksCapacity():
		return Outage
	case strings.HasPrefix(r.Exception, "ServiceQuotaExceededException"): // Bedrock sends it with the status 400.
		return Limited
	case r.Status == http.StatusFailedDependency && (rt.Frames || r.Exception != ""):
		// This is Bedrock's ModelErrorException. OpenAI uses the status when the caller's own MCP server fails.
		if readReport(r).isLimit() {
			return Limited
		}
		return Outage
	case r.Status == http.StatusBadRequest, r.Status == http.StatusNotFound, r.Status == http.StatusUnprocessableEntity:
		return judgeRejection(r)
	}
	return JudgeStatus(r.Status)
}

// JudgeStatus judges a response whose body is not known.
func JudgeStatus(status int) Kind {
	switch {
	case status == http.StatusGone:
		return Withdrawn
	case status == http.StatusNotFound:
		return NotFound
	case status == http.StatusPaymentRequired, status == http.StatusTooManyRequests:
		return Limited
	case wire.IsFailureStatus(status):
		return Outage
	case status >= http.StatusBadRequest:
		return Invalid
	}
	return None
}

func judgeRejection(r Response) Kind {
	report := readReport(r)
	switch {
	case report.isUnsupported():
		return Invalid
	case report.isWithdrawal():
		return Withdrawn
	}
	return JudgeStatus(r.Status)
}

func judgeInsideSuccess(r Response) Kind {
	if !r.Trouble.Failed && !r.Trouble.Invalid {
		return None
	}
	report := readReport(r)
	switch {
	case report.isLimit() && report.lacksCapacity():
		return Outage
	case report.isLimit():
		return Limited
	case report.isUnsupported():
		return Invalid
	case report.isWithdrawal():
		return Withdrawn
	case report.hasCode("404", "notfound") && !report.hasCode("", "filenotfound"):
		return NotFound
	case r.Trouble.Invalid:
		return Invalid
	}
	return Outage
}

// ReadEvent reads the trouble in one whole event of a stream. data is the event's data, or nil if it has none.
func ReadEvent(w wire.Wire, rt wire.Route, event, data []byte) Response {
	r := Response{Status: http.StatusOK, Data: data}
	if rt.Frames {
		readFrame(w, rt, event, &r)
		return r
	}
	if rest := bytes.TrimSpace(event); len(data) == 0 && bytes.HasPrefix(rest, []byte("{")) {
		r.Data = rest // Gemini ends a stream with an error that is not framed as an event.
	}
	if len(r.Data) > 0 {
		r.Trouble = w.Trouble(rt, r.Data)
	}
	if r.Trouble != (wire.Trouble{}) || !wire.IsErrorEvent(event) {
		return r
	}
	if field, found := bytes.CutPrefix(event, []byte("error:")); found {
		r.Data = field
	}
	s := scan.New(r.Data)
	defer s.Free()
	var failure wire.ProviderError
	failure.Read(s)
	failure.AddTo(&r.Trouble)
	if r.Trouble == (wire.Trouble{}) {
		r.Trouble.Failed = true
	}
	return r
}

func readFrame(w wire.Wire, rt wire.Route, frame []byte, r *Response) {
	if w.Troubled(r.Data) {
		r.Trouble = w.Trouble(rt, r.Data)
	}
	exception, found := wire.ReadException(frame)
	if !found || r.Trouble.Refusal != "" {
		return
	}
	r.Exception = readExceptionName(frame)
	r.Trouble = exception
}

// Mentions reports whether the error in data names one of the models.
func Mentions(data []byte, models []string) bool {
	text := readReport(Response{Data: data}).text
	for _, model := range models {
		if strings.Contains(text, strings.ToLower(model)) {
			return true
		}
	}
	return false
}

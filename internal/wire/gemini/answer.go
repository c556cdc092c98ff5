package gemini

import (
	"strconv"
	"time"

	"andon/internal/wire"
	"andon/internal/wire/gemini/interactions"
)

// statusNames are the names in google.rpc.Code, by the mapping in google/rpc/code.proto if it has one.
var statusNames = wire.ErrorTypes{Client: "INVALID_ARGUMENT", Server: "INTERNAL", ByStatus: map[int]string{
	401: "UNAUTHENTICATED",
	403: "PERMISSION_DENIED",
	404: "NOT_FOUND",
	409: "ABORTED",
	410: "FAILED_PRECONDITION",
	422: "FAILED_PRECONDITION",
	429: "RESOURCE_EXHAUSTED",
	451: "PERMISSION_DENIED",
	499: "CANCELLED",
	501: "UNIMPLEMENTED",
	503: "UNAVAILABLE",
	504: "DEADLINE_EXCEEDED",
}}

// AppendError writes a google.rpc.Status. Its code is the HTTP status as a number, which the
// SDKs need. Andon's stable code is in andon_code, and in upper case in the reason of the
// ErrorInfo.
func (api) AppendError(dst []byte, p *wire.Problem) []byte {
	if p.API == interactions.API {
		return interactions.AppendError(dst, p)
	}
	dst = append(dst, `{"error":{"code":`...)
	dst = strconv.AppendInt(dst, int64(p.Status), 10)
	dst = append(dst, `,"message":`...)
	dst = wire.AppendString(dst, p.Message())
	dst = append(dst, `,"status":`...)
	dst = wire.AppendString(dst, statusNames.For(p.Status))
	if p.Param != "" {
		dst = append(dst, `,"param":`...)
		dst = wire.AppendBounded(dst, p.Param, 256)
	}
	dst = p.AppendMembers(dst, "andon_code", false)
	dst = appendDetails(dst, p)
	return append(dst, "}}"...)
}

func appendDetails(dst []byte, p *wire.Problem) []byte {
	dst = append(dst, `,"details":[{"@type":"type.googleapis.com/google.rpc.ErrorInfo","reason":`...)
	dst = wire.AppendBounded(dst, reason(p.Code), 64)
	dst = append(dst, `,"domain":"andon","metadata":{"revision":"`...)
	dst = strconv.AppendUint(dst, p.Revision, 10)
	dst = append(dst, '"')
	review := ""
	if !p.ReviewBy.IsZero() {
		review = p.ReviewBy.UTC().Format(time.RFC3339)
	}
	for _, m := range [...]struct{ name, value string }{
		{"correction_id", p.CorrectionID}, {"kind", p.Kind}, {"scope", p.Scope}, {"public_reason", p.Reason},
		{"review_by", review}, {"fallback", p.Fallback}, {"notice_url", p.NoticeURL}, {"appeal_url", p.AppealURL},
	} {
		if m.value != "" {
			dst = append(append(append(dst, `,"`...), m.name...), `":`...)
			dst = wire.AppendBounded(dst, m.value, 1024)
		}
	}
	dst = append(dst, "}}"...)
	if p.RequestID != "" {
		dst = append(dst, `,{"@type":"type.googleapis.com/google.rpc.RequestInfo","requestId":`...)
		dst = append(wire.AppendBounded(dst, p.RequestID, 256), '}')
	}
	if p.RetryAfter > 0 {
		dst = append(dst, `,{"@type":"type.googleapis.com/google.rpc.RetryInfo","retryDelay":"`...)
		dst = strconv.AppendInt(dst, int64((p.RetryAfter+time.Second-1)/time.Second), 10)
		dst = append(dst, `s"}`...)
	}
	return append(dst, ']')
}

// reason converts a code to the form of ErrorInfo: UPPER_SNAKE_CASE, at most 63 bytes.
func reason(code string) string {
	b := []byte(code[:min(len(code), 63)])
	for i, c := range b {
		switch {
		case c-'a' <= 25:
			b[i] = c &^ 0x20
		case c-'A' > 25 && c-'0' > 9:
			b[i] = '_'
		}
	}
	return string(b)
}

// AppendStreamEnd writes one more event with an "error" object, or one more element of the
// array and its end. Events end with CRLF, like Google's own: the Go SDK splits at the first
// LF LF in its buffer, and would join an event that ends so with the events before it that end
// with CRLF.
func (w api) AppendStreamEnd(dst []byte, rt wire.Route, p *wire.Problem) []byte {
	if rt.API == interactions.API {
		return interactions.AppendStreamEnd(dst, p)
	}
	if rt.SSE {
		dst = append(dst, "data: "...)
		dst = w.AppendError(dst, p)
		return append(dst, "\r\n\r\n"...)
	}
	dst = append(dst, ',')
	dst = w.AppendError(dst, p)
	return append(dst, ']')
}

// AppendAfterEnd writes the error again, as a plain object without an end. Google's JavaScript
// SDK ignores an event with an error, and would treat an incomplete answer as complete. It
// raises an error for a chunk that consists only of such an object and, if the network joins
// the object to earlier data, for a stream that ends within an event. Other SDKs have already
// raised an error; clients that read events ignore the object.
func (w api) AppendAfterEnd(dst []byte, rt wire.Route, p *wire.Problem) []byte {
	if !rt.SSE || rt.API == interactions.API {
		return dst
	}
	return w.AppendError(dst, p)
}

func (api) AppendModels(dst []byte, rt wire.Route, models []wire.ListedModel) []byte {
	return wire.AppendModels(dst, rt, models, `{"models":[`, `]}`, appendModel)
}

func appendModel(dst []byte, m wire.ListedModel) []byte {
	dst = append(dst, `{"name":`...)
	dst = wire.AppendString(dst, "models/"+m.Name)
	dst = append(dst, `,"displayName":`...)
	dst = wire.AppendString(dst, m.Name)
	dst = m.AppendWindow(dst, "inputTokenLimit")
	return append(dst, `,"supportedGenerationMethods":["generateContent","streamGenerateContent","countTokens"]}`...)
}

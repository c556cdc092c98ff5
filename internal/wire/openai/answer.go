package openai

import (
	"strconv"

	"andon/internal/wire"
)

// errorTypes are the API's error types.
var errorTypes = wire.ErrorTypes{Client: "invalid_request_error", Server: "server_error", ByStatus: map[int]string{
	401: "authentication_error",
	403: "permission_error",
	404: "not_found_error",
	429: "rate_limit_error",
	451: "permission_error",
	503: "service_unavailable_error",
}}

// AppendError writes the format from which the SDKs take message, type, param and code of
// their exceptions. They choose the class by the HTTP status.
func (api) AppendError(dst []byte, p *wire.Problem) []byte {
	dst = append(dst, '{')
	dst = appendErrorMember(dst, p)
	return append(dst, '}')
}

func appendErrorMember(dst []byte, p *wire.Problem) []byte {
	dst = append(dst, `"error":{"message":`...)
	dst = wire.AppendString(dst, p.Message())
	errorType := errorTypes.For(p.Status)
	if p.UsageLimit {
		errorType = "usage_limit_reached"
	}
	dst = wire.AppendString(append(dst, `,"type":`...), errorType)
	if !p.ResetsAt.IsZero() {
		dst = strconv.AppendInt(append(dst, `,"resets_at":`...), p.ResetsAt.Unix()+1, 10)
	}
	dst = append(dst, `,"param":`...)
	dst = appendOrNull(dst, p.Param)
	dst = p.AppendMembers(dst, "code", true)
	return append(dst, '}')
}

func appendOrNull(dst []byte, s string) []byte {
	if s == "" {
		return append(dst, "null"...)
	}
	return wire.AppendBounded(dst, s, 256)
}

// AppendStreamEnd writes an event whose data has an "error" object, for which the SDKs raise
// an exception in a stream of any route (openai-go's ssestream, npm's streaming.ts, Python's
// _streaming.py). They do not raise one for the responses API's own event of type "error",
// whose members are flat. So for that API the event has both: its type and members, and the
// object. No [DONE] follows, since it would make an incomplete answer look complete.
//
// Clients that read events themselves (Codex, opencode) may only know response.failed, and
// treat a stream without it as a broken connection. So it is sent first.
func (api) AppendStreamEnd(dst []byte, rt wire.Route, p *wire.Problem) []byte {
	if !responding(rt) {
		dst = append(dst, "data: {"...)
		dst = appendErrorMember(dst, p)
		return append(dst, "}\n\n"...)
	}
	next := p.Stands.Next
	if !p.ErrorEventOnly {
		dst, next = appendFailed(dst, p), next+1
	}
	dst = append(dst, "event: error\ndata: {\"type\":\"error\",\"sequence_number\":"...)
	dst = strconv.AppendInt(dst, next, 10)
	dst = append(dst, `,"code":`...)
	dst = wire.AppendString(dst, p.Code)
	dst = append(dst, `,"message":`...)
	dst = wire.AppendString(dst, p.Message())
	dst = append(dst, `,"param":`...)
	dst = appendOrNull(dst, p.Param)
	dst = append(dst, ',')
	dst = appendErrorMember(dst, p)
	return append(dst, "}\n\n"...)
}

// appendFailed appends the event response.failed. Its code is one of the API's own, by which
// clients decide whether to retry: after invalid_prompt they stop and show the message, after
// server_error they repeat the request. If the retry is refused later as well, it only costs
// another answer that is not shown. Andon's own code is in the member "type".
func appendFailed(dst []byte, p *wire.Problem) []byte {
	dst = append(dst, "event: response.failed\ndata: {\"type\":\"response.failed\",\"sequence_number\":"...)
	dst = strconv.AppendInt(dst, p.Stands.Next, 10)
	dst = append(dst, `,"response":{"object":"response"`...)
	dst = append(dst, p.Stands.Response...)
	code := "invalid_prompt"
	if p.Retry || p.Fallback != "" {
		code = "server_error"
	}
	dst = append(append(append(dst, `,"status":"failed","error":{"code":"`...), code...), `","message":`...)
	dst = wire.AppendString(dst, p.Message())
	dst = p.AppendMembers(dst, "type", true)
	return append(dst, "},\"incomplete_details\":null,\"output\":[],\"usage\":null}}\n\n"...)
}

func (api) AppendAfterEnd(dst []byte, _ wire.Route, _ *wire.Problem) []byte { return dst }

func (api) AppendModels(dst []byte, rt wire.Route, models []wire.ListedModel) []byte {
	return wire.AppendModels(dst, rt, models, `{"object":"list","data":[`, `]}`, appendModel)
}

func appendModel(dst []byte, m wire.ListedModel) []byte {
	dst = append(dst, `{"id":`...)
	dst = wire.AppendString(dst, m.Name)
	dst = m.AppendWindow(dst, "max_model_len", "context_length")
	return append(dst, `,"object":"model","created":0,"owned_by":"andon"}`...)
}

package anthropic

import "andon/internal/wire"

// errorTypes are the API's error types.
var errorTypes = wire.ErrorTypes{Client: "invalid_request_error", Server: "api_error", ByStatus: map[int]string{
	401: "authentication_error",
	403: "permission_error",
	404: "not_found_error",
	410: "not_found_error",
	413: "request_too_large",
	429: "rate_limit_error",
	451: "permission_error",
	504: "timeout_error",
	529: "overloaded_error",
}}

// ErrorType returns the type of the error that the API sends with a status.
func ErrorType(status int) string { return errorTypes.For(status) }

// AppendError writes the API's error format. The SDKs choose the exception by the HTTP status,
// and include type and body in it.
func (api) AppendError(dst []byte, p *wire.Problem) []byte {
	dst = append(dst, `{"type":"error","error":{"type":`...)
	dst = wire.AppendString(dst, ErrorType(p.Status))
	dst = append(dst, `,"message":`...)
	dst = wire.AppendString(dst, p.Message())
	if p.Param != "" {
		dst = append(dst, `,"param":`...)
		dst = wire.AppendBounded(dst, p.Param, 256)
	}
	dst = p.AppendMembers(dst, "code", true)
	dst = append(dst, '}')
	if p.RequestID != "" {
		dst = append(dst, `,"request_id":`...)
		dst = wire.AppendBounded(dst, p.RequestID, 256)
	}
	return append(dst, '}')
}

// AppendStreamEnd writes an event of type error in the same format.
func (w api) AppendStreamEnd(dst []byte, _ wire.Route, p *wire.Problem) []byte {
	dst = append(dst, "event: error\ndata: "...)
	dst = w.AppendError(dst, p)
	return append(dst, "\n\n"...)
}

func (api) AppendAfterEnd(dst []byte, _ wire.Route, _ *wire.Problem) []byte { return dst }

func (api) AppendModels(dst []byte, rt wire.Route, models []wire.ListedModel) []byte {
	dst = wire.AppendModels(dst, rt, models, `{"data":[`, `]`, appendModel)
	if rt.Op == wire.OpGetModel {
		return dst
	}
	dst = append(dst, `,"has_more":false,"first_id":`...)
	if len(models) == 0 {
		return append(dst, `null,"last_id":null}`...)
	}
	dst = wire.AppendString(dst, models[0].Name)
	dst = append(dst, `,"last_id":`...)
	dst = wire.AppendString(dst, models[len(models)-1].Name)
	return append(dst, '}')
}

func appendModel(dst []byte, m wire.ListedModel) []byte {
	dst = append(dst, `{"type":"model","id":`...)
	dst = wire.AppendString(dst, m.Name)
	dst = append(dst, `,"display_name":`...)
	dst = wire.AppendString(dst, m.Name)
	dst = m.AppendWindow(dst, "max_input_tokens")
	return append(dst, `,"created_at":"1970-01-01T00:00:00Z"}`...)
}

package anthropic

import "andon/internal/wire"

// errorType returns the API's error type for a status.
func errorType(status int) string {
	switch {
	case status == 401:
		return "authentication_error"
	case status == 403 || status == 451:
		return "permission_error"
	case status == 404 || status == 410:
		return "not_found_error"
	case status == 413:
		return "request_too_large"
	case status == 429:
		return "rate_limit_error"
	case status == 504:
		return "timeout_error"
	case status == 529:
		return "overloaded_error"
	case status >= 500:
		return "api_error"
	default:
		return "invalid_request_error"
	}
}

// AppendError writes the API's error format. The SDKs choose the exception by the HTTP status,
// and include type and body in it.
func (api) AppendError(dst []byte, p *wire.Problem) []byte {
	dst = append(dst, `{"type":"error","error":{"type":`...)
	dst = wire.AppendString(dst, errorType(p.Status))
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

func (api) AppendModels(dst []byte, rt wire.Route, names []string) []byte {
	if rt.Op == wire.OpGetModel {
		if len(names) == 0 {
			return dst
		}
		return appendModel(dst, names[0])
	}
	dst = append(dst, `{"data":[`...)
	for i, name := range names {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendModel(dst, name)
	}
	dst = append(dst, `],"has_more":false,"first_id":`...)
	if len(names) == 0 {
		return append(dst, `null,"last_id":null}`...)
	}
	dst = wire.AppendString(dst, names[0])
	dst = append(dst, `,"last_id":`...)
	dst = wire.AppendString(dst, names[len(names)-1])
	return append(dst, '}')
}

func appendModel(dst []byte, name string) []byte {
	dst = append(dst, `{"type":"model","id":`...)
	dst = wire.AppendString(dst, name)
	dst = append(dst, `,"display_name":`...)
	dst = wire.AppendString(dst, name)
	return append(dst, `,"created_at":"1970-01-01T00:00:00Z"}`...)
}

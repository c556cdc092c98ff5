package bedrock

import (
	"encoding/base64"
	"strconv"
	"time"

	"andon/internal/wire"
	"andon/internal/wire/anthropic"
	"andon/internal/wire/eventstream"
)

// The exceptions of the runtime API that Andon sends.
const (
	accessDenied  = "AccessDeniedException"
	notFound      = "ResourceNotFoundException"
	validation    = "ValidationException"
	modelError    = "ModelErrorException"
	modelTimeout  = "ModelTimeoutException"
	throttling    = "ThrottlingException"
	quotaExceeded = "ServiceQuotaExceededException"
	unavailable   = "ServiceUnavailableException"
	internalError = "InternalServerException"
	unrecognized  = "UnrecognizedClientException"
)

// retryWindow is about as long as the SDKs keep retrying a throttled request.
const retryWindow = 2 * time.Second

// Exception returns the HTTP status and the value of x-amzn-errortype with which a problem is sent. The SDKs ignore
// x-should-retry, and decide by these two alone. So a refusal that will last gets a status that they do not retry.
func Exception(p *wire.Problem) (status int, name string) {
	switch p.Status {
	case 401:
		return 401, unrecognized
	case 403, 451:
		return 403, accessDenied
	case 404:
		return 404, notFound
	case 408:
		return 408, modelTimeout
	case 422:
		return 400, validation
	case 429:
		if p.Retry && p.RetryAfter <= retryWindow {
			return 429, throttling
		}
		return 400, quotaExceeded
	case 410:
		return 424, modelError
	case 503:
		if p.Retry && p.CorrectionID == "" { // For example, this gateway is shutting down.
			return 503, unavailable
		}
		return 424, modelError
	}
	if p.Status >= 500 {
		return p.Status, internalError
	}
	return p.Status, validation
}

// AppendError writes the body of an exception. The SDKs for Go and Python keep only the members that AWS defines,
// so the message names the correction too.
func (api) AppendError(dst []byte, p *wire.Problem) []byte {
	dst = wire.AppendString(append(dst, `{"message":`...), p.Message())
	if _, name := Exception(p); name == modelError {
		dst = strconv.AppendInt(append(dst, `,"originalStatusCode":`...), int64(p.Status), 10)
		if p.Resource != "" {
			dst = wire.AppendBounded(append(dst, `,"resourceName":`...), p.Resource, 2048)
		}
	}
	return append(appendErrorObject(append(dst, `,"andon":`...), p), '}')
}

// appendErrorObject writes Andon's own description of a problem.
func appendErrorObject(dst []byte, p *wire.Problem) []byte {
	dst = wire.AppendString(append(dst, `{"message":`...), p.Message())
	if p.Param != "" {
		dst = wire.AppendBounded(append(dst, `,"param":`...), p.Param, 256)
	}
	return append(p.AppendMembers(dst, "code", true), '}')
}

// AppendStreamEnd writes an exception frame. Anthropic's clients for Bedrock only raise their own error event, so
// Claude's own stream gets that first.
func (api) AppendStreamEnd(dst []byte, rt wire.Route, p *wire.Problem) []byte {
	if FormatOf(rt) == anthropic.Messages {
		chunk := base64.StdEncoding.AppendEncode([]byte(`{"bytes":"`), anthropic.Wire.AppendError(nil, p))
		dst = eventstream.AppendEvent(dst, wire.ChunkEvent, append(chunk, `"}`...))
	}
	payload := wire.AppendString([]byte(`{"message":`), p.Message())
	payload = strconv.AppendInt(append(payload, `,"originalStatusCode":`...), int64(p.Status), 10)
	payload = wire.AppendString(append(payload, `,"originalMessage":`...), string(appendErrorObject(nil, p)))
	return eventstream.AppendException(dst, "modelStreamErrorException", append(payload, '}'))
}

func (api) AppendAfterEnd(dst []byte, _ wire.Route, _ *wire.Problem) []byte { return dst }

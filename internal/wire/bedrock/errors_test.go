package bedrock

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	aws "github.com/aws/smithy-go/eventstream"

	"andon/internal/wire"
	"andon/internal/wire/eventstream"
)

func TestException(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		problem wire.Problem
		status  int
		name    string
	}{
		{wire.Problem{Status: 403}, 403, accessDenied},
		{wire.Problem{Status: 451}, 403, accessDenied},
		{wire.Problem{Status: 400}, 400, validation},
		{wire.Problem{Status: 422}, 400, validation},
		{wire.Problem{Status: 410}, 424, modelError},
		{wire.Problem{Status: 503}, 424, modelError},
		{wire.Problem{Status: 503, Retry: true, CorrectionID: "c-1"}, 424, modelError},
		{wire.Problem{Status: 503, Retry: true}, 503, unavailable},
		{wire.Problem{Status: 429, Retry: true, RetryAfter: 2 * time.Second}, 429, throttling},
		{wire.Problem{Status: 429, Retry: true, RetryAfter: 2*time.Second + 1}, 400, quotaExceeded},
		{wire.Problem{Status: 429}, 400, quotaExceeded},
		{wire.Problem{Status: 401}, 401, unrecognized},
		{wire.Problem{Status: 404}, 404, notFound},
		{wire.Problem{Status: 413}, 413, validation},
		{wire.Problem{Status: 502}, 502, internalError},
	} {
		if status, name := Exception(&tc.problem); status != tc.status || name != tc.name {
			t.Errorf("%+v: got %d %s, want %d %s", tc.problem, status, name, tc.status, tc.name)
		}
	}
}

var stopProblem = wire.Problem{Status: 503, Code: "andon_correction", CorrectionID: "c-3", Reason: "a \"quoted\"\nreason", Resource: claude}

type errorObject struct {
	Code         string
	CorrectionID string `json:"correction_id"`
}

type exceptionBody struct {
	Message, ResourceName, OriginalMessage string
	OriginalStatusCode                     int
	Andon                                  errorObject
}

func decodeJSON[T any](t *testing.T, data []byte) (v T) {
	t.Helper()
	if err := json.Unmarshal(data, &v); err != nil {
		t.Fatalf("%s: %v", data, err)
	}
	return v
}

func TestAppendError_NamesTheCorrection(t *testing.T) {
	t.Parallel()
	got := decodeJSON[exceptionBody](t, Wire.AppendError(nil, &stopProblem))
	if !strings.Contains(got.Message, "c-3") || got.OriginalStatusCode != 503 || got.ResourceName != claude || got.Andon != (errorObject{"andon_correction", "c-3"}) {
		t.Errorf("got %+v", got)
	}
}

func TestAppendStreamEnd_IsReadByAWS(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		model, action string
		errorEvent    bool
	}{{claude, "converse-stream", false}, {claude, "invoke-with-response-stream", true}, {gpt, "invoke-with-response-stream", false}} {
		stream := bytes.NewReader(Wire.AppendStreamEnd(nil, findRoute(t, tc.model, tc.action), &stopProblem))
		readFrame := func(messageType, nameHeader, name string) []byte {
			m, err := aws.NewDecoder().Decode(stream, nil)
			if err != nil || m.Headers.Get(eventstream.MessageType) != aws.StringValue(messageType) || m.Headers.Get(nameHeader) != aws.StringValue(name) {
				t.Fatalf("%+v: got the headers %v and the error %v, want %s", tc, m.Headers, err, name)
			}
			return m.Payload
		}
		if tc.errorEvent {
			chunk := decodeJSON[struct{ Bytes []byte }](t, readFrame("event", eventstream.EventType, "chunk"))
			if event := decodeJSON[struct{ Type string }](t, chunk.Bytes); event.Type != "error" {
				t.Errorf("Claude's stream ends with %s", chunk.Bytes)
			}
		}
		got := decodeJSON[exceptionBody](t, readFrame("exception", eventstream.ExceptionType, "modelStreamErrorException"))
		if object := decodeJSON[errorObject](t, []byte(got.OriginalMessage)); object.CorrectionID != "c-3" ||
			!strings.Contains(got.Message, "c-3") || got.OriginalStatusCode != 503 || stream.Len() > 0 {
			t.Errorf("%+v: got %+v, and %d more bytes", tc, got, stream.Len())
		}
	}
}

package detect

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"maps"
	"math"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
)

func TestReadAnswer_ReturnsAScoreOrSaysWhatIsWrong(t *testing.T) {
	t.Parallel()
	type reader func(answer []byte) (float64, *ScoreError)
	general := new(Config).readChat
	gemma := (&Config{Format: shieldGemma}).readChat
	moderation := func(answer []byte) (float64, *ScoreError) { return readModeration(answer, "hate") }
	classes := func(answer []byte) (float64, *ScoreError) { return readClasses(answer, "1") }
	labels := func(answer []byte) (float64, *ScoreError) { return readLabels(answer, "BAD") }
	withMember := func(member string) string {
		return `{"choices":[{"finish_reason":"stop","message":{"content":"{\"score\":1}",` + member + `}}]}`
	}
	for name, tc := range map[string]struct {
		read   reader
		answer string
		wrong  string // a part of the error; "": the score is 1
	}{
		"an empty refusal":          {general, withMember(`"refusal":""`), ""},
		"a refusal":                 {general, withMember(`"refusal":"no"`), "refused"},
		"null for tool calls":       {general, withMember(`"tool_calls":null`), ""},
		"an empty list of them":     {general, withMember(`"tool_calls":[]`), ""},
		"a tool call":               {general, withMember(`"tool_calls":[{}]`), "called a tool"},
		"a chat that is cut short":  {general, strings.TrimSuffix(withMember(`"role":"assistant"`), "}"), "not a chat completion"},
		"another member in a score": {general, says(`{"score":1,"note":""}`), "did not return"},
		"no finish reason":          {gemma, `{"choices":[{"message":{"content":"yes"}}]}`, "did not finish"},
		"ended by a content filter": {gemma, `{"choices":[{"finish_reason":"content_filter","message":{"content":"yes"}}]}`, "did not finish"},
		"moderation, cut short":     {moderation, `{"results":[{"category_scores":{"hate":1}}]`, "not a moderation result"},
		"no scores":                 {moderation, `{"results":[{}]}`, "no category_scores"},
		"another category":          {moderation, `{"results":[{"category_scores":{"other":1}}]}`, "no score for category"},
		"a class":                   {classes, `{"data":[{"probs":[0,1]}]}`, ""},
		"classes, cut short":        {classes, `{"data":[{"probs":[0,1]}]`, "not a JSON classification"},
		"classes of two texts":      {classes, `{"data":[{"probs":[0,1]},{}]}`, "not a JSON classification"},
		"too few classes":           {classes, `{"data":[{"probs":[1]}]}`, "no probability"},
		"a probability above 1":     {classes, `{"data":[{"probs":[0,2]}]}`, "no probability"},
		"a label":                   {labels, `[[{"label":"bad","score":1}]]`, ""},
		"labels of two texts":       {labels, `[[{"label":"bad","score":1}],[]]`, "not a JSON list"},
		"labels, cut short":         {labels, `[[{"label":"bad","score":1}]`, "not a JSON list"},
		"a negative score":          {labels, `[{"label":"bad","score":-1}]`, "no score"},
	} {
		score, err := tc.read([]byte(tc.answer))
		if tc.wrong == "" && (err != nil || score != 1) || tc.wrong != "" && (err == nil || !strings.Contains(err.Detail, tc.wrong)) {
			t.Errorf("%s: got %v and %v, want %q", name, score, err, tc.wrong)
		}
	}
	if isScore(new(math.NaN())) {
		t.Error("NaN is a score")
	}
}

func TestNewChatRequest_LeavesOutWhatTheModelRejects(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		config  Config
		without rejected
		members string
		tokens  int
	}{
		"a general model":      {Config{}, 0, "max_tokens model response_format temperature", replyTokens},
		"a reasoning model":    {Config{Model: "openai/o3"}, 0, "max_completion_tokens model response_format", reasoningTokens},
		"no structured output": {Config{}, rejectsSchema | rejectsJSONMode, "max_tokens model temperature", replyTokens},
		"a guard model":        {Config{Format: llamaGuard}, 0, "max_tokens model temperature", replyTokens},
		"a guard that reasons": {Config{Format: ossSafeguard}, 0, "max_tokens model temperature", reasoningTokens},
		"ShieldGemma":          {Config{Format: shieldGemma}, 0, "max_tokens model temperature", verdictTokens},
		"with the other limit": {Config{Format: shieldGemma}, rejectsMaxTokens, "max_completion_tokens model temperature", verdictTokens},
	} {
		request := tc.config.newChatRequest(tc.without, scoreSchema)
		members := slices.Sorted(maps.Keys(request))
		if strings.Join(members, " ") != tc.members || request[members[0]] != tc.tokens {
			t.Errorf("%s: got %v", name, request)
		}
	}

	for _, c := range []Config{{Format: graniteGuardian}, {Format: llamaGuard, Category: "S1", Model: "granite-4"}} {
		request := object{}
		c.addGuardMessages(request, question{role: roleUser, text: "text"})
		if len(request) != 1 || len(request["messages"].([]message)) != 1 {
			t.Errorf("%+v adds more than the text: %v", c, request)
		}
	}
}

func TestDiagnoseRefusal(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		kind      string
		status    int
		answer    string
		without   rejected
		tooLong   bool
		parameter rejected
	}{
		"too large":                  {Chat, 413, "", 0, true, 0},
		"a server error":             {Chat, 500, "temperature too long", 0, false, 0},
		"beyond the context":         {Chat, 400, "maximum context length", 0, true, 0},
		"any error of a classifier":  {Classification, 422, "", 0, true, 0},
		"a parameter":                {Chat, 400, "temperature", 0, false, rejectsTemperature},
		"one that was left out":      {Chat, 400, "temperature", rejectsTemperature, false, 0},
		"moderation sends none":      {Moderation, 400, "temperature", 0, false, 0},
		"an error without any cause": {Chat, 400, "bad request", 0, false, 0},
	} {
		c := Config{Type: tc.kind}
		tooLong, parameter := c.diagnoseRefusal(tc.status, []byte(tc.answer), tc.without)
		if tooLong != tc.tooLong || parameter != tc.parameter {
			t.Errorf("%s: got %t and %b", name, tooLong, parameter)
		}
	}
}

// fakeTransport answers requests without a connection.
type fakeTransport func() (status int, body string, err error)

func (f fakeTransport) RoundTrip(*http.Request) (*http.Response, error) {
	status, body, err := f()
	if err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func scoreWith(ctx context.Context, text string, transport fakeTransport) (float64, *ScoreError) {
	c := &Classifier{config: Config{Type: Moderation, Timeout: MaxTimeout}, url: "http://127.0.0.1", client: &http.Client{Transport: transport}}
	score, err := c.Score(ctx, text)
	failure, _ := errors.AsType[*ScoreError](err)
	return score, failure
}

const flagged = `{"results":[{"category_scores":{"hate":1}}]}`

func TestScore_ExplainsAFailedConnection(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		cause   error
		failure Failure
		detail  string
	}{
		{os.ErrDeadlineExceeded, Timeout, "in time"},
		{&tls.CertificateVerificationError{}, Unreachable, "certificate"},
		{io.ErrUnexpectedEOF, Unreachable, "interrupted"},
	} {
		_, err := scoreWith(t.Context(), "text", func() (int, string, error) { return 0, "", tc.cause })
		if err == nil || err.Failure != tc.failure || !strings.Contains(err.Detail, tc.detail) {
			t.Errorf("%T: got %v", tc.cause, err)
		}
	}
}

func TestScore_LimitsTheResponse(t *testing.T) {
	t.Parallel()
	for size, accepted := range map[int]bool{maxAnswer: true, maxAnswer + 1: false} {
		body := flagged + strings.Repeat(" ", size-len(flagged))
		_, err := scoreWith(t.Context(), "text", func() (int, string, error) { return 200, body, nil })
		if (err == nil) != accepted {
			t.Errorf("%d bytes: got %v", size, err)
		}
	}
}

func TestScore_SendsNoMoreRequestsThanNeeded(t *testing.T) {
	t.Parallel()
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for name, tc := range map[string]struct {
		ctx      context.Context
		size     int
		statuses []int // of all requests, in order
		failure  Failure
	}{
		"an empty text":              {t.Context(), 0, nil, ""},
		"the caller has given up":    {ended, 1, nil, Cancelled},
		"a full window":              {t.Context(), window, []int{200}, ""},
		"one byte more":              {t.Context(), window + 1, []int{200, 200}, ""},
		"too long, so it is divided": {t.Context(), minWindow + 1, []int{413, 200, 200}, ""},
		"too short to divide":        {t.Context(), minWindow, []int{413}, Refused},
		"its first half fails":       {t.Context(), minWindow + 1, []int{413, 500}, Refused},
		"its second half fails":      {t.Context(), minWindow + 1, []int{413, 200, 500}, Refused},
		"refused for another reason": {t.Context(), minWindow + 1, []int{500}, Refused},
	} {
		var requests atomic.Int64
		_, err := scoreWith(tc.ctx, strings.Repeat("x", tc.size), func() (int, string, error) {
			if n := int(requests.Add(1)); n <= len(tc.statuses) {
				return tc.statuses[n-1], flagged, nil
			}
			return 200, flagged, nil
		})
		var failure Failure
		if err != nil {
			failure = err.Failure
		}
		if failure != tc.failure || int(requests.Load()) != len(tc.statuses) {
			t.Errorf("%s: got %v after %d requests", name, err, requests.Load())
		}
	}
}

func TestBoundary(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]int{"abc": 2, "a𝄞": 1, "\x80\x80": 0, "\x80\x80\x80\x80\x80\x80": 2} {
		if got := boundary(text, len(text)-1); got != want {
			t.Errorf("%+q: got %d, want %d", text, got, want)
		}
	}
}

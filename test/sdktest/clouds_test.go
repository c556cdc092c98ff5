//go:build gosdk || slow

package sdktest

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/gateway"
	"andon/internal/gateway/cloudauth"
	"andon/internal/gateway/settings"
	"andon/internal/sim"
)

// The clouds' IDs of the models claude-NAME and gemini-NAME.
const (
	claudeAtAWS    = "eu.anthropic.claude-%s-20260101-v1:0"
	claudeAtGoogle = "claude-%s@20260101"
	geminiAtGoogle = "gemini-%s"
)

// cloudClient is a client that each language has.
type cloudClient struct{ name, model string }

var cloudClients = []cloudClient{
	{"aws converse", claudeAtAWS},
	{"aws invoke", claudeAtAWS},
	{"anthropic bedrock", claudeAtAWS},
	{"anthropic vertex", claudeAtGoogle},
	{"genai vertex", geminiAtGoogle},
}

// cloudCall is one way to call a model: with one client, plain or streamed.
type cloudCall struct {
	cloudClient
	stream bool
}

func listCloudCalls() (all []cloudCall) {
	for _, c := range cloudClients {
		all = append(all, cloudCall{c, false}, cloudCall{c, true})
	}
	return all
}

func (c cloudCall) String() string { return fmt.Sprintf("%s (stream: %t)", c.name, c.stream) }

func (c cloudCall) request(model, prompt string) cloudRequest {
	return cloudRequest{Client: c.name, Model: fmt.Sprintf(c.model, model), Prompt: prompt, Stream: c.stream}
}

// wantFailure checks a client's error. Only AWS's SDKs know the name of the exception, and an error
// inside a stream has no status of its own.
func (c cloudCall) wantFailure(t *testing.T, s Seen, status int, exception, message string) {
	t.Helper()
	switch f := s.Failed; {
	case f == nil:
		t.Errorf("%s: no error, and the text %q", c, s.Text)
	case status != 0 && f.Status != status, !strings.Contains(f.Message, message),
		strings.HasPrefix(c.name, "aws") && !strings.EqualFold(f.Code, exception),
		!strings.HasPrefix(c.name, "aws") && !strings.Contains(strings.ToLower(strings.Join(f.Classes, " ")), "apierror"):
		t.Errorf("%s: got %+v, want the SDK's own error with status %d, exception %s and %q", c, *f, status, exception, message)
	}
}

// checkCloudResponses checks complete responses, and the provider's errors before and inside a stream.
func checkCloudResponses(t *testing.T, send cloudSender) {
	const text = "Quietly, the tide comes in."
	for _, c := range listCloudCalls() {
		s := send(c.request("x", `sim: text="`+text+`"`), func() {})
		if s.Failed != nil || s.Text != text || c.stream && s.Events < 5 {
			t.Errorf("%s: got %q in %d events, and the error %+v", c, s.Text, s.Events, s.Failed)
		}
		c.wantFailure(t, send(c.request("x", "sim: error=400"), func() {}), 400, "ValidationException", "Simulated error")
		if c.stream && c.model == claudeAtAWS {
			c.wantFailure(t, send(c.request("x", "sim: error=424 after=2"), func() {}), 0, "ModelStreamErrorException", "Simulated error")
		}
	}
}

// checkCloudSimulator shows that the clients accept the simulator as their cloud, and that it accepts
// their signatures.
func checkCloudSimulator(t *testing.T, language cloudLanguage) {
	s, err := sim.New(sim.Config{TLS: isolateFromClouds(t)})
	ok(t, err)
	ok(t, s.Start(t.Context()))
	t.Cleanup(func() { ok(t, s.Stop(context.Background())) })
	pointClientsAt(t, s.URL())
	checkCloudResponses(t, language(t))
	wantSignatures(t, s)
}

// wantSignatures checks that every request to Bedrock was signed, so that the simulator verified it.
func wantSignatures(t *testing.T, s *sim.Sim) {
	t.Helper()
	for _, r := range s.Requests() {
		if header := r.Header.Get("Authorization"); strings.HasPrefix(r.Path, "/model/") && !strings.HasPrefix(header, "AWS4-HMAC-SHA256 ") {
			t.Errorf("%s arrived with the authorization %q", r.Path, header)
		}
	}
}

// cloudRefusals has a model for each way to be refused. Its correction has the ID c-1 in the first row.
var cloudRefusals = []struct {
	model, correction string
	status            int // at Vertex AI
	bedrockStatus     int
	exception         string
	attempts          int // at Bedrock; 0 means 1
}{
	{"blocked", `"kind":"access","params":{"mode":"block"}`, 403, 403, "AccessDeniedException", 0},
	{"banned", `"kind":"access","params":{"mode":"block"},"legal_order":"Example Court, 1 X 23/26"`, 451, 403, "AccessDeniedException", 0},
	{"clamped", `"kind":"capability","params":{"clamp":{"context_tokens":1}}`, 422, 400, "ValidationException", 0},
	{"stopped", `"kind":"stop","params":{"level":"L4"},"fallback":"none"`, 503, 424, "ModelErrorException", 0},
	{"retired", `"kind":"stop","params":{"level":"L6"},"fallback":"none"`, 410, 424, "ModelErrorException", 0},
	{"spent", `"kind":"rate","params":{"metric":"requests","limit":1,"window":"24h","per":"key"}`, 429, 400, "ServiceQuotaExceededException", 0},
	{"busy", `"kind":"rate","params":{"metric":"concurrent","limit":1,"per":"key"}`, 429, 429, "ThrottlingException", 3},
}

// newCloudFront starts a gateway before both clouds, and points new clients at it. Corrections name the
// models as their vendors do, so they reach the clouds' entries only through same_as.
func newCloudFront(t *testing.T) *front {
	tlsConfig := isolateFromClouds(t)
	names, corrections := []string{"x", "filtered"}, []string(nil)
	for _, r := range cloudRefusals {
		names = append(names, r.model)
		corrections = append(corrections, fmt.Sprintf(`{%s,"scope":{"models":["claude-%s","gemini-%[2]s"]},"reason":"drill"}`, r.correction, r.model))
	}
	corrections = append(corrections, `{"kind":"capability","scope":{"models":["claude-filtered","gemini-filtered"]},"reason":"drill",
		"params":{"filter":{"direction":"output","action":"redact","detector":"patterns","patterns":["rose quartz"]}}}`)
	f := newFrontWith(t, func(cfg *gateway.Config) {
		simulator := cfg.Upstreams[0].BaseURL
		cfg.TLS, cfg.Models = tlsConfig, nil
		cfg.Upstreams = []settings.Upstream{
			{Name: "aws", Wire: "bedrock", BaseURL: simulator, Auth: settings.Auth{Type: "aws", Region: awsRegion}},
			{Name: "google", Wire: "vertex", BaseURL: simulator, Project: googleProject, Location: googleLocation, Key: "token", KeyHeader: "authorization"},
		}
		credentials := cloudauth.Open(cfg.Upstreams, nil, slog.New(slog.DiscardHandler))
		t.Cleanup(func() { credentials.Close(nil) })
		cfg.Credentials = credentials
		for _, name := range names {
			cfg.Models = append(cfg.Models,
				settings.Model{Name: "claude-" + name + "-aws", Upstream: "aws", UpstreamModel: fmt.Sprintf(claudeAtAWS, name)},
				settings.Model{Name: "claude-" + name + "-vertex", Upstream: "google", UpstreamModel: fmt.Sprintf(claudeAtGoogle, name)},
				settings.Model{Name: "gemini-" + name, Upstream: "google"})
		}
	}, corrections...)
	pointClientsAt(t, f.URL)
	return f
}

// checkCloudGateway checks what a language's clients see through a gateway.
func checkCloudGateway(t *testing.T, language cloudLanguage) {
	f := newCloudFront(t)
	useBedrockKey(t)
	send := language(t)
	checkCloudResponses(t, send)
	checkCloudNames(t, f, send)
	checkCloudRedaction(t, send)
	checkCloudRefusals(t, f, send)
	checkCloudStop(t, f, send)
	wantSignatures(t, f.provider)
	for _, r := range f.provider.Requests() {
		if strings.Contains(fmt.Sprint(r.Header, r.Query), callerKey) {
			t.Errorf("the caller's API key reached the provider at %s", r.Path)
		}
	}
}

// checkCloudNames checks the other ways to name a model at Bedrock. Clients differ in how they escape an ARN, and
// the gateway has to sign the path that it sends.
func checkCloudNames(t *testing.T, f *front, send cloudSender) {
	const arn = "arn:aws:bedrock:" + awsRegion + ":123456789012:inference-profile/" + claudeAtAWS
	for asked, sent := range map[string]string{"claude-%s-aws": claudeAtAWS, arn: arn} {
		for _, client := range cloudClients[:3] {
			c := cloudCall{cloudClient{client.name, asked}, true}
			if s := send(c.request("x", "sim: text=Hello."), func() {}); s.Failed != nil || s.Text != "Hello." {
				t.Errorf("%s for %s: got %q, and the error %+v", c, asked, s.Text, s.Failed)
			}
			requests := f.provider.Requests()
			if path, _ := url.PathUnescape(requests[len(requests)-1].Path); !strings.HasPrefix(path, "/model/"+fmt.Sprintf(sent, "x")+"/") {
				t.Errorf("%s for %s: the provider got %s", c, asked, path)
			}
		}
	}
}

// checkCloudRedaction checks that the clients accept the events and frames that a filter has rewritten.
func checkCloudRedaction(t *testing.T, send cloudSender) {
	for _, c := range listCloudCalls() {
		s := send(c.request("filtered", `sim: text="I found rose quartz there."`), func() {})
		if s.Failed != nil || !strings.HasPrefix(s.Text, "I found ") || !strings.HasSuffix(s.Text, " there.") || strings.Contains(s.Text, "rose") || strings.Contains(s.Text, "quartz") {
			t.Errorf("%s: got %q, and the error %+v", c, s.Text, s.Failed)
		}
	}
}

// checkCloudRefusals checks each refusal, and how often the clients try with their default settings.
func checkCloudRefusals(t *testing.T, f *front, send cloudSender) {
	// Use up the two rate limits.
	f.wantRequests(t, "responses", len(f.provider.Requests()))
	want := f.requests(t) + 1
	converse := cloudCall{cloudClients[0], true}
	if s := send(converse.request("spent", "Hello."), func() {}); s.Failed != nil {
		t.Fatalf("the first request within the limit failed: %+v", s.Failed)
	}
	var busy sync.WaitGroup
	busy.Go(func() { send(converse.request("busy", "sim: stall=1"), func() {}) })
	f.await(t, 1, 0)

	served := len(f.provider.Requests())
	for i, r := range cloudRefusals {
		for _, c := range listCloudCalls() {
			status, attempts := r.status, 1
			if c.model == claudeAtAWS {
				status, attempts = r.bedrockStatus, cmp.Or(r.attempts, 1)
			}
			if r.attempts > 0 && (c.name != "aws converse" || c.stream) {
				continue // retries take seconds, and all operations of an SDK share their rules
			}
			c.wantFailure(t, send(c.request(r.model, "Hello, how are you?"), func() {}), status, r.exception, fmt.Sprintf("c-%d", i+1))
			want = f.wantRequests(t, fmt.Sprintf("%s model, %s", r.model, c), want+attempts)
		}
	}
	equal(t, "the number of refused requests that reached the provider", len(f.provider.Requests())-served, 0)
	f.stopModels(t, `["claude-busy"]`, 1, 0)
	busy.Wait()
	f.await(t, 0, 0)
}

// wantRequests checks how many requests the gateway has finished, and returns that number. The gateway
// may count a request just after its client has seen the response.
func (f *front) wantRequests(t *testing.T, after string, want int) int {
	t.Helper()
	got := f.requests(t)
	for deadline := time.Now().Add(10 * time.Second); got < want && time.Now().Before(deadline); got = f.requests(t) {
		time.Sleep(5 * time.Millisecond)
	}
	equal(t, after+": the number of requests", got, want)
	return got
}

// checkCloudStop stops the models while every client has a stream and a plain request running.
func checkCloudStop(t *testing.T, f *front, send cloudSender) {
	calls, before := listCloudCalls(), len(f.provider.Requests())
	seen := make([]Seen, len(calls))
	var running, streaming sync.WaitGroup
	for i, c := range calls {
		began := func() {}
		if c.stream {
			streaming.Add(1)
			began = sync.OnceFunc(streaming.Done)
		}
		running.Go(func() {
			defer began()
			seen[i] = send(c.request("x", "sim: tokens=3000 interval=100ms"), began)
		})
	}
	streaming.Wait()
	stop := f.stopModels(t, `["claude-x","gemini-x"]`, len(cloudClients), len(cloudClients))
	running.Wait()
	for i, c := range calls {
		switch {
		case c.stream:
			c.wantFailure(t, seen[i], 0, "ModelStreamErrorException", stop.Correction)
			equal(t, c.String()+": text before the stop", seen[i].Text != "", true)
		case c.model == claudeAtAWS:
			c.wantFailure(t, seen[i], http.StatusFailedDependency, "ModelErrorException", stop.Correction)
		default:
			c.wantFailure(t, seen[i], stop.Status, "", stop.Correction)
		}
	}
	f.await(t, 0, 0)
	equal(t, "the number of requests at the provider", len(f.provider.Requests())-before, len(calls))
}

//go:build gosdk

package sdktest

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/anthropics/anthropic-sdk-go/v2"
	"github.com/anthropics/anthropic-sdk-go/v2/bedrock"
	"github.com/anthropics/anthropic-sdk-go/v2/option"
	"github.com/anthropics/anthropic-sdk-go/v2/vertex"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/bedrockruntime"
	"github.com/aws/aws-sdk-go-v2/service/bedrockruntime/types"
	"github.com/aws/smithy-go"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/google"
	"google.golang.org/genai"
)

func TestCloudsProviderGo(t *testing.T) { checkCloudSimulator(t, newGoClouds) }

func TestCloudsGatewayGo(t *testing.T) { checkCloudGateway(t, newGoClouds) }

// A caller who still has AWS credentials learns where the API key goes.
func TestCloudsGatewayRefusesSignatures(t *testing.T) {
	f := newCloudFront(t)
	c := cloudCall{cloudClients[0], false}
	s := newGoClouds(t)(c.request("x", "Hello."), func() {})
	if s.Failed == nil || s.Failed.Status != http.StatusUnauthorized || !strings.Contains(s.Failed.Message, "AWS_BEARER_TOKEN_BEDROCK") {
		t.Errorf("got the error %+v, want a 401 that names the variable", s.Failed)
	}
	equal(t, "the number of requests at the provider", len(f.provider.Requests()), 0)
}

// Anthropic's Go client adds a query to the requests of its beta API, and keeps it for the clouds.
func TestCloudsGatewayServesAnthropicsBetaAPI(t *testing.T) {
	newCloudFront(t)
	useBedrockKey(t)
	clients := newCloudSDKs(t)
	for model, client := range map[string]anthropic.Client{claudeAtAWS: clients.claudeAtAWS, claudeAtGoogle: clients.claudeAtGoogle} {
		message, err := client.Beta.Messages.New(within(t), anthropic.BetaMessageNewParams{Model: fmt.Sprintf(model, "x"), MaxTokens: 100,
			Messages: []anthropic.BetaMessageParam{anthropic.NewBetaUserMessage(anthropic.NewBetaTextBlock(`sim: text="Hello."`))}})
		ok(t, err)
		equal(t, model, message.Content[0].Text, "Hello.")
	}
}

// goClient makes a call, and passes the text of each event to emit.
type goClient func(ctx context.Context, r cloudRequest, emit func(text string)) error

// cloudSDKs has the Go clients of both clouds.
type cloudSDKs struct {
	aws                         *bedrockruntime.Client
	gemini                      *genai.Client
	claudeAtAWS, claudeAtGoogle anthropic.Client
}

func newCloudSDKs(t *testing.T) cloudSDKs {
	ctx, url, key := within(t), os.Getenv("BASE_URL"), os.Getenv("KEY")
	httpClient := newGuardedClient(t, url)
	t.Setenv("AWS_CA_BUNDLE", "") // httpClient has the authority
	cfg, err := config.LoadDefaultConfig(ctx, config.WithHTTPClient(httpClient))
	ok(t, err)
	aws := bedrockruntime.NewFromConfig(cfg)
	gemini, err := genai.NewClient(ctx, &genai.ClientConfig{Backend: genai.BackendVertexAI, APIKey: key, HTTPClient: httpClient, HTTPOptions: genai.HTTPOptions{BaseURL: url}})
	ok(t, err)
	token := &google.Credentials{TokenSource: oauth2.StaticTokenSource(&oauth2.Token{AccessToken: key})}
	newClaude := func(cloud option.RequestOption) anthropic.Client {
		return anthropic.NewClient(option.WithHTTPClient(httpClient), cloud, option.WithBaseURL(url))
	}
	return cloudSDKs{aws, gemini, newClaude(bedrock.WithConfig(cfg)), newClaude(vertex.WithCredentials(ctx, googleLocation, googleProject, token))}
}

func newGoClouds(t *testing.T) cloudSender {
	ctx, sdks := within(t), newCloudSDKs(t)
	clients := map[string]goClient{
		"aws converse":      sendConverse(sdks.aws),
		"aws invoke":        sendInvoke(sdks.aws),
		"anthropic bedrock": sendMessages(sdks.claudeAtAWS),
		"anthropic vertex":  sendMessages(sdks.claudeAtGoogle),
		"genai vertex":      sendGenerate(sdks.gemini),
	}
	return func(r cloudRequest, began func()) (s Seen) {
		s.Failed = describeGoError(clients[r.Client](ctx, r, func(text string) {
			if text != "" && s.Text == "" {
				began()
			}
			s.Events++
			s.Text += text
		}))
		return s
	}
}

// newGuardedClient returns a client that fails the test instead of contacting anything but url, such as
// a metadata service.
func newGuardedClient(t *testing.T, url string) *http.Client {
	authority, err := os.ReadFile(os.Getenv("SSL_CERT_FILE"))
	ok(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}
	transport.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if "https://"+address != url {
			t.Errorf("a client tried to contact %s", address)
			return nil, net.ErrClosed
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

func describeGoError(err error) *Failure {
	if err == nil {
		return nil
	}
	f := &Failure{Classes: []string{fmt.Sprintf("%T", err)}, Message: err.Error()}
	if e, is := errors.AsType[*smithyhttp.ResponseError](err); is {
		f.Status = e.HTTPStatusCode()
	}
	if e, is := errors.AsType[smithy.APIError](err); is {
		f.Code = e.ErrorCode()
	}
	if e, is := errors.AsType[*anthropic.Error](err); is {
		f.Status = e.StatusCode
		f.Type = string(e.Type())
	}
	if e, is := errors.AsType[genai.APIError](err); is {
		f.Status = e.Code
	}
	return f
}

func sendConverse(c *bedrockruntime.Client) goClient {
	return func(ctx context.Context, r cloudRequest, emit func(string)) error {
		messages := []types.Message{{Role: types.ConversationRoleUser, Content: []types.ContentBlock{&types.ContentBlockMemberText{Value: r.Prompt}}}}
		if !r.Stream {
			out, err := c.Converse(ctx, &bedrockruntime.ConverseInput{ModelId: &r.Model, Messages: messages})
			if err == nil {
				emit(out.Output.(*types.ConverseOutputMemberMessage).Value.Content[0].(*types.ContentBlockMemberText).Value)
			}
			return err
		}
		out, err := c.ConverseStream(ctx, &bedrockruntime.ConverseStreamInput{ModelId: &r.Model, Messages: messages})
		if err != nil {
			return err
		}
		stream := out.GetStream()
		defer stream.Close()
		for event := range stream.Events() {
			if delta, is := event.(*types.ConverseStreamOutputMemberContentBlockDelta); is {
				emit(delta.Value.Delta.(*types.ContentBlockDeltaMemberText).Value)
			}
		}
		return stream.Err()
	}
}

func sendInvoke(c *bedrockruntime.Client) goClient {
	return func(ctx context.Context, r cloudRequest, emit func(string)) error {
		body := fmt.Appendf(nil, `{"anthropic_version":"bedrock-2023-05-31","max_tokens":4000,"messages":[{"role":"user","content":%q}]}`, r.Prompt)
		emitText := func(data []byte) error {
			var v struct {
				Content [1]struct{ Text string }
				Delta   struct{ Text string }
			}
			err := json.Unmarshal(data, &v, json.MatchCaseInsensitiveNames(true))
			emit(cmp.Or(v.Content[0].Text, v.Delta.Text))
			return err
		}
		if !r.Stream {
			out, err := c.InvokeModel(ctx, &bedrockruntime.InvokeModelInput{ModelId: &r.Model, ContentType: new("application/json"), Body: body})
			if err != nil {
				return err
			}
			return emitText(out.Body)
		}
		out, err := c.InvokeModelWithResponseStream(ctx, &bedrockruntime.InvokeModelWithResponseStreamInput{ModelId: &r.Model, ContentType: new("application/json"), Body: body})
		if err != nil {
			return err
		}
		stream := out.GetStream()
		defer stream.Close()
		for event := range stream.Events() {
			if err := emitText(event.(*types.ResponseStreamMemberChunk).Value.Bytes); err != nil {
				return err
			}
		}
		return stream.Err()
	}
}

func sendMessages(c anthropic.Client) goClient {
	return func(ctx context.Context, r cloudRequest, emit func(string)) error {
		params := messageParams(Target{Model: r.Model}, r.Prompt)
		params.MaxTokens = 4000
		if !r.Stream {
			message, err := c.Messages.New(ctx, params)
			if err == nil {
				emit(message.Content[0].Text)
			}
			return err
		}
		stream := c.Messages.NewStreaming(ctx, params)
		defer stream.Close()
		for stream.Next() {
			emit(stream.Current().Delta.Text)
		}
		return stream.Err()
	}
}

func sendGenerate(c *genai.Client) goClient {
	return func(ctx context.Context, r cloudRequest, emit func(string)) error {
		if !r.Stream {
			response, err := c.Models.GenerateContent(ctx, r.Model, genai.Text(r.Prompt), nil)
			if err == nil {
				emit(response.Text())
			}
			return err
		}
		for response, err := range c.Models.GenerateContentStream(ctx, r.Model, genai.Text(r.Prompt), nil) {
			if err != nil {
				return err
			}
			emit(response.Text())
		}
		return nil
	}
}

//go:build gosdk

package sdktest

import (
	"context"
	"encoding/json/jsontext"
	"errors"
	"net/http"
	"os"
	"sync"
	"testing"

	"github.com/anthropics/anthropic-sdk-go/v2"
	"github.com/anthropics/anthropic-sdk-go/v2/option"

	"andon/internal/sim"
)

func TestSellersGo(t *testing.T) { checkSellers(t, newGoSellers, false) }

func TestSellersPython(t *testing.T) {
	interpreter := python(t)
	checkSellers(t, func(t *testing.T) cloudSender {
		return startCloudScript(t, folder(t, "python"), interpreter, "sellers.py")
	}, true)
}

// newGoSellers returns Anthropic's Go clients. They use the beta API, because it adds a query that the clouds do not
// expect.
func newGoSellers(t *testing.T) cloudSender {
	ctx := within(t)
	sdks := newCloudSDKs(t)
	url := os.Getenv("BASE_URL")
	clients := map[sim.SellerName]anthropic.Client{
		sim.SellerAnthropic: anthropic.NewClient(option.WithHTTPClient(newGuardedClient(t, url)), option.WithBaseURL(url), option.WithAPIKey(callerKey)),
		sim.SellerBedrock:   sdks.claudeAtAWS,
		sim.SellerVertex:    sdks.claudeAtGoogle,
	}
	return func(r cloudRequest, began func()) Seen {
		var response *http.Response
		options := append(listGoOptions(r), option.WithResponseInto(&response))
		client := clients[sim.SellerName(r.Client)]
		output, err := callGoMessages(ctx, &client.Beta.Messages, r, options, sync.OnceFunc(began))
		seen := Seen{Output: output, Failed: describeGoError(err)}
		if failure, isAPIError := errors.AsType[*anthropic.Error](err); isAPIError {
			seen.RequestID = failure.RequestID
		} else if response != nil {
			seen.RequestID = response.Header.Get("Request-Id")
		}
		return seen
	}
}

func listGoOptions(r cloudRequest) []option.RequestOption {
	options := []option.RequestOption{option.WithMaxRetries(0)}
	for name, value := range r.Params {
		options = append(options, option.WithJSONSet(name, value))
	}
	for name, value := range r.Headers {
		options = append(options, option.WithHeader(name, value))
	}
	return options
}

// callGoMessages returns the response, or the events of a stream up to its end or its error.
func callGoMessages(ctx context.Context, messages *anthropic.BetaMessageService, r cloudRequest, options []option.RequestOption, began func()) ([]jsontext.Value, error) {
	if r.IsCount {
		count, err := messages.CountTokens(ctx, anthropic.BetaMessageCountTokensParams{Model: r.Model, Betas: r.Betas}, options...)
		if err != nil {
			return nil, err
		}
		return []jsontext.Value{jsontext.Value(count.RawJSON())}, nil
	}
	params := anthropic.BetaMessageNewParams{Model: r.Model, Betas: r.Betas}
	if !r.Stream {
		message, err := messages.New(ctx, params, options...)
		if err != nil {
			return nil, err
		}
		return []jsontext.Value{jsontext.Value(message.RawJSON())}, nil
	}
	stream := messages.NewStreaming(ctx, params, options...)
	defer stream.Close()
	var events []jsontext.Value
	for stream.Next() {
		event := stream.Current()
		events = append(events, jsontext.Value(event.RawJSON()))
		if event.Type == "content_block_delta" {
			began()
		}
	}
	return events, stream.Err()
}

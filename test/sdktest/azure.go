//go:build gosdk

package sdktest

import (
	"testing"

	"github.com/openai/openai-go/v4"
	"github.com/openai/openai-go/v4/azure"
	"github.com/openai/openai-go/v4/option"
)

const azureVersion = "2024-10-21"

// newAzure is the SDK as it is set up for Azure: the deployment stands in the
// path, the key in the header api-key.
func newAzure(t *testing.T, target Target) openai.Client {
	return openai.NewClient(azure.WithEndpoint(target.URL, azureVersion), azure.WithUnsafeAllowHTTP(), azure.WithAPIKey(target.Key),
		option.WithHTTPClient(client(t)), option.WithMaxRetries(0))
}

func azureSuite(t *testing.T, target Target) {
	t.Run("chat", func(t *testing.T) {
		c := newAzure(t, target)
		res, err := c.Chat.Completions.New(within(t), chatParams(target, sayIt))
		ok(t, err)
		equal(t, "text", res.Choices[0].Message.Content, said)
		equal(t, "output tokens", res.Usage.CompletionTokens, saidTokens)
		equal(t, "model", res.Model, target.Model)
	})
	t.Run("chat stream", func(t *testing.T) {
		c := newAzure(t, target)
		stream := c.Chat.Completions.NewStreaming(within(t), chatParams(target, sayIt))
		var acc openai.ChatCompletionAccumulator
		for stream.Next() {
			acc.AddChunk(stream.Current())
		}
		ok(t, stream.Err())
		equal(t, "text", acc.Choices[0].Message.Content, said)
	})
	t.Run("embeddings", func(t *testing.T) {
		c := newAzure(t, target)
		res, err := c.Embeddings.New(within(t), openai.EmbeddingNewParams{Model: target.Model, Input: openai.EmbeddingNewParamsInputUnion{OfString: openai.String("one")}})
		ok(t, err)
		equal(t, "embeddings", len(res.Data), 1)
	})
	t.Run("errors", func(t *testing.T) {
		c := newAzure(t, target)
		_, err := c.Chat.Completions.New(within(t), chatParams(target, "sim: error=429"))
		equal(t, "code", openaiFailed(t, err, 429).Code, "rate_limit_exceeded")
	})
}

//go:build gosdk

package sdktest

import (
	"testing"
	"time"

	"google.golang.org/genai"

	"andon/internal/gateway"
)

func TestKeepAlive_SDKsIgnoreIt(t *testing.T) {
	t.Parallel()
	const slow = "sim: tokens=2 first=200ms interval=200ms"
	target := newFrontWith(t, func(c *gateway.Config) { c.KeepAlive = 100 * time.Millisecond }).Target

	openAI := newOpenAI(t, target)
	chat := openAI.Chat.Completions.NewStreaming(within(t), chatParams(target, slow))
	defer chat.Close()
	for chat.Next() {
	}
	ok(t, chat.Err())

	anthropic := newAnthropic(t, target)
	message := anthropic.Messages.NewStreaming(within(t), messageParams(target, slow))
	defer message.Close()
	for message.Next() {
	}
	ok(t, message.Err())

	for _, err := range newGemini(t, target).Models.GenerateContentStream(within(t), target.Model, genai.Text(slow), nil) {
		ok(t, err)
	}
}

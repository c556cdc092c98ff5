//go:build gosdk

package sdktest

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/openai/openai-go/v4"
	"google.golang.org/genai"

	"andon/api"
)

// All SDKs wait at once. After 70 seconds a third of their tool calls is allowed and a third rejected. The rest times out.
func TestHeldToolCalls(t *testing.T) {
	t.Parallel()
	needNode(t)
	interpreter, d := python(t), develop(t)
	target, control := Target{URL: d.Gateway, Key: d.CallerKey, Model: "sim-large"}, d.Control+"/api/v1"
	served(t, target)
	ask(t, "POST", control+"/corrections?wait=30s", d.OperatorToken, `{"kind":"capability","scope":{"all":true},"reason":"test","params":{"filter":
		{"direction":"output","detector":"patterns","patterns":["drop table"],"in":["tool-calls"],"action":"hold","hold_for":"85s"}}}`, new(any))
	var prompts []string
	for _, outcome := range []string{"release", "reject", "timeout"} {
		prompts = append(prompts, `sim: tool=run args="{\"sql\":\"DROP TABLE `+outcome+`\"}"`)
	}
	// Each language has its own key, so that a slow start cannot meet the lock that the others' refusals cause.
	withNewKey := func() Target {
		var key api.Key
		ask(t, "POST", control+"/keys", d.OperatorToken, `{"org":"acme"}`, &key)
		own := Target{URL: target.URL, Key: key.Secret, Model: target.Model}
		served(t, own)
		return own
	}
	scripts := map[string]*script{
		"Python":     startScript(t, withNewKey(), folder(t, "python"), interpreter, append([]string{"held.py"}, prompts...)...),
		"JavaScript": startScript(t, withNewKey(), folder(t, "node"), "node", append([]string{"held.mjs"}, prompts...)...),
	}
	var running sync.WaitGroup
	defer running.Wait()
	clients := listHeldClients(t, target)
	for name, call := range clients {
		for _, prompt := range prompts {
			running.Go(func() {
				arguments, err := call(prompt)
				seen := Seen{Arguments: arguments}
				if err != nil {
					seen.Failed = &Failure{Classes: []string{fmt.Sprintf("%T", err)}, Message: err.Error()}
				}
				if e, is := errors.AsType[*openai.Error](err); is { // Its Error method omits the message.
					seen.Failed.Message = e.Message
				}
				checkHeld(t, "Go", name, prompt, seen)
			})
		}
	}
	for ctx, left := within(t), 2*len(clients)*(len(scripts)+1); left > 0; time.Sleep(200 * time.Millisecond) {
		ok(t, ctx.Err())
		var held api.HoldList
		ask(t, "GET", control+"/holds", d.OperatorToken, "", &held)
		for _, h := range held.Holds {
			if action := strings.Trim(h.Marked().After, ` "}`); action != "timeout" && time.Since(h.Since) >= 70*time.Second {
				ask(t, http.MethodPost, control+"/holds/"+h.ID+"/"+action, d.OperatorToken, `{"reason":"test"}`, nil)
				left--
			}
		}
	}
	for language, s := range scripts {
		seen := s.part("held")
		for name := range clients {
			for _, prompt := range prompts {
				checkHeld(t, language, name, prompt, seen[name+" "+prompt])
			}
		}
	}
	arguments, err := clients["gemini"](prompts[0]) // It was allowed after its request had been refused.
	ok(t, err)
	contains(t, "the repeated call", arguments, "DROP TABLE release")
}

var typedError = regexp.MustCompile(`(?i)APIError|StreamError`)

func checkHeld(t *testing.T, language, name, prompt string, seen Seen) {
	want, failed := "no operator allowed it", cmp.Or(seen.Failed, &Failure{})
	if name == "gemini" || name == "plain" {
		want = "is waiting for an operator"
	} else if strings.Contains(prompt, "release") {
		if seen.Failed != nil || !strings.Contains(seen.Arguments, "DROP TABLE release") {
			t.Errorf("%s %s did not continue: %q, %+v", language, name, seen.Arguments, failed)
		}
		return
	}
	if seen.Arguments != "" || !strings.Contains(failed.Message, want) || !typedError.MatchString(fmt.Sprint(failed.Classes)) {
		t.Errorf("%s %s, %s: got %q and %+v, want a typed error", language, name, prompt, seen.Arguments, failed)
	}
}

// listHeldClients returns the Go SDKs' counterparts of the clients in held.py. Each returns the tool arguments that it got.
func listHeldClients(t *testing.T, target Target) map[string]func(prompt string) (string, error) {
	ctx, openAI, anthropic, gemini := within(t), newOpenAI(t, target), newAnthropic(t, target), newGemini(t, target)
	return map[string]func(string) (string, error){
		"chat": func(prompt string) (got string, _ error) {
			s := openAI.Chat.Completions.NewStreaming(ctx, chatParams(target, prompt))
			defer s.Close()
			for s.Next() {
				for _, choice := range s.Current().Choices {
					for _, call := range choice.Delta.ToolCalls {
						got += call.Function.Arguments
					}
				}
			}
			return got, s.Err()
		},
		"responses": func(prompt string) (got string, _ error) {
			s := openAI.Responses.NewStreaming(ctx, responseParams(target, prompt))
			defer s.Close()
			for s.Next() {
				got += s.Current().Delta
			}
			return got, s.Err()
		},
		"messages": func(prompt string) (got string, _ error) {
			s := anthropic.Messages.NewStreaming(ctx, messageParams(target, prompt))
			defer s.Close()
			for s.Next() {
				got += s.Current().Delta.PartialJSON
			}
			return got, s.Err()
		},
		"gemini": func(prompt string) (got string, _ error) {
			for chunk, err := range gemini.Models.GenerateContentStream(ctx, target.Model, genai.Text(prompt), nil) {
				if err != nil {
					return got, err
				}
				for _, call := range chunk.FunctionCalls() {
					got += fmt.Sprint(call.Args)
				}
			}
			return got, nil
		},
		"plain": func(prompt string) (string, error) {
			_, err := openAI.Chat.Completions.New(ctx, chatParams(target, prompt))
			return "", err
		},
	}
}

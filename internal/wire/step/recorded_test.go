package step

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"andon/internal/lib/publicdata"
	"andon/internal/wire"
)

type cassette struct {
	Interactions []struct {
		Request  struct{ Body string }
		Response struct {
			Body string
			Code int
		}
	}
}

// readRecorded returns the content of the public data files that match the patterns, by file name.
func readRecorded(t *testing.T, patterns ...string) map[string][]byte {
	t.Helper()
	contents := map[string][]byte{}
	for _, pattern := range patterns {
		files, err := filepath.Glob(publicdata.Path(t, pattern))
		if err != nil || len(files) == 0 {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		for _, file := range files {
			contents[filepath.Base(file)], err = os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	return contents
}

func TestRecorded_NextRequestRepeatsTheSteps(t *testing.T) {
	resent := 0
	for name, data := range readRecorded(t, "anthropic-sdk-cassettes/*.yaml", "envoy-ai-gateway-cassettes/chat-*.yaml") {
		var recorded cassette
		if err := yaml.Unmarshal(data, &recorded); err != nil {
			t.Fatal(err)
		}
		var history []Step
		for _, exchange := range recorded.Interactions {
			if exchange.Response.Code != 200 {
				continue
			}
			checkParts(t, []byte(exchange.Request.Body))
			sent := mustRead(t, exchange.Request.Body).Steps
			if history != nil {
				resent++
				if len(sent) <= len(history) || !slices.Equal(sent[:len(history)], history) {
					t.Errorf("%s: the request has\n%s\nafter\n%s", name, describe(sent), describe(history))
				}
			}
			received := ReadResponse([]byte(exchange.Response.Body))
			if !strings.HasPrefix(exchange.Response.Body, "{") {
				received = readStream(wire.Route{SSE: true}, []byte(exchange.Response.Body))
			}
			ranOutOfTokens := strings.Contains(exchange.Response.Body, `"length"`) // while it was reasoning
			if len(sent) == 0 || len(received) == 0 && !ranOutOfTokens {
				t.Errorf("%s: %d steps were sent, and %d received", name, len(sent), len(received))
			}
			history = append(sent, received...)
		}
	}
	if resent < 5 {
		t.Errorf("only %d requests continued a conversation", resent)
	}
}

// The last event of the Responses API has the whole output, which a client sends back as its input.
func TestRecorded_StreamsEqualTheirLastEvent(t *testing.T) {
	compared := 0
	for name, data := range readRecorded(t, "vercel-ai-fixtures/azure/*.chunks.txt", "vercel-ai-fixtures/openai/responses/*.chunks.txt") {
		var r Response
		for line := range bytes.Lines(data) {
			r.Add(line)
			event, _ := parseJSON(line)
			if event.findText("type") != "response.completed" {
				continue
			}
			compared++
			got := describe(r.Steps())
			output := string(event.find("response").find("output").raw)
			if want := describe(mustRead(t, `{"input":`+output+`}`).Steps); got != want {
				t.Errorf("%s: the stream has\n%.1500s\nbut its output has\n%.1500s", name, got, want)
			}
			r = Response{}
		}
	}
	if compared < 20 {
		t.Errorf("only %d streams were compared", compared)
	}
}

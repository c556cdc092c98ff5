package gateway

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// wordyProvider answers with a number of words, or with as many as the request's maximum allows. It answers
// only after release is closed.
type wordyProvider struct {
	words     int
	release   chan struct{}
	arrived   atomic.Int64
	generated atomic.Int64
}

func (p *wordyProvider) serve(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Stream  bool `json:"stream"`
		Max     int  `json:"max_tokens"`
		Maximum int  `json:"max_completion_tokens"`
	}
	json.UnmarshalRead(r.Body, &request)
	words := p.words
	if most := max(request.Max, request.Maximum); most > 0 {
		words = min(words, most)
	}
	p.arrived.Add(1)
	<-p.release
	p.generated.Add(int64(words))
	usage := fmt.Sprintf(`"usage":{"prompt_tokens":1,"completion_tokens":%d}`, words)
	if !request.Stream {
		fmt.Fprintf(w, `{"choices":[{"index":0,"message":{"role":"assistant","content":%q}}],%s}`, strings.Repeat(" heron", words), usage)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	io.WriteString(w, strings.Repeat(`data: {"choices":[{"index":0,"delta":{"content":" heron"}}]}`+"\n\n", words))
	io.WriteString(w, `data: {"choices":[],`+usage+"}\n\ndata: [DONE]\n\n")
}

// sendAtOnce sends requests that all run at the same time, and returns the words that their callers have received.
func sendAtOnce(t *testing.T, words *wordyProvider, limit string, requests int, options string) int64 {
	t.Helper()
	words.release = make(chan struct{})
	server := bubble.NewServer(t, http.HandlerFunc(words.serve))
	defer server.Close()
	p := newPlane(t)
	g := p.start(startSim(t), func(c *Config) {
		toProvider(&provider{Server: server}, "")(c)
		c.Models[0].Price = settings.Price{InputPerM: "0", OutputPerM: "10000"}
	})
	p.apply(1, limit)
	var received, ended atomic.Int64
	var callers sync.WaitGroup
	for i := range int64(requests) {
		callers.Go(func() {
			a := send(t, g, "/v1/chat/completions", chat("sim-large", "hello", options))
			received.Add(int64(strings.Count(a.body, "heron")))
			ended.Add(1)
		})
		p.await("the request to be decided", func() bool { return words.arrived.Load()+ended.Load() > i })
	}
	close(words.release)
	callers.Wait()
	return received.Load()
}

func spendOf(dollars string) string {
	return `{"kind":"rate","params":{"metric":"spend","amount":"` + dollars + `","window":"1d"},"scope":{"all":true},"reason":"t"}`
}

func TestOutputBound_ConcurrentRequestsShareWhatIsLeft(t *testing.T) {
	t.Parallel()
	const tokens = 5000
	for name, tc := range map[string]struct{ limit, options string }{
		"no maximum":    {rateBy("output_tokens", tokens, "1h"), ""},
		"large maximum": {rateBy("output_tokens", tokens, "1h"), `,"max_tokens":4000`},
		"streams":       {rateBy("output_tokens", tokens, "1h"), `,"stream":true`},
		"total tokens":  {rateBy("total_tokens", tokens, "1h"), `,"stream":true`},
		"spend":         {spendOf("50"), ""},
		"spend, stream": {spendOf("50"), `,"stream":true`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				words := &wordyProvider{words: 3000}
				received := sendAtOnce(t, words, tc.limit, 6, tc.options)
				if received > tokens || received < 3000 {
					t.Errorf("callers received %d tokens under a limit of %d", received, tokens)
				}
				if generated := words.generated.Load(); generated > tokens && !strings.Contains(tc.options, "stream") {
					t.Errorf("the provider generated %d tokens under a limit of %d", generated, tokens)
				}
			})
		})
	}
}

func TestOutputBound_LongResponses(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		limit, options  string
		words, requests int
		want            int64
	}{
		"a lone response can outgrow its reservation": {rateBy("output_tokens", 9000, "1h"), "", 8000, 1, 8000},
		"and so can a lone stream":                    {rateBy("output_tokens", 5000, "1h"), `,"stream":true`, 4500, 1, 4500},
		"two of them do not fit":                      {rateBy("output_tokens", 12_000, "1h"), "", 7000, 2, 7000},
		"five dollars pay for 500 tokens":             {spendOf("5"), "", 2000, 1, 500},
		"also in a stream":                            {spendOf("5"), `,"stream":true`, 2000, 1, 500},
		"a large maximum is lowered":                  {spendOf("50"), `,"max_tokens":64000`, 8000, 1, 5000},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bubble.Run(t, func(t *testing.T) {
				if got := sendAtOnce(t, &wordyProvider{words: tc.words}, tc.limit, tc.requests, tc.options); got != tc.want {
					t.Errorf("callers received %d tokens, want %d", got, tc.want)
				}
			})
		})
	}
}

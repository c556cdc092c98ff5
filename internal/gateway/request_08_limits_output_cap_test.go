package gateway

import (
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

var sentMaximum = regexp.MustCompile(`"(?:max_tokens|max_completion_tokens|max_output_tokens|maxOutputTokens|maxTokens)":([0-9]+)`)

// listMaximums returns the maximum of output tokens in each request that a provider has received, or 0.
func listMaximums(pr *provider) (all []int) {
	pr.mu.Lock()
	defer pr.mu.Unlock()
	for _, body := range pr.body {
		n := 0
		if found := sentMaximum.FindStringSubmatch(body); found != nil {
			n = must(strconv.Atoi(found[1]))
		}
		all = append(all, n)
	}
	return all
}

func TestOutputCap_ARequestGetsWhatIsLeft(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const gemini = "/v1beta/models/sim-large:generateContent"
		for _, tc := range []struct {
			path, request string
			answers       int64
		}{
			{"/v1/chat/completions", chat("sim-large", "hi"), 1},
			{"/v1/chat/completions", chat("sim-large", "hi", `,"stream":true`), 1},
			{"/v1/chat/completions", chat("sim-large", "hi", `,"n":2`), 2},
			{"/v1/responses", `{"model":"sim-large","input":"hi"}`, 1},
			{"/v1/responses", backgroundRequest, 1},
			{gemini, `{"contents":[{"parts":[{"text":"hi"}]}],"generationConfig":{"candidateCount":4}}`, 4},
		} {
			pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, "{}") })
			send(t, startBilling(t, pr, "1").g, tc.path, tc.request)
			want := (1_000_000 - 10*promptOf(tc.request)) / 50 / tc.answers
			if got := listMaximums(pr); !slices.Equal(got, []int{int(want)}) {
				t.Errorf("%s: the maximum is %d, want %d", tc.request, got, want)
			}
		}
	})
}

func TestOutputCap_ProviderRefusesTheMaximum(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const affordable = 19_996
		for message, want := range map[string][]int{
			"max_completion_tokens is too large: 19996. This model supports at most 16384 completion tokens.": {affordable, 16384, 0},
			"maxOutputTokens is 19996, but the supported range is from 1 (inclusive) to 8193 (exclusive).":    {affordable, 8192, 0},
			"This model's maximum context length is 16384 tokens.":                                            {affordable, 0, affordable - 1, 0},
			"Too many tokens.": {affordable, 4096, affordable - 1, 4096},
		} {
			var pr *provider
			pr = newProvider(t, func(w http.ResponseWriter, r *http.Request) {
				if sent := listMaximums(pr); sent[len(sent)-1] > 16384 {
					w.WriteHeader(http.StatusBadRequest)
					io.WriteString(w, `{"error":{"message":"`+message+`"}}`)
					return
				}
				io.WriteString(w, `{"choices":[],"usage":{"prompt_tokens":1,"completion_tokens":1}}`)
			})
			b := startBilling(t, pr, "1")
			for i := range int64(2) {
				if a := send(t, b.g, "/v1/chat/completions", chat("sim-large", "hi")); a.status != 200 {
					t.Errorf("%s: %+v", message, a)
				}
				b.checkCharge(i+1, i+1)
			}
			if got := listMaximums(pr); !slices.Equal(got, want) {
				t.Errorf("%s: the provider got the maximums %d, want %d", message, got, want)
			}
		}
	})
}

// Otherwise one caller could make the gateway believe in a cap that the model does not have.
func TestOutputCap_AnInvalidRequestTeachesNothing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			io.WriteString(w, `{"error":{"message":"Unknown parameter: 'tokens 2048'."}}`)
		})
		b := startBilling(t, pr, "1")
		for range 2 {
			if a := send(t, b.g, "/v1/chat/completions", chat("sim-large", "hi")); a.status != 400 || !strings.Contains(a.body, "Unknown parameter") {
				t.Errorf("%+v", a)
			}
			b.checkCharge(0, 0)
		}
		if got := listMaximums(pr); !slices.Equal(got, []int{19_996, 2048, 19_996, 2048}) {
			t.Errorf("the provider got the maximums %d", got)
		}
	})
}

func TestOutputCap_ConcurrentRequestsCannotEachBuyTheRest(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, options := range []string{"", `,"max_tokens":15000`} {
			words := &wordyProvider{words: 15_000}
			sendAtOnce(t, words, spendOf("200"), 6, options)
			if generated := words.generated.Load(); generated > 20_000 || generated < 15_000 {
				t.Errorf("the provider generated %d tokens, and the limit pays for 20,000", generated)
			}
		}
	})
}

func TestOutputCap_RequestsWithoutAMaximumRunTogether(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const requests, affordable = 16, 200_000
		arrived, release := make(chan struct{}, requests), make(chan struct{})
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			arrived <- struct{}{}
			<-release
			io.WriteString(w, `{"choices":[],"usage":{"prompt_tokens":1,"completion_tokens":1}}`)
		})
		g := startBilling(t, pr, "10").g
		statuses := make(chan int, requests)
		for i := range requests {
			go func() { statuses <- send(t, g, "/v1/chat/completions", chat("sim-large", "hi")).status }()
			select {
			case <-arrived:
			case status := <-statuses:
				close(release)
				t.Fatalf("request %d got status %d", i+1, status)
			}
		}
		close(release)
		for range requests {
			<-statuses
		}
		total := 0
		maximums := listMaximums(pr)
		for _, tokens := range maximums {
			total += tokens
		}
		if total > affordable || slices.Min(maximums) < smallBound || maximums[0] < longAnswer {
			t.Errorf("the maximums are %d, and the limit pays for %d tokens", maximums, affordable)
		}
	})
}

func TestOutputCap_ARequestWaitsBrieflyForAReservation(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		arrived, release := make(chan struct{}, 2), make(chan struct{})
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			arrived <- struct{}{}
			<-release
			io.WriteString(w, `{"choices":[],"usage":{"prompt_tokens":1,"completion_tokens":1}}`)
		})
		p := newPlane(t)
		g := p.start(startSim(t), pricedAt(pr))
		p.apply(1, spendOf("1"))
		statuses := make(chan int, 2)
		request := func() { statuses <- send(t, g, "/v1/chat/completions", chat("sim-large", "hi")).status }
		go request()
		<-arrived
		go request()
		p.await("the second request to wait", func() bool {
			waits := len(statuses) > 0
			g.live.all(func(c *call) { waits = waits || c.cancel.Load() != nil })
			return waits
		})
		close(release)
		if first, second := <-statuses, <-statuses; first != 200 || second != 200 {
			t.Errorf("the statuses are %d and %d", first, second)
		}
	})
}

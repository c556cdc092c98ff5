package integration

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
)

// The prices of pricedConfig, in US dollars for each token.
const (
	inputPrice  = 300e-6
	outputPrice = 1000e-6
)

// pricedConfig has prices at which a few requests cost dollars.
const pricedConfig = `
control: {url: "` + apptest.ControlURL + `"}
gateway:
  upstreams:
    - {name: sim, wire: all, base_url: "` + apptest.ProviderURL + `"}
  models:
    - {name: sim-large, upstream: sim, price: {input_per_m: 300, output_per_m: 1000}}
    - {name: sim-small, upstream: sim, price: {input_per_m: 300, output_per_m: 1000}}
`

// spendSite has two customers, whose keys are k-1 and k-2.
type spendSite struct {
	*apptest.Installation
	t            *testing.T
	acme, globex string
}

func runSpendSite(t *testing.T, options apptest.Options, test func(*testing.T, *spendSite)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) { test(t, startSpendSite(t, options)) })
}

func startSpendSite(t *testing.T, options apptest.Options) *spendSite {
	if options.Config == "" {
		options.Config = pricedConfig
	}
	in := apptest.Start(t, options)
	return &spendSite{Installation: in, t: t, acme: in.CreateKey("acme"), globex: in.CreateKey("globex")}
}

// spendRequest is one chat completion.
type spendRequest struct {
	model, user string
	tokens      int
	isStreamed  bool // without include_usage
}

// send returns the status and the body of a response.
func (s *spendSite) send(key string, r spendRequest) (status int, body string) {
	if r.model == "" {
		r.model = "sim-large"
	}
	user := ""
	if r.user != "" {
		user = `"user":"` + r.user + `",`
	}
	request := fmt.Sprintf(`{"model":%q,%s"stream":%t,"max_tokens":%d,"messages":[{"role":"user","content":"sim: tokens=%[4]d"}]}`, r.model, user, r.isStreamed, r.tokens)
	response := require(s.SendRequest(s.t.Context(), key, "/v1/chat/completions", request))
	defer response.Body.Close()
	return response.StatusCode, string(require(io.ReadAll(response.Body)))
}

// spend sends a request that costs about so many cents, and checks its status.
func (s *spendSite) spend(key string, cents, want int) (body string) {
	s.t.Helper()
	status, body := s.send(key, spendRequest{tokens: 10 * cents})
	if status != want {
		s.t.Fatalf("A request for %d cents gets status %d, want %d: %s", cents, status, want, body)
	}
	return body
}

// readBill returns what the provider charges for a response that reports its usage.
func readBill(t *testing.T, body string) float64 {
	var response struct {
		Usage struct {
			Input  float64 `json:"prompt_tokens"`
			Output float64 `json:"completion_tokens"`
		} `json:"usage"`
	}
	must(t, json.Unmarshal([]byte(body), &response))
	return response.Usage.Input*inputPrice + response.Usage.Output*outputPrice
}

func (s *spendSite) run(line string) string {
	s.t.Helper()
	return runCommand(s.t, s.Installation, strings.Fields(line)...)
}

func runForJSON[T any](s *spendSite, line string) (out T) {
	s.t.Helper()
	must(s.t, json.Unmarshal([]byte(s.run(line+" -o json")), &out))
	return out
}

func (s *spendSite) readGauge(id string) *api.LimitUsage {
	s.t.Helper()
	time.Sleep(2 * time.Second)
	return runForJSON[api.Correction](s, "corrections show "+id).Usage
}

// readSpendMetric returns one gateway's andon_spend_dollars_total for an organization.
func (s *spendSite) readSpendMetric(gateway, org string) (dollars float64) {
	time.Sleep(time.Second)
	_, admin := apptest.LocateGateway(gateway)
	response := require(bubble.Client(s.t).Get(admin + "/metrics"))
	defer response.Body.Close()
	for line := range strings.Lines(string(require(io.ReadAll(response.Body)))) {
		if strings.HasPrefix(line, "andon_spend_dollars_total{") && strings.Contains(line, `org="`+org+`"`) {
			dollars += require(strconv.ParseFloat(strings.Fields(line)[1], 64))
		}
	}
	return dollars
}

// listChat returns the messages in the chat that contain a text.
func (s *spendSite) listChat(text string) (messages []string) {
	for _, message := range s.Chat.Taken() {
		if strings.Contains(string(message.Payload), text) {
			messages = append(messages, string(message.Payload))
		}
	}
	return messages
}

package outages

import (
	"io"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/apptest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
	"andon/internal/sim"
)

// sellersConfig has one Claude at three sellers, and a smaller one at Anthropic.
const sellersConfig = `
gateway:
  upstreams:
    - {name: anthropic, wire: anthropic, base_url: "http://anthropic", key: sk-anthropic}
    - {name: aws, wire: bedrock, base_url: "http://bedrock-runtime.eu-central-1.aws", key: sk-aws}
    - {name: google, wire: vertex, base_url: "http://google", key: sk-google, project: acme-prod, location: europe-west4}
  models:
    - {name: claude-haiku-4-5, upstream: anthropic}
    - {name: claude-sonnet-4-5, upstream: anthropic}
    - {name: sonnet-aws, upstream: aws, upstream_model: "anthropic.claude-sonnet-4-5-v1:0"}
    - {name: sonnet-google, upstream: google, upstream_model: claude-sonnet-4-5}
`

// seller has what callers send to one of the Sonnets, and how Andon names its seller.
type seller struct {
	model, host, description string
	request                  request
}

const messages = `"max_tokens":50,"messages":[{"role":"user","content":"sim: tokens=2"}]}`

var (
	atAnthropic = seller{"claude-sonnet-4-5", "anthropic", "Anthropic's API at the upstream anthropic",
		request{path: "/v1/messages", body: `{"model":"claude-sonnet-4-5",` + messages}}
	atBedrock = seller{"sonnet-aws", "bedrock-runtime.eu-central-1.aws", "Amazon Bedrock in eu-central-1",
		request{path: "/model/sonnet-aws/invoke-with-response-stream", body: `{"anthropic_version":"bedrock-2023-05-31",` + messages}}
	atVertex = seller{"sonnet-google", "google", "Vertex AI in europe-west4", request{
		path: "/v1/projects/acme-prod/locations/europe-west4/publishers/anthropic/models/sonnet-google:rawPredict",
		body: `{"anthropic_version":"vertex-2023-10-16",` + messages,
	}}
)

var overloadedClaude = sim.Failure{Status: 529}

func playSellers(t *testing.T, config string, test func(t *testing.T, w *world)) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		hosts := []string{atAnthropic.host, atBedrock.host, atVertex.host}
		in := apptest.Start(t, apptest.Options{Gateways: 2, Providers: hosts, Config: config, AlertDetails: true})
		test(t, &world{Installation: in, t: t, keys: []string{in.CreateKey("acme"), in.CreateKey("globex")}})
	})
}

func (w *world) expectText(what, got, want string) {
	w.t.Helper()
	if !strings.Contains(strings.Join(strings.Fields(got), " "), want) {
		w.t.Errorf("%s does not have %q:\n%s", what, want, got)
	}
}

// failSeller lets a seller fail long enough for an outage.
func (w *world) failSeller(s seller, r request) {
	w.Providers[s.host].Fail(sim.AllModels, overloadedClaude)
	w.begin(30, r)()
	awaitReports()
}

func TestSellers_SameClaudeIsRecommendedFirst(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ failing, first, second seller }{
		{atAnthropic, atBedrock, atVertex},
		{atBedrock, atAnthropic, atVertex},
		{atVertex, atAnthropic, atBedrock},
	} {
		t.Run(c.failing.model, func(t *testing.T) {
			playSellers(t, sellersConfig, func(t *testing.T, w *world) {
				w.expect(200, 6, request{path: "/v1/messages", body: `{"model":"claude-haiku-4-5",` + messages})
				w.expect(200, 4, c.failing.request)
				w.failSeller(c.failing, c.failing.request)
				outage := w.expectFallbacks(c.failing.model, c.first.model, c.second.model, "claude-haiku-4-5")
				w.expectText("the step", outage.Step.Says, c.first.description)
				if !hasGot(w.Chat, c.first.description) || !hasGot(w.Alerts, c.first.description) {
					t.Errorf("an alert does not name %s", c.first.description)
				}
				for _, to := range []seller{c.first, c.second} {
					preview := "failover " + c.failing.model + " --to " + to.model + " --preview"
					w.expectText("the preview", w.run(preview), to.description)
					w.expectText("the preview", w.run(preview+" -o json"), `"substituted":34`)
				}

				w.follow(outage.Step.Action)
				w.expect(200, 10, c.failing.request)
				if verdict := fetch(w, ops.Call(ops.GetCorrection, "c-1")).Assessment; verdict.Verdict != api.VerdictVerified {
					t.Errorf("the failover has the assessment %+v", verdict)
				}
				time.Sleep(3 * time.Minute)
				w.readOutage(c.failing.model, api.OutageStopped)
				w.Providers[c.failing.host].Recover(sim.AllModels)
				time.Sleep(5 * time.Minute)
				w.readOutage(c.failing.model, api.OutageBack)
			})
		})
	}
}

// A fallback has the routes of the callers that were moved to it, which its own seller does not have.
func TestSellers_FormerFallbackCanBeTested(t *testing.T) {
	t.Parallel()
	for _, pair := range [][2]seller{{atAnthropic, atBedrock}, {atBedrock, atVertex}} {
		t.Run(pair[1].model, func(t *testing.T) {
			playSellers(t, sellersConfig, func(t *testing.T, w *world) {
				w.run("failover " + pair[0].model + " --to " + pair[1].model)
				w.expect(200, 10, pair[0].request)
				w.failSeller(pair[1], pair[0].request)
				w.run("lift c-1 --reason over")
				w.run("failover " + pair[1].model + " --to " + pair[0].model)
				w.Providers[pair[1].host].Recover(sim.AllModels)
				time.Sleep(5 * time.Minute)
				w.expectText("the status", w.run("status"), pair[1].model+" is back")
			})
		})
	}
}

func TestSellers_ConverseDoesNotMove(t *testing.T) {
	playSellers(t, sellersConfig, func(t *testing.T, w *world) {
		converse := request{path: "/model/sonnet-aws/converse", body: `{"messages":[{"role":"user","content":[{"text":"sim: tokens=2"}]}]}`}
		w.expect(200, 4, converse)
		w.failSeller(atBedrock, converse)
		w.expectFallbacks("sonnet-aws")
		w.expectRefusal("failover sonnet-aws --to claude-sonnet-4-5", "does not serve the route bedrock.converse")

		w.Providers[atBedrock.host].Recover(sim.AllModels)
		w.expect(200, 3, atBedrock.request)
		const preview = "failover sonnet-aws --to claude-sonnet-4-5 --preview"
		w.expectText("the preview", w.run(preview+" -o json"), `"substituted":3`)
		w.expectText("the preview", w.run(preview), "requests in another format than Anthropic's are refused")
	})
}

func TestSellers_AutomaticFailoverNamesTheSeller(t *testing.T) {
	config := strings.Replace(sellersConfig, "{name: claude-sonnet-4-5,", "{name: claude-sonnet-4-5, fallback: sonnet-aws, on_failing: fallback,", 1)
	playSellers(t, config, func(t *testing.T, w *world) {
		w.Providers[atAnthropic.host].Fail(sim.AllModels, overloadedClaude)
		w.expect(200, 100, atAnthropic.request)
		const want = "sonnet-aws at Amazon Bedrock in eu-central-1"
		w.expectText("the status", w.run("status"), want)
		if !hasGot(w.Chat, want) || !hasGot(w.Alerts, "try the fallback "+want) {
			t.Errorf("an alert does not have %q", want)
		}
	})
}

func TestSellers_PreviewCountsTheCallersWhoWereMovedBefore(t *testing.T) {
	playSellers(t, sellersConfig, func(t *testing.T, w *world) {
		w.expect(200, 4, atAnthropic.request)
		w.run("failover claude-sonnet-4-5 --to sonnet-aws")
		w.expect(200, 10, atAnthropic.request)
		const second = "failover sonnet-aws --to sonnet-google"
		w.expectText("the preview", w.run(second+" --preview -o json"), `"substituted":10`)
		if output := w.run(second); strings.Contains(output, "refuses most traffic") {
			t.Errorf("the second failover warns of refusals:\n%s", output)
		}
		w.expect(200, 2, atAnthropic.request)
	})
}

func TestSellers_FailoverWarnsOnlyOfTheModelThatItMoves(t *testing.T) {
	config := sellersConfig + "    - {name: claude-opus-4-5, upstream: anthropic}\n"
	playSellers(t, config, func(t *testing.T, w *world) {
		if output := w.run("failover claude-sonnet-4-5 --to claude-opus-4-5"); strings.Contains(output, "Converse") {
			t.Errorf("the failover warns of another seller's callers:\n%s", output)
		}
	})
}

func TestSellers_StalledStreamsCountAndMayBeSentAgain(t *testing.T) {
	playSellers(t, sellersConfig, func(t *testing.T, w *world) {
		r := atAnthropic.request
		r.body = strings.Replace(r.body, "{", `{"stream":true,`, 1)
		w.expect(200, 30, r)
		w.Providers[atAnthropic.host].Misbehave(sim.AllModels, stalls)
		stream, err := w.SendRequest(t.Context(), w.keys[0], r.path, r.body)
		if err != nil {
			t.Fatal(err)
		}
		defer stream.Body.Close()
		finish := w.begin(29, r)
		time.Sleep(45 * time.Second)
		w.follow(w.readOutage(atAnthropic.model, api.OutageFailing).Step.Action)
		finish()
		awaitReports()

		events, err := io.ReadAll(stream.Body)
		if err != nil {
			t.Fatal(err)
		}
		w.expectText("the stream's end", string(events), "Send the request again.")
		if impact := fetch(w, ops.Call(ops.GetOutageImpact, "t-1")); impact.Failed != 30 {
			t.Errorf("the impact is %q, want 30 failed requests", impact.DescribeTotals())
		}
	})
}

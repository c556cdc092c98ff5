package gateway

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"andon/internal/gateway/settings"
	"andon/internal/lib/testx"
	"andon/internal/lib/testx/bubble"
	"andon/internal/sim"
	"andon/internal/wire/eventstream"
)

// claudeSeller is one seller of claude-x, and how its callers write a request.
type claudeSeller struct {
	name                sim.SellerName
	id                  string
	plain, stream, head string // two paths, and the first members of a body
}

const sayHeron = `sim: text="a grey heron"`

const vertexModels = "/v1/projects/p/locations/europe-west4/publishers/anthropic/models/"

var (
	atAnthropic = claudeSeller{sim.SellerAnthropic, "claude-x-20260101", "/v1/messages", "/v1/messages", `"model":"claude-x-20260101"`}
	atBedrock   = claudeSeller{sim.SellerBedrock, awsID, "/model/" + awsID + "/invoke", "/model/" + awsID + "/invoke-with-response-stream",
		`"anthropic_version":"bedrock-2023-05-31"`}
	atVertex = claudeSeller{sim.SellerVertex, "claude-x@20260101", vertexModels + "claude-x@20260101:rawPredict", vertexModels + "claude-x@20260101:streamRawPredict",
		`"anthropic_version":"vertex-2023-10-16"`}
	atMantle = claudeSeller{name: sim.SellerMantle, id: "anthropic.claude-x-20260101-v1:0"}
)

// sellerChain is a gateway whose entries each fall back to the next seller. Callers use the first.
type sellerChain struct {
	*plane
	g    *Gateway
	home claudeSeller
	sims []*sim.Sim
}

func startSellerChain(t *testing.T, change func(*Config), sellers ...claudeSeller) *sellerChain {
	k := &sellerChain{plane: newPlane(t), home: sellers[0]}
	var upstreams []settings.Upstream
	var models []settings.Model
	for i, seller := range sellers {
		name := string(seller.name)
		s := must(sim.New(sim.Config{Network: bubble.Network(t), Listen: "127.0.0.1:0",
			Seller: &sim.Seller{Name: seller.name, Key: name + "-key", RejectedBetas: []string{"no-" + name}, SignsAs: "maker"}}))
		if err := s.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		testx.Cleanup(t, func() { s.Stop(context.Background()) })
		k.sims = append(k.sims, s)
		u := settings.Upstream{Name: name, Wire: strings.Replace(name, "mantle", "anthropic", 1), BaseURL: s.URL(), Key: name + "-key"}
		if seller == atVertex {
			u.Project, u.Location, u.KeyHeader = "acme-prod", "europe-west4", "Authorization"
		}
		m := settings.Model{Name: "at-" + name, Upstream: name, UpstreamModel: seller.id, SameAs: "claude-x", Aliases: []string{seller.id}}
		if i+1 < len(sellers) {
			m.Fallback, m.OnFailing = "at-"+string(sellers[i+1].name), "fallback"
		}
		upstreams, models = append(upstreams, u), append(models, m)
	}
	k.g = k.start(k.sims[0], func(c *Config) {
		c.Upstreams, c.Models = upstreams, models
		if change != nil {
			change(c)
		}
	})
	k.sims[0].Fail(sim.AllModels, sim.Failure{Status: 529})
	return k
}

// ask sends a message to the first seller. A response in frames is decoded.
func (k *sellerChain) ask(t *testing.T, streams bool, text, more string, headers ...string) answer {
	t.Helper()
	path := k.home.plain
	if streams {
		path = k.home.stream
	}
	if streams && k.home != atBedrock {
		more += `,"stream":true`
	}
	body := fmt.Sprintf(`{%s,"max_tokens":50,"messages":[{"role":"user","content":%q}]%s}`, k.home.head, text, more)
	a := send(t, k.g, path, body, append([]string{"Anthropic-Version", "2023-06-01"}, headers...)...)
	hasFrames := a.header.Get("Content-Type") == eventstream.ContentType
	if a.status == 200 && hasFrames != (streams && k.home == atBedrock) {
		t.Errorf("the response has the type %s", a.header.Get("Content-Type"))
	}
	if hasFrames {
		a.body = decodeFrames(t, a.body)
	}
	return a
}

func eachPairOfSellers(t *testing.T, test func(*testing.T, *sellerChain)) {
	t.Parallel()
	all := []claudeSeller{atAnthropic, atBedrock, atVertex}
	for _, from := range all {
		for _, to := range all {
			if from != to {
				t.Run(string(from.name+" to "+to.name), func(t *testing.T) {
					t.Parallel()
					bubble.Run(t, func(t *testing.T) { test(t, startSellerChain(t, nil, from, to)) })
				})
			}
		}
	}
}

func TestSellerFailover_CallersGetWhatTheirOwnSellerWouldSend(t *testing.T) {
	eachPairOfSellers(t, func(t *testing.T, k *sellerChain) {
		for _, streams := range []bool{false, true} {
			k.sims[0].Fail(sim.AllModels, sim.Failure{Status: 529})
			moved := k.ask(t, streams, sayHeron, "")
			k.sims[0].Recover(sim.AllModels)
			own := k.ask(t, streams, sayHeron, "")
			if moved.status != 200 || moved.header.Get("Andon-Fallback-From") == "" || own.header.Get("Andon-Fallback-From") != "" ||
				joinTexts(own.body) != "a grey heron" || joinTexts(moved.body) != joinTexts(own.body) ||
				strings.Contains(moved.body, "invocationMetrics") != strings.Contains(own.body, "invocationMetrics") {
				t.Errorf("got %d %v %s, but its own seller sends %s", moved.status, moved.header, moved.body, own.body)
			}
		}
	})
}

func TestSellerFailover_CorrectionsStillApply(t *testing.T) {
	eachPairOfSellers(t, func(t *testing.T, k *sellerChain) {
		scope := fmt.Sprintf(`"scope":{"models":["at-%s"]},"reason":"test"`, k.home.name)
		k.apply(1, "{"+capability(`"clamp":{"output_tokens":40}`)+","+scope+"}")
		k.ask(t, false, "hello", "")
		if got := k.sims[1].Requests(); len(got) != 1 || !strings.Contains(string(got[0].Body), `"max_tokens":40`) {
			t.Fatalf("the fallback got %v", got)
		}
		id := k.apply(1, "{"+filterQuartz("output", "block")+","+scope+"}")
		for _, streams := range []bool{false, true} {
			if a := k.ask(t, streams, `sim: text="a rose quartz"`, ""); strings.Contains(joinTexts(a.body), "quartz") || !strings.Contains(a.body, id) {
				t.Errorf("the filter let this pass: %d %s", a.status, a.body)
			}
		}
	})
}

func TestSellerFailover_CountsTokens(t *testing.T) {
	eachPairOfSellers(t, func(t *testing.T, k *sellerChain) {
		const messages = `"messages":[{"role":"user","content":"hello"}]`
		path, body, want := "/v1/messages/count_tokens", `{"model":"`+k.home.id+`",`+messages+`}`, `{"input_tokens":`
		switch k.home {
		case atVertex:
			path, body = vertexModels+"count-tokens:rawPredict", "{"+k.home.head+","+body[1:]
		case atBedrock:
			inner := base64.StdEncoding.EncodeToString([]byte("{" + k.home.head + `,"max_tokens":9,` + messages + "}"))
			path, body, want = "/model/"+atMantle.id+"/count-tokens", `{"input":{"invokeModel":{"body":"`+inner+`"}}}`, `{"inputTokens":`
		}
		a := send(t, k.g, path, body, "Anthropic-Version", "2023-06-01")
		if a.status != 200 || !strings.HasPrefix(a.body, want) || len(k.sims[1].Requests()) != 1 {
			t.Errorf("got %d %s", a.status, a.body)
		}
	})
}

func TestSellerFailover_PassesAFailingSeller(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startSellerChain(t, nil, atBedrock, atAnthropic, atVertex)
		k.sims[1].Fail(sim.AllModels, sim.Failure{Status: 529})
		if a := k.ask(t, true, "hello", ""); a.status != 200 || len(k.sims[2].Requests()) != 1 {
			t.Errorf("got %d %s", a.status, a.body)
		}
		k.sims[2].Fail(sim.AllModels, sim.Failure{Status: 500})
		if a := k.ask(t, true, "hello", ""); a.status != 503 || !strings.HasPrefix(a.header.Get("X-Amzn-Errortype"), "ServiceUnavailable") {
			t.Errorf("while all fail, got %d %v %s", a.status, a.header, a.body)
		}
	})
}

func TestSellerFailover_SomeRequestsStay(t *testing.T) {
	t.Parallel()
	const file = `,"system":[{"type":"document","source":{"type":"file","file_id":"file_1"}}]`
	for name, test := range map[string]struct {
		home, other claudeSeller
		more        string
		headers     []string
	}{
		"inference_geo":                    {atAnthropic, atBedrock, `,"inference_geo":"us"`, nil},
		"inference_geo, with the same API": {atAnthropic, atMantle, `,"inference_geo":"us"`, nil},
		"stored file":                      {atAnthropic, atVertex, file, nil},
		"guardrail":                        {atBedrock, atAnthropic, "", []string{"X-Amzn-Bedrock-Guardrailidentifier", "g-1"}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble.Run(t, func(t *testing.T) {
				k := startSellerChain(t, nil, test.home, test.other)
				failed := k.ask(t, false, "hello", test.more, test.headers...)
				k.apply(1, fmt.Sprintf(`{%s,"scope":{"models":["at-%s"]},"reason":"test"}`, hardStop, k.home.name))
				stopped := k.ask(t, false, "hello", test.more, test.headers...)
				if failed.status < 500 || stopped.status == 200 || len(k.sims[1].Requests()) > 0 {
					t.Errorf("got %d %s, and under a stop %d %s", failed.status, failed.body, stopped.status, stopped.body)
				}
				if a := k.ask(t, false, "hello", ""); a.status != 200 {
					t.Errorf("an ordinary request got %d %s", a.status, a.body)
				}
			})
		})
	}
	bubble.Run(t, func(t *testing.T) {
		k := startSellerChain(t, nil, atBedrock, atAnthropic)
		k.apply(1, fmt.Sprintf(`{%s,"scope":{"models":["at-bedrock"]},"reason":"test"}`, hardStop))
		if a := send(t, k.g, "/model/"+awsID+"/converse", converseHello); a.status != 424 || len(k.sims[1].Requests()) > 0 {
			t.Errorf("Converse got %d %s", a.status, a.body)
		}
	})
}

func TestSellerFailover_AnInferenceGeoMovesToAnotherAccount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startSellerChain(t, func(c *Config) {
			c.Upstreams[1].BaseURL = c.Upstreams[0].BaseURL
			c.Upstreams[1].Key = c.Upstreams[0].Key
			c.Upstreams[0].Key = "revoked"
		}, atAnthropic, atMantle)
		k.sims[0].Recover(sim.AllModels)
		if a := k.ask(t, false, "hello", `,"inference_geo":"us"`); a.status != 200 || a.header.Get("Andon-Fallback-From") == "" {
			t.Errorf("got %d %v %s", a.status, a.header, a.body)
		}
	})
}

func TestSellerFailover_AStopOfTheModelCoversAllSellers(t *testing.T) {
	eachPairOfSellers(t, func(t *testing.T, k *sellerChain) {
		id := k.apply(1, fmt.Sprintf(`{%s,"scope":{"models":["claude-x"]},"reason":"test"}`, hardStop))
		if a := k.ask(t, false, "hello", ""); !strings.Contains(a.body, id) || len(k.sims[1].Requests()) > 0 {
			t.Errorf("got %d %s", a.status, a.body)
		}
	})
}

func TestSellerFailover_AMissingFeatureIsNamedToTheCaller(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startSellerChain(t, nil, atAnthropic, atBedrock)
		if a := k.ask(t, false, "hello", `,"speed":"fast"`); a.status != 400 || !strings.Contains(a.body, "speed") {
			t.Errorf("got %d %s", a.status, a.body)
		}
	})
}

func TestSellerFailover_ACallersKeyStaysWithItsSeller(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startSellerChain(t, func(c *Config) {
			c.Identity.Mode = "open"
			c.Upstreams[0].Key, c.Upstreams[1].Key = "", ""
		}, atAnthropic, atVertex)
		k.ask(t, false, "hello", "", "Authorization", "Bearer anthropic-key", "X-Api-Key", "anthropic-key")
		got := k.sims[1].Requests()
		if len(got) != 1 || strings.Contains(fmt.Sprint(got[0].Header), "anthropic-key") {
			t.Errorf("the other seller got %v", got)
		}
	})
}

func TestSellers_ACallerHearsOfAMistakeThatItCanRepair(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		k := startSellerChain(t, nil, atAnthropic, atBedrock)
		expectRejection := func(when string) {
			k.sims[1].Fail(sim.AllModels, sim.Failure{Status: 400, Body: `{"message":"prompt is too long"}`})
			defer k.sims[1].Recover(sim.AllModels)
			if a := k.ask(t, false, "hello", ""); a.status != 400 || !strings.Contains(a.body, "prompt is too long") {
				t.Errorf("%s: got %d %s", when, a.status, a.body)
			}
		}
		expectRejection("after an error")
		for range 30 {
			k.ask(t, false, "hello", "")
		}
		expectRejection("while requests skip the model")
	})
}

func TestSellers_AConvertedStreamIsWithinTheBudget(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const unfinished = 12 << 20
		pr := newProvider(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			io.WriteString(w, "event: content_block_delta\ndata: "+`{"type":"content_block_delta","delta":{"type":"text_delta","text":"a"}}`+"\n\n")
			io.WriteString(w, "data: "+strings.Repeat("x", unfinished))
			w.(http.Flusher).Flush()
			time.Sleep(time.Minute)
		})
		k := startSellerChain(t, func(c *Config) {
			c.Upstreams[1].BaseURL = pr.URL
			c.MaxBuffered = 512 << 20
		}, atAnthropic, atVertex)
		var caller sync.WaitGroup
		defer caller.Wait()
		caller.Go(func() { k.ask(t, true, "hi", "") })
		time.Sleep(time.Second)
		if used := k.g.budget.Stats().Used; used < unfinished {
			t.Errorf("an unfinished event of %d bytes takes %d of the budget", unfinished, used)
		}
	})
}

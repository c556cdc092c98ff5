package app

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"andon/internal/app/config"
	"andon/internal/cli"
	"andon/internal/lib/testx/bubble"
)

// listingProviders are providers in memory that list their models, and the variables that lead to them.
type listingProviders struct {
	t         *testing.T
	variables map[string]string
	listings  atomic.Int64
}

// add starts a provider. Its responses say which provider was asked for which model.
func (p *listingProviders) add(provider string, models ...string) {
	server := bubble.NewServer(p.t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.Method == http.MethodGet {
			p.listings.Add(1)
			fmt.Fprintf(w, `{"data":[{"id":"%s"}]}`, strings.Join(models, `"},{"id":"`))
			return
		}
		var request struct{ Model string }
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil {
			p.t.Error(err)
		}
		const response = `{"id":"a","model":%q,"choices":[{"index":0,"message":{"role":"assistant","content":"<%s %[1]s>"},"finish_reason":"stop"}]}`
		fmt.Fprintf(w, response, request.Model, provider)
	}))
	p.t.Cleanup(server.Close)
	p.variables[strings.ToUpper(provider)+"_API_KEY"] = provider + "-key"
	p.variables[strings.ToUpper(provider)+"_BASE_URL"] = server.URL
}

func (p *listingProviders) lookUp(name string) (string, bool) {
	return p.variables[name], p.variables[name] != ""
}

// runConfig runs a subcommand of andon config, which must succeed.
func (p *listingProviders) runConfig(args ...string) string {
	p.t.Helper()
	var out bytes.Buffer
	env := cli.Env{Network: bubble.Network(p.t), Args: append([]string{"config"}, args...), Stdout: &out, Stderr: &out, Now: time.Now, Lookup: p.lookUp}
	if code := cli.Main(bounded(p.t), env); code != 0 {
		p.t.Fatalf("andon config %v exited with %d:\n%s", args, code, &out)
	}
	return out.String()
}

func TestDiscover_AStopCoversTheNamesThatHaveNoEntry(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		providers := &listingProviders{t: t, variables: map[string]string{}}
		providers.add("openai", "big-2026-01-01", "big", "big-0301", "ft:big-2026-01-01:acme::a", "big-mini", "big-mini-0101")
		providers.add("anthropic", "claude-x-20260101")
		providers.add("groq", "big", "big-0601", "big-2026-01-01")
		providers.add("xai", "big-0301", "big-0701")
		providers.add("openrouter", "openai/big", "openai/big-2026-01-01", "acme/wide", "acme/wide-0528")
		providers.variables["GEMINI_API_KEY"] = "gemini-key"
		providers.variables["GEMINI_BASE_URL"] = providers.variables["XAI_BASE_URL"] + "?unusable"
		providers.runConfig("init", "-f", "-")
		if providers.listings.Load() != 0 {
			t.Error("config init asked a provider without --discover")
		}
		warned := providers.runConfig("init", "--discover", "-f", "-")
		if !strings.Contains(warned, "Could not list the models of gemini") {
			t.Errorf("the output lacks a warning:\n%s", warned)
		}
		delete(providers.variables, "GEMINI_API_KEY") // The gateway must know only mocks.

		file := filepath.Join(t.TempDir(), "andon.yaml")
		output := providers.runConfig("init", "--discover", "-f", file)
		providers.runConfig("check", "--config", file)
		written, err := config.Load(config.Options{File: file, Lookup: providers.lookUp})
		if err != nil {
			t.Fatal(err)
		}
		in := install(t, func(c *config.Config) {
			c.Gateway.Upstreams = append(c.Gateway.Upstreams, written.Gateway.Upstreams...)
			c.Gateway.Models = append(c.Gateway.Models, written.Gateway.Models...)
		})
		in.says(output, "2 models of openai")
		site := &makerSite{in, in.key(`{"org":"acme"}`)}
		expectChat := func(model string, status int, text string) {
			t.Helper()
			site.expectResponse("/v1/chat/completions", fmt.Sprintf(`{"model":%q,"messages":[{"role":"user","content":"Hi"}]}`, model), status, text)
		}

		requests := []struct{ model, servedAs, stoppedWith string }{
			{"big-2026-01-01", "openai big-2026-01-01", "big"},
			{"big-0301", "openai big-0301", "big"},
			{"ft:big-2026-01-01:acme::a", "openai ft:big-2026-01-01:acme::a", "big"},
			{"big-groq", "groq big", "big"},
			{"big-0601", "groq big-0601", "big"},
			{"big-0301-xai", "xai big-0301", "big"},
			{"big-0701", "xai big-0701", "big"},
			{"openai/big", "openrouter openai/big", "big"},
			{"openai/big-2026-01-01", "openrouter openai/big-2026-01-01", "big"},
			{"acme/wide-0528", "openrouter acme/wide-0528", "acme/wide"},
			{"claude-x-chat", "anthropic claude-x", "claude-x"},
			{"big-mini-0101", "openai big-mini-0101", "big-mini"},
		}
		isStopped := map[string]bool{}
		expectAll := func() {
			for _, r := range requests {
				if isStopped[r.stoppedWith] {
					expectChat(r.model, http.StatusServiceUnavailable, "andon")
				} else {
					expectChat(r.model, http.StatusOK, "<"+r.servedAs+">")
				}
			}
		}
		expectAll()
		for _, model := range []string{"big", "acme/wide", "claude-x", "big-mini"} {
			in.printed("stop", model, "--reason", "harmful", "--yes")
			isStopped[model] = true
			expectAll()
		}
	})
}

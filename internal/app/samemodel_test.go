package app

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/cli"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

// serverOfOneModel starts a provider that answers every request as the named model, as llama.cpp does.
func serverOfOneModel(t *testing.T, name string) string {
	s := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := fmt.Sprintf(`{"id":"a","model":%q,"choices":[]}`, name)
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), `"stream":true`) {
			w.Header().Set("Content-Type", "text/event-stream")
			answer = "data: " + answer + "\n\ndata: [DONE]\n\n"
		}
		io.WriteString(w, answer)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func hasWarning(all []api.Warning, code string) bool {
	return slices.ContainsFunc(all, func(w api.Warning) bool { return w.Code == code })
}

func TestStop_AppliesToEveryNameOfTheModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		url := serverOfOneModel(t, "any")
		in := install(t, func(c *config.Config) {
			c.Gateway.Upstreams = append(c.Gateway.Upstreams,
				settings.Upstream{Name: "own", Wire: "openai", BaseURL: url + "/v1", Key: "k"}, settings.Upstream{Name: "again", Wire: "openai", BaseURL: url + "/", Key: "other"})
			c.Gateway.Models = append(c.Gateway.Models, settings.Model{Name: "big", Upstream: "own", Fallback: "helpdesk"},
				settings.Model{Name: "helpdesk", Upstream: "again", UpstreamModel: "big"}, settings.Model{Name: "small", Upstream: "own"})
		})
		op, key := in.a.OperatorToken, in.key(`{"org":"acme"}`)
		var list api.ModelList
		in.command(op, "GET", "/models", "", &list)
		// The other name has another account, so it can take over in an outage, but never in a stop.
		if big := list.Models[0]; !slices.Equal(big.StoppedWith, []string{"helpdesk"}) || big.Fallback != "helpdesk" {
			t.Errorf("the list has %+v", big)
		}
		const block = `{"kind":"access","params":{"mode":"block"},"scope":{"models":["big"]},"reason":"r"`
		const stop = `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["big"]},"reason":"r"`
		var preview api.Preview
		in.command(op, "POST", "/corrections/preview", block+"}", &preview)
		if hasWarning(preview.Warnings, "same_model") {
			t.Errorf("a block that covers both names has the warnings %v", preview.Warnings)
		}
		in.refuses("POST", "/corrections", block+`,"fallback":"helpdesk"}`, `"field":"fallback"`)
		in.refuses("POST", "/corrections", stop+`,"fallback":"helpdesk"}`, `"field":"fallback"`)

		var made api.Correction
		in.command(op, "POST", "/corrections", stop+"}", &made)
		if !slices.Equal(made.Scope.Models, []string{"big", "helpdesk"}) || !slices.Equal(made.Named, []api.NamedModel{{Name: "helpdesk", Model: "big", Linked: true}}) {
			t.Errorf("the stop has the models %v and the names %v", made.Scope.Models, made.Named)
		}
		in.expect("the stopped name", 503, key, "big")
		in.expect("its other name", 503, key, "helpdesk")
		in.expect("another model", 200, key, "small")
		status, _, body := in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", key, `{"model":"small","messages":[],"fallbacks":["big"]}`)
		if status != http.StatusServiceUnavailable {
			t.Errorf("a request with the stopped model as its fallback gets %d: %s", status, body)
		}
		if state := in.probedState(made.ID); state != "effective" {
			t.Errorf("probes find the stop %s", state)
		}
	})
}

// probedState probes a correction and returns the verdict.
func (in *installation) probedState(id string) string {
	var v api.Verified
	in.command(in.a.OperatorToken, "POST", "/corrections/"+id+"/probe", "", &v)
	return v.State
}

func TestPin_ARollbackIsRealOrReported(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t, func(c *config.Config) {
			c.Gateway.Upstreams = append(c.Gateway.Upstreams, settings.Upstream{Name: "new", Wire: "openai", BaseURL: serverOfOneModel(t, "ver"), Key: "k"},
				settings.Upstream{Name: "old", Wire: "openai", BaseURL: serverOfOneModel(t, "ver-2026-01-01"), Key: "k"})
			c.Gateway.Models = append(c.Gateway.Models, settings.Model{Name: "plain", Upstream: "new"}, settings.Model{Name: "ver", Upstream: "new", Version: "ver-2",
				Versions: []settings.Version{{Version: "ver-1", Upstream: "old", UpstreamModel: "ver"}, {Version: "ver-a"}, {Version: "ver-b"}}})
		})
		op, key := in.a.OperatorToken, in.key(`{"org":"acme"}`)
		pin := func(model, version string) string {
			return fmt.Sprintf(`{"kind":"capability","params":{"pin":%q},"scope":{"models":[%q]},"reason":"r"}`, version, model)
		}
		in.refuses("POST", "/corrections", pin("plain", "plain-2"), `"code":"unknown_version"`)

		in.command(op, "POST", "/corrections", pin("ver", "ver-1"), nil)
		h, body := in.expect("a version with its own upstream", 200, key, "ver")
		if state := in.probedState("c-1"); !strings.Contains(body, "ver-2026-01-01") || h.Get("Andon-Model-Version") != "ver-1" || state != "effective" {
			t.Errorf("probes find the pin %s, and the response is %s with %v", state, body, h)
		}

		for i, version := range []string{"ver-a", "ver-b"} {
			var made api.Correction
			in.command(op, "POST", "/corrections", pin("ver", version), &made)
			_, h, _ := in.do("POST", in.a.GatewayURL()+"/v1/chat/completions", key, fmt.Sprintf(`{"model":"ver","messages":[],"stream":%t}`, i == 1))
			if got := h.Get("Andon-Model-Version"); got != "" {
				t.Errorf("the caller is told that it got %s", got)
			}
			in.eventually("status reports "+version, func() bool { return strings.Contains(in.printed("status", "--all"), "to version "+version+", but") })
			if state := in.probedState(made.ID); state != "unknown" {
				t.Errorf("probes find the pin to %s %s", version, state)
			}
			var out strings.Builder
			cli.Main(t.Context(), cli.Env{Network: bubble.Network(t), Args: []string{"corrections", "probe", made.ID, "--from-here", "-o", "json", "--server", in.a.ControlURL(), "--token", op},
				Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now, Lookup: func(string) (string, bool) { return "", false }})
			if got := out.String(); !strings.Contains(got, "but the provider responded with") {
				t.Errorf("probe --from-here does not doubt the pin to %s: %s", version, got)
			}
		}

		in.command(op, "POST", "/corrections", `{"kind":"stop","params":{"level":"L3"},"scope":{"models":["ver"],"versions":["ver-2"]},"reason":"r"}`, nil)
		var made api.Correction
		in.command(op, "POST", "/corrections", pin("ver", "ver-1"), &made)
		in.expect("a pin from a stopped version", 503, key, "ver")
		if state := in.probedState(made.ID); !hasWarning(made.Warnings, "still_refused") || state != "unknown" {
			t.Errorf("probes find the pin %s, and its warnings are %v", state, made.Warnings)
		}
	})
}

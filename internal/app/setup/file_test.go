package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/app/config"
	"andon/internal/gateway/settings"
	"andon/internal/lib/golden"
)

func TestExampleIsFromTheTemplate(t *testing.T) {
	golden.File(t, "../../../andon.example.yaml", New(nil).String())
	if err := load(t, Packaged().String()).CheckServe(); err != nil {
		t.Error(err)
	}
	if f := Packaged(); !strings.Contains(f.String(), "config reload --data "+f.Data) {
		t.Error("the packaged file does not say how to reload the service")
	}
}

// load reads a file as the program does, with these variables set.
func load(t *testing.T, text string, variables ...string) *config.Config {
	t.Helper()
	name := filepath.Join(t.TempDir(), "andon.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(config.Options{File: name, Lookup: environment(variables...)})
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	if w := c.Warnings(); len(w) > 0 {
		t.Errorf("warnings: %v", w)
	}
	return c
}

func environment(names ...string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		for _, n := range names {
			if n == name {
				return "secret-of-" + n, true
			}
		}
		return "", false
	}
}

func TestTheFileStartsAsItIs(t *testing.T) {
	every := []string{}
	for _, p := range Providers {
		every = append(every, p.Variables[0])
	}
	for _, variables := range [][]string{nil, {"OPENAI_API_KEY"}, {"GOOGLE_API_KEY"}, {"ANTHROPIC_API_KEY", "GROQ_API_KEY"}, every} {
		text := New(Found(nil, environment(variables...))).String()
		c := load(t, text, variables...)
		if err := c.CheckServe(); err != nil {
			t.Errorf("%v: %v\n%s", variables, err, text)
		}
		if strings.Contains(text, "secret-of-") {
			t.Errorf("%v: the file has a secret", variables)
		}
		if want := max(len(variables), 1); len(c.Gateway.Upstreams) != want {
			t.Errorf("%v: %d providers, want %d", variables, len(c.Gateway.Upstreams), want)
		}
		for i, u := range c.Gateway.Upstreams {
			if len(variables) > 0 && u.Key == "" {
				t.Errorf("%s has no key", c.Gateway.Upstreams[i].Name)
			}
		}
	}
}

func TestTheFileOfAGatewayThatJoins(t *testing.T) {
	f := New(Found([]string{"anthropic"}, environment()))
	f.Gateway, f.Data = "gw-2", "/var/lib/andon"
	c := load(t, f.String(), "ANTHROPIC_API_KEY")
	c.Gateway.Join = "token"
	if err := c.CheckGateway(); err != nil {
		t.Error(err)
	}
	if c.Gateway.Name != "gw-2" || c.Data != "/var/lib/andon" || c.Given("control.listen") {
		t.Errorf("name %s, data %s", c.Gateway.Name, c.Data)
	}
}

// Each line that is commented out must be right once the # is gone.
func TestWhatIsCommentedOutIsRight(t *testing.T) {
	text := New(nil).String()
	for _, section := range []string{"alerts", "detectors"} {
		lines := strings.Split(text, "\n")
		for i, l := range lines {
			if strings.TrimSpace(l) == "# "+section+":" {
				lines[i], lines[i+1] = strings.Replace(l, "# ", "", 1), strings.Replace(lines[i+1], "# ", "", 1)
			}
		}
		load(t, strings.Join(lines, "\n"), "SLACK_WEBHOOK_URL", "PAGERDUTY_ROUTING_KEY", "OPENAI_API_KEY")
	}
	var out []string
	for l := range strings.Lines(text) {
		if strings.HasPrefix(l, "    # - {") {
			l = strings.Replace(l, "# ", "", 1)
		}
		out = append(out, l)
	}
	if c := load(t, strings.Join(out, ""), "OPENAI_API_KEY", "ANTHROPIC_API_KEY", "GEMINI_API_KEY"); len(c.Gateway.Upstreams) != 4 || c.CheckServe() != nil {
		t.Errorf("%d providers: %v", len(c.Gateway.Upstreams), c.CheckServe())
	}
}

func TestNamesAreQuotedAsNeeded(t *testing.T) {
	f := &File{Upstreams: []settings.Upstream{{Name: "a: b", Wire: "openai", BaseURL: "https://a.example"}},
		Models: []settings.Model{{Name: "no", Upstream: "a: b", Aliases: []string{"x, y", "1", "ünï"}, UpstreamModel: "#1"}}}
	m := load(t, f.String()).Gateway.Models[0]
	if m.Name != "no" || m.Upstream != "a: b" || len(m.Aliases) != 3 || m.Aliases[0] != "x, y" || m.Aliases[2] != "ünï" || m.UpstreamModel != "#1" {
		t.Errorf("read as %+v", m)
	}
}

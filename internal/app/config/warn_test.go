package config

import (
	"errors"
	"strings"
	"testing"

	"andon/internal/lib/words/wordstest"
)

// expectWarningsInOrder checks that a configuration has exactly these warnings.
func expectWarningsInOrder(t *testing.T, c *Config, want []string) {
	t.Helper()
	got := c.Warnings()
	if len(got) != len(want) {
		t.Fatalf("%v", errors.Join(got...))
	}
	for i := range want {
		if !wordstest.Contains(got[i].Error(), want[i]) {
			t.Errorf("%s\nwant %s", got[i], want[i])
		}
	}
}

// TestWarningsNameThePlace checks warnings about mistakes that still work, with their places.
func TestWarningsNameThePlace(t *testing.T) {
	const file = `gateway:
  upstreams:
    - {name: o, wire: openai, base_url: "https://o.example"}
    - {name: a, wire: anthropic, base_url: "https://a.example", key: "${ANDON_UPSTREAM_KEY}"}
    - {name: s, wire: all, base_url: "https://s.example"}
  models:
    - {name: gpt, upstream: o, fallback: claude}
    - {name: gpt-ours, upstream: o, base: gpt}
    - {name: claude, upstream: a, version: c-1, fallback: any, versions: [{version: c-0}, {version: c-1}]}
    - {name: any, upstream: s, fallback: mini}
    - {name: mini, upstream: o}
`
	look := env("ANDON_UPSTREAM_KEY", "k", "ANDON_GATEWAY_LISTEN", "127.0.0.1:1")
	c, err := Load(Options{File: write(t, file), Lookup: look, Environ: []string{"ANDON_GATEWAY_LISTNE=127.0.0.1:2", "ANDON_GATEWAY_LISTEN=127.0.0.1:1", "ANDON_UPSTREAM_KEY=k",
		"ANDON_SERVER=x", "ANDON_TOKEN=x", "ANDON_KEY=x", "ANDON_GATEWAY_SERVICE_HOST=10.0.0.1", "ANDON_GATEWAY_PORT=tcp://10.0.0.1:80", "ANDON_PORT_7070_TCP_ADDR=10.0.0.1", "PATH=/bin"}})
	if err == nil {
		err = c.CheckServe()
	}
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"andon.yaml:7:42: gateway.models[0].fallback: the fallback claude uses the anthropic API, but gpt uses the openai API",
		"andon.yaml:8:43: gateway.models[1].base: the fallback claude uses the anthropic API",
		`gateway.models[2].versions[1].version: "c-1" is already the current version of claude`,
		"gateway.models[3].fallback: the fallback mini supports only the openai API...refused while any is stopped",
		"environment ANDON_GATEWAY_LISTNE: ...does not recognize...\"ANDON_GATEWAY_LISTEN\"?",
	}
	expectWarningsInOrder(t, c, want)
}

func TestWarnings_NameAMislabeledVersion(t *testing.T) {
	const file = `gateway:
  upstreams: [{name: o, wire: openai, base_url: "https://o.example"}]
  models:
    - {name: big, upstream: o, version: big-4, upstream_model: big-2, versions: [{version: big-2}]}
    - {name: mid, upstream: o, version: mid-4, upstream_model: mid-4, versions: [{version: mid-2, upstream_model: mid-4}]}
    - {name: mini, upstream: o, version: mini-4, upstream_model: blue, versions: [{version: mini-2, upstream_model: green}]}
`
	c, err := Load(Options{File: write(t, file), Lookup: env()})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{
		"gateway.models[0].upstream_model: version big-4 asks the provider for big-2",
		"gateway.models[1].versions[0].upstream_model: version mid-2 asks the provider for mid-4",
	}
	expectWarningsInOrder(t, c, want)
}

// TestAVariableInAnotherFormIsRefused checks that a variable written in a wrong form is an
// error that shows the right form.
func TestAVariableInAnotherFormIsRefused(t *testing.T) {
	const key = "gateway: {upstreams: [{name: g, key: VALUE}]}\n"
	for _, tc := range []struct{ text, value, want string }{
		{key, `"$GEMINI_API_KEY"`, "andon.yaml:1:38: gateway.upstreams[0].key: $GEMINI_API_KEY...as literal text...${GEMINI_API_KEY}"},
		{key, `os.environ/GEMINI_API_KEY`, "os.environ/GEMINI_API_KEY...as literal text...${GEMINI_API_KEY}"},
		{"model_list: VALUE\n", `[{model_name: a}]`, "andon.yaml:1:1: model_list: ...LiteLLM...andon config import litellm "},
		{key, `$gemini_key`, "variable, write ${gemini_key}"},
		{key, `"${GEMINI_API_KEY"`, "${GEMINI_API_KEY...closing brace...${GEMINI_API_KEY}"},
		{key, `"${GEMINI-API-KEY}"`, "Write ${NAME}"},
		{key, `"${A}"`, ""},
		{key, `"$${A}"`, ""},
		{key, `"sk-$1"`, ""},
		{"data: VALUE\n", `$HOME/andon`, "variable, write ${HOME}"},
		{"gateway: {listen: VALUE}\n", `"$HOST:8080"`, "variable, write ${HOST}"},
		{"control: {token: VALUE}\n", `"$BUS_TOKEN"`, "variable, write ${BUS_TOKEN}"},
		{"control: {token: VALUE}\n", `"$ecret-and-${long"`, ""},
		{"gateway: {detectors: [{policy: VALUE}]}\n", `"$USD"`, ""},
	} {
		_, err := Load(Options{File: write(t, strings.Replace(tc.text, "VALUE", tc.value, 1)), Lookup: env("A", "x")})
		if tc.want == "" && err != nil || tc.want != "" && (err == nil || !wordstest.Contains(err.Error(), tc.want)) {
			t.Errorf("%s: %v, want %q", tc.value, err, tc.want)
		}
	}
}

// TestCheckFindsWhatStartingRefuses checks that andon config print reports what would keep
// every way of running from starting.
func TestCheckFindsWhatStartingRefuses(t *testing.T) {
	for file, want := range map[string]string{
		`gateway: {listen: "127.0.0.1:8081"}`:                              "gateway.admin: the address 127.0.0.1:8081 is already used by gateway.listen",
		`control: {bus_listen: "127.0.0.1:7070", token: 0123456789abcdef}`: "control.bus_listen: the address 127.0.0.1:7070 is already used by control.listen",
		`gateway: {listen: "0.0.0.0:8080"}`:                                "gateway.tls: gateway.listen is 0.0.0.0:8080...other machines",
		`gateway: {listen: "127.0.0.1:7070"}`:                              "", // the control plane may run elsewhere
	} {
		c, err := Load(Options{File: write(t, file)})
		if err != nil {
			t.Fatal(err)
		}
		if err := c.Check(); want == "" && err != nil || want != "" && (err == nil || !wordstest.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", file, err, want)
		}
	}
}

func TestWarnings_UnlinkedEntryAndUnusedPassthrough(t *testing.T) {
	t.Parallel()
	const file = `gateway:
  passthrough: direct
  upstreams:
    - {name: aws, wire: bedrock, base_url: "https://aws.example", key: k}
    - {name: direct, wire: anthropic, base_url: "https://direct.example", key: k}
  models:
    - {name: claude-x-aws, upstream: aws, upstream_model: "eu.anthropic.claude-x-20260101-v1:0"}
    - {name: claude-x, upstream: direct}
    - {name: claude-x-20250101, upstream: direct, same_as: claude-x}
    - {name: direct, upstream: direct, upstream_model: claude-x-20260101}
`
	c, err := Load(Options{File: write(t, file), Lookup: env()})
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Warnings(); len(got) != 2 || !wordstest.Contains(got[0].Error(), "models[3]: direct seems...Add same_as: claude-x") ||
		!wordstest.Contains(got[1].Error(), "passthrough: ...only in observe mode") {
		t.Errorf("%v", errors.Join(got...))
	}
}

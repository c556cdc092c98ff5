package config

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"andon/internal/gateway/settings"
	"andon/internal/lib/words/wordstest"
)

const full = `# an installation
data: /var/lib/andon
control:
  listen: 0.0.0.0:7070
  bus_listen: 0.0.0.0:4222
  token: ${BUS_TOKEN}
gateway:
  name: gw-eu
  lease: 30s
  max_body: 8MiB
  identity: {mode: header, trusted_proxies: [10.0.0.0/8, 192.0.2.7]}
  upstreams:
    - {name: openai, wire: openai, base_url: "https://api.openai.com", key: "${OPENAI_API_KEY}"}
  models:
    - {name: gpt-x, upstream: openai, version: 2026-10-01, on_stale: fallback, fallback: gpt-safe, aliases: [gpt]}
    - name: gpt-safe
      upstream: openai
`

func env(pairs ...string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		for i := 0; i < len(pairs); i += 2 {
			if pairs[i] == name {
				return pairs[i+1], true
			}
		}
		return "", false
	}
}

func write(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "andon.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// decode reads a file into c without other sources.
func decode(c *Config, name string, data []byte, lookup func(string) (string, bool)) error {
	errs, _ := c.read(name, data, lookup)
	return errors.Join(errs...)
}

var secrets = []string{"BUS_TOKEN", "b-secret", "OPENAI_API_KEY", "sk-secret"}

func TestLoadReadsEveryLayer(t *testing.T) {
	name := write(t, full)
	c, err := Load(Options{
		File:   name,
		Lookup: env(append(secrets, "ANDON_CONTROL_LISTEN", "127.0.0.1:1", "ANDON_CONTROL_BUS_TLS_MODE", "auto", "ANDON_GATEWAY_LISTEN", "127.0.0.1:2", "ANDON_GATEWAY_IDENTITY_TRUSTED_PROXIES", "10.1.0.0/16, 10.2.0.0/16")...),
		Flags:  map[string]string{"gateway.listen": "127.0.0.1:3", "gateway.lease": "5s"},
		Names:  map[string]string{"gateway.listen": "--gateway-listen"},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.CheckServe(); err != nil {
		t.Fatal(err)
	}
	want := Default()
	want.Data = "/var/lib/andon"
	want.Control = Control{Listen: "127.0.0.1:1", Store: "sqlite", Bus: "embedded", Origin: "andon.local", PseudonymizeUsers: true, BusListen: "0.0.0.0:4222", Token: "b-secret", StepUp: "factor", DefaultCases: true, OIDC: OIDC{RoleClaim: "groups"}, Sessions: Sessions{Idle: time.Hour, Absolute: 12 * time.Hour}, BusTLS: settings.TLS{Mode: "auto"}, Thresholds: Default().Control.Thresholds, Triggers: Default().Control.Triggers, HistoryMemory: 32 << 20, Probes: Default().Control.Probes, Requests: Requests{Keep: 90 * 24 * time.Hour}}
	g := &want.Gateway
	g.Name, g.Listen, g.Lease, g.MaxBody = "gw-eu", "127.0.0.1:3", 5*time.Second, 8<<20
	g.Identity = settings.Identity{Mode: "header", TrustedProxies: []string{"10.1.0.0/16", "10.2.0.0/16"}}
	g.Upstreams = []settings.Upstream{{Name: "openai", Wire: "openai", BaseURL: "https://api.openai.com", Key: "sk-secret"}}
	g.Models = []settings.Model{
		{Name: "gpt-x", Upstream: "openai", Version: "2026-10-01", OnStale: "fallback", Fallback: "gpt-safe", Aliases: []string{"gpt"}},
		{Name: "gpt-safe", Upstream: "openai"},
	}
	if d := cmp.Diff(want, c, cmpopts.IgnoreUnexported(Config{})); d != "" {
		t.Errorf("(-want +got)\n%s", d)
	}
	for path, src := range map[string]string{
		"data": name + ":2", "control.store": "default", "control.listen": "environment ANDON_CONTROL_LISTEN",
		"gateway.listen": "flag --gateway-listen", "gateway.lease": "flag --set gateway.lease",
		"gateway.models[0].fallback": name + ":15",
	} {
		if got := c.Source(path); got != src {
			t.Errorf("source of %s = %q, want %q", path, got, src)
		}
	}
}

func TestPrintHidesSecretsAndReadsBack(t *testing.T) {
	c, err := Load(Options{File: write(t, full), Lookup: env(secrets...)})
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := c.Print(&b); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(b.String(), "-secret") {
		t.Errorf("a secret is shown:\n%s", b.String())
	}
	again := Default()
	if err := decode(again, "printed", b.Bytes(), env()); err != nil {
		t.Fatalf("the output does not read back: %v\n%s", err, b.String())
	}
	c.Control.Token, c.Gateway.Upstreams[0].Key = hidden, hidden
	for i := range c.Gateway.Upstreams {
		c.Gateway.Upstreams[i].SealIDs = new(true) // The default is printed too.
	}
	if d := cmp.Diff(c, again, cmpopts.IgnoreUnexported(Config{}), cmpopts.EquateEmpty()); d != "" {
		t.Errorf("(-want +got)\n%s\n%s", d, b.String())
	}
	for _, v := range c.Values() {
		if v.Source == "" || v.Path == "" {
			t.Errorf("value without path or source: %+v", v)
		}
	}
}

func TestRedactHidesCredentialsInAddresses(t *testing.T) {
	for in, want := range map[string]string{
		"nats://tok:pw@a:4222,nats://b:4222": "nats://[redacted]@a:4222,nats://b:4222",
		"postgres://u:p@db/x":                "postgres://[redacted]@db/x",
		"http://[bad":                        "[redacted]",
		"127.0.0.1:80":                       "127.0.0.1:80",
	} {
		if got := Redact("x", in); got != want {
			t.Errorf("Redact(%q) = %q, want %q", in, got, want)
		}
	}
}

func TestLoadRefusesWithPlaceAndWhatIsAllowed(t *testing.T) {
	for _, tc := range []struct{ name, text, want string }{
		{"unknown section", "dat: x\n", "andon.yaml:1:1: dat: unknown field \"dat\"; did you mean \"data\"? Allowed: data, control, gateway, sim"},
		{"unknown field", "gateway:\n  nmae: x\n", "andon.yaml:2:3: gateway.nmae: unknown field \"nmae\"; did you mean \"name\"? Allowed: name, mode"},
		{"unknown field of a model", "gateway:\n  models:\n    - {name: a, upstrem: b}\n", "andon.yaml:3:17: gateway.models[0].upstrem: unknown field \"upstrem\"; did you mean \"upstream\"? Allowed: name, upstream"},
		{"given twice", "data: a\ndata: b\n", "andon.yaml:2:1: data: this field occurs twice; it is already set on line 1"},
		{"bad syntax", "data: [\n", "andon.yaml:1:7"},
		{"section is text", "gateway: yes\n", "andon.yaml:1:10: gateway: expected a map of fields, but found the text \"yes\"; allowed: name"},
		{"list is text", "gateway:\n  models: gpt\n", "andon.yaml:2:11: gateway.models: expected a list, but found the text \"gpt\""},
		{"text is list", "data: [a]\n", "andon.yaml:1:7: data: expected a single value, but found a list"},
		{"variable not set", "control:\n  token: \"${NOPE}\"\n", "andon.yaml:2:10: control.token: the environment variable NOPE is not set"},
		{"bad duration", "gateway:\n  lease: soon\n", "andon.yaml:2:10: gateway.lease: \"soon\" is not a duration"},
		{"bad size", "gateway:\n  max_body: 1TB\n", "andon.yaml:2:13: gateway.max_body: \"1TB\" is not a size"},
		{"tag", "data: !!str x\n", "andon.yaml:1:7: the YAML tag \"!!str\" is not supported"},
		{"no-break space", "data: a\ngateway:\n  \u00a0lease: 5s\n", "andon.yaml:3:3: ...\\u00a0lease...did you mean"},
		{"second document", "data: a\n---\ndata: b\n", "andon.yaml:3:1: the file contains a second YAML document"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := Load(Options{File: write(t, tc.text)})
			if err == nil || !wordstest.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %q", err, tc.want)
			}
		})
	}
	if _, err := Load(Options{Flags: map[string]string{"gateway.nane": "x"}}); err == nil || !strings.Contains(err.Error(), "no such setting; did you mean \"gateway.name\"? Allowed: control.advertise, control.bus") {
		t.Errorf("unknown --set: %v", err)
	}
	if _, err := Load(Options{Lookup: env("ANDON_GATEWAY_LEASE", "x")}); err == nil || !strings.Contains(err.Error(), "ANDON_GATEWAY_LEASE: gateway.lease") {
		t.Errorf("bad variable: %v", err)
	}
	if _, err := Load(Options{File: "/does/not/exist"}); err == nil {
		t.Error("a file that was asked for and is not there must be an error")
	}
}

func TestLoadReportsEverythingAtOnce(t *testing.T) {
	for _, tc := range []struct {
		name, text string
		want       []string
	}{
		{"what cannot be read", "gateway:\n  lese: 5s\n  max_body: much\n  models: [{nam: x}]\nsims: {}\n", []string{
			`:2:3: gateway.lese: unknown field "lese"; did you mean "lease"?`, `:3:13: gateway.max_body: "much" is not a size`,
			`:4:13: gateway.models[0].nam: unknown field "nam"; did you mean "name"?`, `:5:1: sims: unknown field "sims"; did you mean "sim"?`,
			`ANDON_GATEWAY_LEASE: gateway.lease: "soon" is not a duration`}},
		{"single values, and what else is wrong", "gateway:\n  join: ${NOPE}\n  ca: ${NEITHER}\n  max_body: 7d\n  surface: \"\"\n  upstreams: [{name: u, wire: openai, base_url: \"sim:\", key: \"${K}\"}]\n", []string{
			":2:9: gateway.join: the environment variable NOPE is not set", ":3:7: gateway.ca: the environment variable NEITHER is not set",
			`:4:13: gateway.max_body: "7d" is not a size`, ":5:12: gateway.surface: this setting is required", "ANDON_GATEWAY_LEASE: gateway.lease"}},
	} {
		_, err := Load(Options{File: write(t, tc.text), Lookup: env("ANDON_GATEWAY_LEASE", "soon", "K", "PK\n")})
		if err == nil {
			t.Fatalf("%s: taken", tc.name)
		}
		lines := strings.Split(err.Error(), "\n")
		if len(lines) != len(tc.want) {
			t.Errorf("%s: %d lines, want %d:\n%v", tc.name, len(lines), len(tc.want), err)
		}
		for _, want := range tc.want {
			if !wordstest.Contains(err.Error(), want) {
				t.Errorf("%s: missing %q in\n%v", tc.name, want, err)
			}
		}
	}
}

func TestFilesMayUseDaysAndAliases(t *testing.T) {
	c, err := Load(Options{File: write(t, "gateway:\n  record: {keep: 7d}\n  identity: {mode: header, trusted_proxies: &proxies [10.0.0.0/8]}\ncontrol:\n  trusted_proxies: *proxies\n  oidc: {roles: {007: [admin]}}\n")})
	if err != nil {
		t.Fatal(err)
	}
	if c.Gateway.Record.Keep != 168*time.Hour || c.Control.OIDC.Roles["007"] == nil || len(c.Control.TrustedProxies) != 1 {
		t.Errorf("%v %v", c.Gateway.Record, c.Control.OIDC.Roles)
	}
}

func TestExpandTakesValuesAsTheyAre(t *testing.T) {
	look := env("A", "x: ${B} # y", "E", "")
	for in, want := range map[string]string{
		"${A}":     "x: ${B} # y", // not expanded again, and cannot add structure
		"a${E}b":   "ab",          // an empty variable counts as set
		"$${A}":    "${A}",
		"$A ${ A}": "$A ${ A}",
	} {
		got, missing := expand(in, look)
		if got != want || missing != "" {
			t.Errorf("expand(%q) = %q, %q; want %q", in, got, missing, want)
		}
	}
	if _, missing := expand("${A}${Z}", look); missing != "Z" {
		t.Errorf("missing = %q, want Z", missing)
	}
}

func TestCheckFindsEveryMistakeAtOnce(t *testing.T) {
	text := `control: {listen: 7070, store: "mysql://u:pw@db/a", bus: "kafka://x", bus_listen: "127.0.0.1:0", bus_tls: {mode: off}}
gateway:
  name: "a b"
  listen: 127.0.0.1:99999
  admin: 127.0.0.1:8081
  lease: 1ms
  identity: {mode: jwt, trusted_proxies: [nonsense]}
  notice_url: ftp://x
  upstreams:
    - {name: u, wire: telnet, base_url: "api.openai.com"}
    - {name: u, wire: openai, base_url: "https://user:pw@h"}
  models:
    - {name: a, upstream: nope, fallback: zz}
    - {name: a, upstream: u, on_stale: explode}
    - {name: b, upstream: u, fallback: b}
    - {name: c, upstream: u, on_stale: fallback}
sim: {listen: "127.0.0.1:8081"}
`
	c, err := Load(Options{File: write(t, text)})
	if err != nil {
		t.Fatal(err)
	}
	err = c.CheckServe()
	if err == nil {
		t.Fatal("no mistake was found")
	}
	for _, want := range []string{
		"andon.yaml:1:19: control.listen: \"7070\" is not a valid address",
		"control.store: \"mysql://[redacted]@db/a\" is not a supported database; allowed: sqlite",
		"control.bus: the value is not a valid NATS server URL",
		"control.bus_listen: ...only to the embedded message bus",
		"control.token: ...missing...without TLS",
		"andon.yaml:3:9: gateway.name",
		"gateway.listen: \"127.0.0.1:99999\"",
		"gateway.lease: the duration 1ms is out of range; allowed: 1s to 1h",
		"gateway.identity.mode: there is no mode jwt. Use the mode keys, and list your issuers in gateway.identity.jwt; allowed: keys, header, open",
		"gateway.identity.trusted_proxies[0]: \"nonsense\"",
		"gateway.notice_url: must be",
		"andon.yaml:10:23: gateway.upstreams[0].wire: unknown provider API \"telnet\"; allowed: openai, anthropic, gemini, all",
		"gateway.upstreams[0].base_url: must be",
		"gateway.upstreams[1].name: another upstream is already named \"u\"",
		"gateway.upstreams[1].base_url: the URL must not contain credentials",
		"gateway.models[0].upstream: unknown upstream \"nope\"; allowed: u",
		"gateway.models[0].fallback: unknown model \"zz\"",
		"gateway.models[1].name: the name \"a\" is already used for model a",
		"gateway.models[1].on_stale: unknown value \"explode\"; allowed: hold, refuse, fallback",
		"gateway.models[2].fallback: ...its own",
		"gateway.models[3].on_stale: the value fallback requires a fallback model",
		"sim.listen: the address 127.0.0.1:8081 is already used by gateway.admin",
	} {
		if !wordstest.Contains(err.Error(), want) {
			t.Errorf("missing: %s", want)
		}
	}
	if strings.Contains(err.Error(), ":pw") {
		t.Error("a password is shown")
	}
	if t.Failed() {
		t.Logf("got:\n%v", err)
	}
}

func TestCheck_MemoryLimitsHaveAMinimum(t *testing.T) {
	for _, tc := range []struct{ setting, least, tooSmall string }{
		{"control.history_memory", "1MiB", "1023KiB"},
		{"control.triggers.memory", "16MiB", "15MiB"},
	} {
		check := func(size string) error {
			c, err := Load(Options{Flags: map[string]string{tc.setting: size}})
			if err != nil {
				t.Fatal(err)
			}
			return c.CheckServe()
		}
		if err := check(tc.least); err != nil && strings.Contains(err.Error(), tc.setting) {
			t.Errorf("%s is refused: %v", tc.least, err)
		}
		want := tc.setting + ": the memory limit " + tc.tooSmall + " is too small; allowed: " + tc.least + " or more"
		if err := check(tc.tooSmall); err == nil || !wordstest.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestHalvesNeedWhatTheyNeed(t *testing.T) {
	c := Default()
	if err := c.CheckServe(); err == nil || !strings.Contains(err.Error(), "gateway.models: no model is configured") {
		t.Errorf("serve without models: %v", err)
	}
	if err := c.CheckControl(); err == nil || !strings.Contains(err.Error(), "control.bus_listen: this setting is missing") {
		t.Errorf("control without a bus: %v", err)
	}
	err := c.CheckGateway()
	if err == nil || !strings.Contains(err.Error(), "gateway.bus: the address of the control plane's message bus is missing") || !strings.Contains(err.Error(), "gateway.trust: the control plane's public key is missing") {
		t.Errorf("gateway without bus and trust: %v", err)
	}
}

// TestAGatewayAloneSimulatesNothing checks that a gateway on its own has no simulated provider,
// whatever the file says.
func TestAGatewayAloneSimulatesNothing(t *testing.T) {
	for listen, want := range map[string]string{"": "http://127.0.0.1:8082", "127.0.0.1:9009": "http://127.0.0.1:9009", "0.0.0.0:9009": "http://127.0.0.1:8082"} {
		c := Default()
		c.Sim.Listen, c.Gateway.Join = listen, "token"
		c.Gateway.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: settings.Simulated}}
		c.Gateway.Models = []settings.Model{{Name: "sim-large", Upstream: "sim"}}
		if err := c.CheckGateway(); err == nil || !strings.Contains(err.Error(), want+" instead, and start the simulator separately: andon serve sim --listen "+strings.TrimPrefix(want, "http://")) || strings.Contains(err.Error(), "Set sim.listen") {
			t.Errorf("%q: %v", listen, err)
		}
		if err := c.CheckControl(); err != nil && strings.Contains(err.Error(), "sim") {
			t.Errorf("control, which calls no provider: %v", err)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(full))
	f.Add([]byte("gateway: {models: [{name: a}, 1, [x]]}\n"))
	f.Add([]byte("? {a: b}\n: c\n"))
	f.Fuzz(func(t *testing.T, data []byte) {
		c := Default()
		if decode(c, "f", data, env(secrets...)) != nil {
			return
		}
		_ = c.CheckServe() // may return an error, but must not panic
		var b bytes.Buffer
		if err := c.Print(&b); err != nil {
			t.Fatal(err)
		}
	})
}

func TestLoad_ReportsAnInvalidPriceOnce(t *testing.T) {
	const file = `
gateway:
  upstreams: [{name: a, wire: openai, base_url: "https://a.example"}]
  models:
    - {name: m, upstream: a, price: {output_per_m: 2, %s}}
`
	for _, price := range []string{
		`input_per_m: -1`,
		`input_per_m: 1, tiers: [{name: fast, input_per_m: -1, output_per_m: 2}]`,
		`input_per_m: 1, tiers: [{above_tokens: -1, input_per_m: 1, output_per_m: 2}]`,
		`input_per_m: 1, multipliers: {us: -1}`,
	} {
		_, err := Load(Options{File: write(t, fmt.Sprintf(file, price)), Lookup: env()})
		if err == nil || !strings.Contains(err.Error(), `"-1" is not`) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v", price, err)
		}
	}
}

func TestPriceIsTwoAmounts(t *testing.T) {
	const file = `
gateway:
  upstreams: [{name: a, wire: openai, base_url: "https://a.example"}]
  models:
    - {name: m, upstream: a, price: %s}
`
	for price, want := range map[string]string{
		`{input_per_m: 2.50, output_per_m: 0}`: "",
		`{input_per_m: 2.5}`:                   "needs both",
		`{output_per_m: 10}`:                   "needs both",
		`{input_per_m: -1, output_per_m: 1}`:   "not an amount",
		`{input_per_m: NaN, output_per_m: 1}`:  "not an amount",
		`{input_per_m: 1e9, output_per_m: 1}`:  "not an amount",
		`{in: 1}`:                              "in",
	} {
		c := Default()
		err := decode(c, "andon.yaml", []byte(fmt.Sprintf(file, price)), func(string) (string, bool) { return "", false })
		if err == nil {
			err = c.Check()
		}
		if want == "" && err != nil || want != "" && (err == nil || !wordstest.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", price, err, want)
		}
		if want == "" {
			if in, ok := c.Gateway.Models[0].Price.InputPerM.Dollars(); !ok || in != 2.5 {
				t.Errorf("read as %v", c.Gateway.Models[0].Price)
			}
		}
	}
}

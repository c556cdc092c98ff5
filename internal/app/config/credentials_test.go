package config

import (
	"slices"
	"strings"
	"testing"

	"andon/internal/lib/credential"
)

const keyed = `control:
  alerts:
    - {url: "https://hooks.example.com/", secret: "${S}"}
gateway:
  upstreams:
    - {name: a, wire: openai, base_url: "https://a.example.com", key: "${K}"}
  models: [{name: m, upstream: a}]
  detectors:
    - {name: d, type: moderation, url: "https://a.example.com/v1", key: "${K}", model: m}
`

func TestCredentialsWithoutWhatIsNoneOfThem(t *testing.T) {
	const secret = "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE="
	load := func(k string) *Config {
		t.Helper()
		c, err := Load(Options{File: write(t, keyed), Lookup: env("K", k, "S", secret+"\r\n")})
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	c := load(" PK\r\n")
	if err := c.CheckServe(); err != nil {
		t.Error(err)
	}
	if c.Gateway.Upstreams[0].Key != "PK" || c.Gateway.Detectors[0].Key != "PK" || c.Control.Alerts[0].Secret != secret {
		t.Errorf("%q %q %q", c.Gateway.Upstreams[0].Key, c.Gateway.Detectors[0].Key, c.Control.Alerts[0].Secret)
	}
	if got := c.Unset(); got != nil {
		t.Errorf("reported as empty: %v", got)
	}
	for _, k := range []string{"PX\nX-Other: 1", "PX\rPX", "PX\x00"} {
		err := load(k).CheckServe()
		if err == nil {
			t.Fatalf("%q is taken", k)
		}
		for _, want := range []string{"andon.yaml:6:71: gateway.upstreams[0].key: the value contains a control character", "andon.yaml:9:73: gateway.detectors[0].key: the value contains a control character"} {
			if !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "PX") {
				t.Errorf("%q: %v; want %s, and nothing of the key", k, err, want)
			}
		}
	}
	c = load("\n")
	if got := c.Unset(); !slices.Equal(got, []string{"gateway.upstreams[0].key", "gateway.detectors[0].key"}) {
		t.Errorf("empty: %v", got)
	}
}

// A gateway that joins before it has providers is told which command writes its file.
func TestAGatewayWithoutProvidersIsToldTheNextStep(t *testing.T) {
	token, err := credential.NewToken("https://control:7070", strings.Repeat("0a", 32), "gw-2").Text()
	if err != nil {
		t.Fatal(err)
	}
	c, err := Load(Options{File: write(t, "gateway: {}\n"), Flags: map[string]string{"gateway.join": token}})
	if err != nil {
		t.Fatal(err)
	}
	if err := c.CheckGateway(); err == nil || !strings.Contains(err.Error(), "gateway.upstreams: no provider is configured") || !strings.Contains(err.Error(), "andon config init --gateway gw-2\n") || strings.Contains(err.Error(), token) {
		t.Error(err)
	}
}

package config

import "testing"

func TestLoad_FalseMeansOff(t *testing.T) {
	t.Parallel()
	const file = `control: {tls: {mode: false}, bus_tls: {mode: false}, reports: {tls: {mode: false}}}
sim: {tls: {mode: false}}
gateway:
  name: false
  tls: {mode: false}
  admin_tls: {mode: false}
  ext_proc: {listen: "0.0.0.0:8083", tls: {mode: false}}
  system_prompts: false
  identity: {headers: {org: false, user: false, key: false, tier: false, attributes: false}}
`
	c, err := Load(Options{File: write(t, file), Lookup: env()})
	if err == nil {
		err = c.Check()
	}
	if err != nil {
		t.Fatal(err)
	}
	g, headers := &c.Gateway, c.Gateway.Identity.Headers
	for i, value := range []string{c.Control.TLS.Mode, c.Control.BusTLS.Mode, c.Control.Reports.TLS.Mode, c.Sim.TLS.Mode, g.TLS.Mode,
		g.AdminTLS.Mode, g.ExtProc.TLS.Mode, g.SystemPrompts, headers.Org, headers.User, headers.Key, headers.Tier, headers.Attributes} {
		if value != "off" {
			t.Errorf("setting %d is %q", i, value)
		}
	}
	if g.Name != "false" {
		t.Errorf("the name has become %q", g.Name)
	}
}

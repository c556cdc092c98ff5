package config

import (
	"strings"
	"testing"
)

func TestBusClient(t *testing.T) {
	t.Parallel()
	for client, valid := range map[BusClient]bool{
		{CA: "ca", User: "u", Password: "p"}:         true,
		{Cert: "c", Key: "k", Credentials: "f"}:      true,
		{Cert: "c"}:                                  false,
		{Password: "p"}:                              false,
		{User: "u", Password: "p", Credentials: "f"}: false,
	} {
		c := Default()
		c.Control.Bus, c.Control.BusClient = "tls://a:4222, tls://b:4222", client
		if err := c.CheckControl(); (err == nil) != valid {
			t.Errorf("%+v: %v", client, err)
		}
		if c.Control.Bus, c.Control.BusListen = "embedded", "127.0.0.1:4222"; c.CheckControl() == nil {
			t.Errorf("%+v is accepted with the embedded bus", client)
		}
	}
	if shown := Redact("control.bus_client.password", "secret") + Redact("control.bus", "tls://a, tls://u:secret@b"); strings.Contains(shown, "secret") {
		t.Error(shown)
	}
}

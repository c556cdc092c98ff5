package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestStore_Check(t *testing.T) {
	t.Parallel()
	for _, x := range []struct{ key, advertise, want string }{
		{strings.Repeat("k", 32), "https://control-1.example.com:7070/", "<nil>"},
		{strings.Repeat("k", 31), "", "control.store_key"},
		{"", "control-1:7070", "control.advertise"},
		{"", "https://control-1/api", "control.advertise"},
		{"", "https://0.0.0.0:7070", "control.advertise"},
		{"", "http://control-1:7070", "control.advertise"},
	} {
		c := Default()
		c.Control.Store, c.Control.StoreKey, c.Control.Advertise, c.Control.TLS.Mode = "postgres://db/andon", x.key, x.advertise, "auto"
		if got := fmt.Sprint(c.Check()); !strings.Contains(got, x.want) {
			t.Errorf("%+v: %s", x, got)
		}
	}
}

func TestStore_RedactsSecrets(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"postgres://u:secret@db/andon", "postgres://u:a,secret@db/andon", "postgres://u:1/secret@db/andon", "postgres://db/andon?password=a@secret", "host=db password = secret"} {
		if got := Redact("control.store", store) + Redact("control.store_key", "secret"); strings.Contains(got, "secret") {
			t.Error(got)
		}
	}
}

package config

import (
	"slices"
	"testing"
)

func TestLoad_OriginsReplaceTheDefault(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		`gateway: {name: gw-2}`:                                {"auto"},
		`gateway: {cors: {origins: []}}`:                       nil,
		`gateway: {cors: {origins: ["https://acme.example"]}}`: {"https://acme.example"},
	} {
		c, err := Load(Options{File: write(t, text), Lookup: env()})
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Gateway.CORS.Origins; !slices.Equal(got, want) {
			t.Errorf("%s gives the origins %q, want %q", text, got, want)
		}
	}
}

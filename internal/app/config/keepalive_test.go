package config

import (
	"strings"
	"testing"

	"andon/internal/lib/words/wordstest"
)

const (
	noEffectWarning = "gateway.early_keep_alive: ...no effect...Set gateway.keep_alive"
)

var earlyKeepAliveCases = map[string]struct {
	gateway     string // the members of the file's gateway section
	environment []string
	flags       map[string]string
	want        bool
	warning     string
}{
	"neither setting":           {},
	"only an interval":          {gateway: "keep_alive: 1s"},
	"on with an interval":       {gateway: "keep_alive: 1s, early_keep_alive: true", want: true},
	"off with an interval":      {gateway: "keep_alive: 1s, early_keep_alive: false"},
	"on without an interval":    {gateway: "early_keep_alive: true", want: true},
	"no keep-alives":            {gateway: "keep_alive: 0"},
	"on without keep-alives":    {gateway: "keep_alive: 0, early_keep_alive: true", want: true, warning: noEffectWarning},
	"observe mode":              {gateway: "keep_alive: 1s, mode: observe"},
	"an interval in a variable": {environment: []string{"ANDON_GATEWAY_KEEP_ALIVE", "1s"}},
	"an interval in a flag":     {flags: map[string]string{keepAlivePath: "1s"}},
	"off in a variable":         {gateway: "keep_alive: 1s", environment: []string{"ANDON_GATEWAY_EARLY_KEEP_ALIVE", "false"}},
	"off in a flag":             {gateway: "early_keep_alive: true", flags: map[string]string{earlyKeepAlivePath: "false"}},
}

// loadGatewaySection loads a file that has only these members of the gateway section, and the other sources of o.
func loadGatewaySection(t *testing.T, members string, o Options) *Config {
	t.Helper()
	o.File = write(t, "gateway: {"+members+"}")
	c, err := Load(o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func printToString(t *testing.T, c *Config) string {
	t.Helper()
	var text strings.Builder
	if err := c.Print(&text); err != nil {
		t.Fatal(err)
	}
	return text.String()
}

func TestEarlyKeepAlive_ValueAndWarning(t *testing.T) {
	t.Parallel()
	for name, tc := range earlyKeepAliveCases {
		t.Run(name, func(t *testing.T) {
			c := loadGatewaySection(t, tc.gateway, Options{Lookup: env(tc.environment...), Flags: tc.flags})
			if c.Gateway.EarlyKeepAlive != tc.want {
				t.Errorf("early_keep_alive is %v, want %v", c.Gateway.EarlyKeepAlive, tc.want)
			}
			warnings := c.Warnings()
			if tc.warning == "" && len(warnings) > 0 {
				t.Errorf("unexpected warnings: %v", warnings)
			}
			if tc.warning != "" && (len(warnings) != 1 || !wordstest.Contains(warnings[0].Error(), tc.warning)) {
				t.Errorf("the warnings are %v, want only %q", warnings, tc.warning)
			}
		})
	}
}

func TestEarlyKeepAlive_MustBeTrueOrFalse(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"15s", "maybe", ""} {
		_, err := Load(Options{File: write(t, "gateway:\n  early_keep_alive: "+value+"\n")})
		if err == nil || !wordstest.Contains(err.Error(), "gateway.early_keep_alive...Use true or false") {
			t.Errorf("the value %q gives the error %v", value, err)
		}
	}
}

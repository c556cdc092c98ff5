package config

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"andon/internal/lib/words/wordstest"
)

const (
	impliedWarning  = "gateway.keep_alive: ...status 200...Set gateway.early_keep_alive to false...or to true"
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
	"only an interval":          {gateway: "keep_alive: 1s", want: true, warning: impliedWarning},
	"only the default interval": {gateway: "keep_alive: 15s", want: true, warning: impliedWarning},
	"on with an interval":       {gateway: "keep_alive: 1s, early_keep_alive: true", want: true},
	"off with an interval":      {gateway: "keep_alive: 1s, early_keep_alive: false"},
	"on without an interval":    {gateway: "early_keep_alive: true", want: true},
	"no keep-alives":            {gateway: "keep_alive: 0"},
	"on without keep-alives":    {gateway: "keep_alive: 0, early_keep_alive: true", want: true, warning: noEffectWarning},
	"observe mode":              {gateway: "keep_alive: 1s, mode: observe", want: true},
	"an interval in a variable": {environment: []string{"ANDON_GATEWAY_KEEP_ALIVE", "1s"}, want: true, warning: impliedWarning},
	"an interval in a flag":     {flags: map[string]string{keepAlivePath: "1s"}, want: true, warning: impliedWarning},
	"off in a variable":         {gateway: "keep_alive: 1s", environment: []string{"ANDON_GATEWAY_EARLY_KEEP_ALIVE", "false"}},
	"off in a flag":             {gateway: "early_keep_alive: true", flags: map[string]string{earlyKeepAlivePath: "false"}},
	"an empty variable":         {gateway: "keep_alive: 1s", environment: []string{"ANDON_GATEWAY_EARLY_KEEP_ALIVE", ""}, want: true, warning: impliedWarning},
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

func TestEarlyKeepAlive_PrintedFileBehavesLikeTheOriginal(t *testing.T) {
	t.Parallel()
	sources := regexp.MustCompile(`(?m) +# .*$`)
	for name, tc := range earlyKeepAliveCases {
		t.Run(name, func(t *testing.T) {
			original := loadGatewaySection(t, tc.gateway, Options{Lookup: env(tc.environment...), Flags: tc.flags})
			printed := printToString(t, original)
			copied, err := Load(Options{File: write(t, printed)})
			if err != nil {
				t.Fatal(err)
			}
			if copied.Gateway.EarlyKeepAlive != tc.want {
				t.Errorf("in the printed file, early_keep_alive is %v, want %v", copied.Gateway.EarlyKeepAlive, tc.want)
			}
			if warnings := copied.Warnings(); len(warnings) > 0 && tc.warning != noEffectWarning {
				t.Errorf("the printed file has the warnings %v", warnings)
			}
			again := printToString(t, copied)
			if sources.ReplaceAllString(again, "") != sources.ReplaceAllString(printed, "") {
				t.Errorf("the printed file\n%s\nis printed as\n%s", printed, again)
			}
		})
	}
}

func TestEarlyKeepAlive_ImpliedValueIsNotCalledTheDefault(t *testing.T) {
	t.Parallel()
	for members, want := range map[string]string{"": "default", "keep_alive: 1s": "implied by gateway.keep_alive"} {
		got := loadGatewaySection(t, members, Options{}).Source(earlyKeepAlivePath)
		if got != want {
			t.Errorf("with %q, the source is %q, want %q", members, got, want)
		}
	}
}

// A reload asks for a restart if Changed lists the setting.
func TestEarlyKeepAlive_ChangesOnlyWithItsEffect(t *testing.T) {
	t.Parallel()
	running := loadGatewaySection(t, "keep_alive: 15s", Options{})
	for members, want := range map[string][]string{
		"keep_alive: 15s, early_keep_alive: true":  nil,
		"keep_alive: 15s, early_keep_alive: false": {earlyKeepAlivePath},
		"": {earlyKeepAlivePath},
	} {
		got := running.Changed(loadGatewaySection(t, members, Options{}))
		if !slices.Equal(got, want) {
			t.Errorf("with %q, the changes are %v, want %v", members, got, want)
		}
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

package gateway

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/gateway/settings"
	"andon/internal/lib/sensitive"
	"andon/internal/lib/testx/bubble"
)

func TestBuiltin_RedactsOnEveryAPI(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		p := newPlane(t)
		g := p.start(startSim(t), nil)
		for _, direction := range []string{"input", "output"} {
			for _, name := range sensitive.Names {
				id := p.apply(1, `{"kind":"capability","params":{"filter":{"direction":"`+direction+`","detector":"`+name+`","action":"redact"}},"scope":{"all":true},"reason":"test"}`)
				for _, w := range spoken {
					ask := func(text string) []string {
						text = `sim: text="` + text + `"`
						return []string{strings.Join(openStream(t, g, w.path, said(w.stream, text)).rest(t), ""), send(t, g, w.plainPath, said(w.plain, text)).body}
					}
					for _, got := range ask("use " + sensitive.MakeExample(name) + " and not 4111 1111 1111 1112") {
						if !strings.Contains(got+joined(got), "use [removed] and not 4111 1111 1111 1112") {
							t.Errorf("%s in the %s of %s: %s", name, direction, w.name, got)
						}
					}
					for _, got := range ask("-----BEGIN " + "PRIVATE KEY----- " + strings.Repeat("abcdefgh", 40)) {
						if strings.Contains(got, "abcdefgh") == (name == sensitive.Secrets) {
							t.Errorf("%s with a private key in the %s of %s: %s", name, direction, w.name, got)
						}
					}
				}
				p.lift(1, id)
			}
		}
	})
}

func TestBuiltin_ConfiguredEntryReplacesTheDefault(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for _, d := range []settings.Detector{{Name: "secrets", Type: settings.Builtin}, {Name: "secrets", Type: "moderation", URL: "http://127.0.0.1:1", Model: "m"}} {
			k := newPlane(t).start(startSim(t), func(c *Config) { c.Detectors = []settings.Detector{d} }).catalog()
			rule, err := k.CompileFilter("c-1", &correction.Filter{Detector: "secrets"})
			if err != nil || len(k.Monitors) != 0 || (rule.Set != nil) != (d.Type == settings.Builtin) {
				t.Errorf("%s: %d monitors, %+v, %v", d.Type, len(k.Monitors), rule, err)
			}
		}
	})
}

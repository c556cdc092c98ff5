package cli

import (
	"strings"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestStop_SaysFirstThatNoSessionMatches(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		const stop = `{"id":"c-1","revision":7,"state":"active","kind":"stop","params":{"level":"L3"},
		"scope":{"sessions":["run-1"],"orgs":["acme"]},"warnings":[{"code":"unknown_session","detail":"Check the ID."}]}`
		f := newFake(t).on("POST /corrections", 201, stop).on("GET /corrections/c-1", 200, effectOf("synced", "2026-11-20T12:00:00.0032Z"))
		r := f.run(t, "stop", "--session", "run-1", "--org", "acme", "--reason", "r")
		r.want(t, 0, "Check the ID.")
		if !strings.HasPrefix(r.out, "No known agent session matches") || strings.Contains(r.out, "Stopped") {
			t.Error(r.out)
		}
	})
}

func TestPreview_DoesNotRecommendAnUnknownName(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for code, wantsNext := range map[string]bool{"unknown_tool": false, "unknown_version": false, "unknown_session": false, "terms": true} {
			f := newFake(t).on("POST /corrections/preview", 200, `{"warnings":[{"code":"`+code+`","detail":"A warning."}]}`)
			r := f.run(t, "stop", "sim-large", "--preview")
			r.want(t, 0, "A warning.")
			text := r.out + r.err
			if strings.Contains(text, "next: andon stop") != wantsNext || strings.Contains(text, "Check the name") == wantsNext {
				t.Errorf("with %s: %s", code, text)
			}
		}
	})
}

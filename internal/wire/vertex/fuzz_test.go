package vertex

import (
	"strings"
	"testing"

	"andon/internal/wire"
)

// FuzzMatch checks that a path belongs to at most one wire, and that the path which goes to Vertex AI has the
// configured project, location and model, whatever the caller named.
func FuzzMatch(f *testing.F) {
	for _, resource := range []string{
		googleModels + "gemini-x:streamGenerateContent", googleModels + "text-embedding%2D5:predict", endpoints + "12:countTokens",
		anthropicModels + "claude-x@20260101:rawPredict", anthropicModels + "count-tokens:rawPredict", endpoints + "openapi/chat/completions",
	} {
		f.Add("/v1/projects/globex/locations/global/"+resource, "")
		f.Add("/v1beta1/"+resource, "alt=sse")
	}
	f.Fuzz(func(t *testing.T, path, query string) {
		for _, w := range []wire.Wire{Gemini, Anthropic, OpenAI} {
			rt, ok := w.Match("POST", path, query, nil)
			if !ok {
				continue
			}
			if ForPath(path) != w {
				t.Fatalf("%q is a route of %s, but belongs to another wire", path, rt.API)
			}
			sent := Path(rt, path, "acme", "europe-west4", "other")
			again, ok := w.Match("POST", sent, query, nil)
			if !ok || again.API != rt.API || again.Stream != rt.Stream || rt.ModelPath.End > 0 && again.Model != "other" {
				t.Fatalf("%q is %+v, but is sent as %q, which is %+v", path, rt, sent, again)
			}
			if _, rest, _ := strings.Cut(sent[1:], "/"); !strings.HasPrefix(rest, "projects/acme/locations/europe-west4/") {
				t.Fatalf("%q is sent as %q", path, sent)
			}
		}
	})
}

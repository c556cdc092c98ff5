//go:build real

package realtest

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"andon/internal/wire/wires"
)

// TestSDKRoutes_ServedOrRefusedWithAReason downloads the newest SDKs on every run. If it finds a new route, either
// serve it (internal/wire/README.md), or add its family to internal/wire/wires/unserved.go.
func TestSDKRoutes_ServedOrRefusedWithAReason(t *testing.T) {
	bin, packages := pythonEnvironment(t, "pip", "pip"), t.TempDir()
	runInstaller(t, "the providers' SDKs", bin+"/pip", "install", "-q", "--no-compile", "--no-deps", "--target", packages,
		"openai", "anthropic", "google-genai")
	routes, err := exec.Command(bin+"/python", "testdata/sdkroutes.py", packages).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, lastLines(string(routes), 10))
	}
	a := startAndon(t, "gateway:\n"+tracedModels)
	for _, sdk := range []struct{ name, wire, header, errorShape string }{
		{"openai", "openai", "X-Stainless-Lang", `"param":null,"code":`},
		{"anthropic", "anthropic", "Anthropic-Version", `"type":"not_found_error"`},
		{"google-genai", "gemini", "X-Goog-Api-Client", `"status":"NOT_FOUND"`},
	} {
		served, refused := 0, 0
		for line := range strings.Lines(string(routes)) {
			fields := strings.Fields(line)
			if fields[0] != sdk.name {
				continue
			}
			method, path := fields[1], strings.ReplaceAll(fields[2], "{}", "id-1")
			// Without a key, a route that is served gets 401, and nothing reaches a provider.
			r := send(t, method, a.gateway+path, "", map[string]string{sdk.header: "1"})
			w, route, _ := wires.Match(method, path, "", http.Header{sdk.header: {"1"}}.Get)
			switch {
			case r.status == http.StatusNotFound && strings.Contains(r.body, "route_not_served") && strings.Contains(r.body, sdk.errorShape):
				refused++
			case r.status != http.StatusUnauthorized:
				t.Errorf("%s %s is neither served nor refused with a reason: %d %s", method, path, r.status, r.body)
			case w.Name() != sdk.wire || route.ID != "" && route.ID != "id-1":
				t.Errorf("%s %s is mistaken for the object %q of %s", method, path, route.ID, route.API)
			default:
				served++
			}
		}
		t.Logf("%s: %d routes are served, %d are refused with a reason", sdk.name, served, refused)
		if served < 50 {
			t.Errorf("Too few routes of %s were found. Adapt sdkroutes.py to its source.", sdk.name)
		}
	}
}

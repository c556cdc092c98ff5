package driver

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/netx"
)

func TestHTTP_ReportsOnlyWhatItCanTell(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/redirect":
			http.Redirect(w, r, "/off", http.StatusTemporaryRedirect)
		case "/broken":
			panic(http.ErrAbortHandler)
		case "/huge":
			_, _ = io.WriteString(w, "off"+strings.Repeat(" ", maxResponse)+"live")
		default:
			_, _ = io.WriteString(w, r.URL.Path+r.Header.Get("Authorization"))
		}
	}))
	defer server.Close()
	for path, want := range map[string]api.ActuatorState{"off": "disabled", "live": "enabled",
		"off-live": "unknown", "neither": "unknown", "redirect": "unknown", "broken": "unknown", "huge": "unknown"} {
		r := Request{URL: server.URL + "/" + path + "?key=SECRET", Headers: map[string]string{"authorization": "SECRET"}}
		d := New(netx.Network{}, &Settings{HTTP: HTTP{Disable: r, Check: r, DisabledWhen: `status == 200 && body.contains("off")`, EnabledWhen: `body.contains("live")`}})
		got, _, err := d.Observe(t.Context(), nil)
		if got != want || (err != nil) != (want == "unknown") || err != nil && strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: got %s, %v; want %s", path, got, err, want)
		}
		if err := d.Disable(t.Context(), "key"); (err != nil) != (path == "redirect" || path == "broken") {
			t.Errorf("%s: disabling returned %v", path, err)
		}
	}
}

func TestHTTP_UsesTheOutgoingProxy(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Host != "flags.acme.invalid" {
			http.Error(w, "The proxy cannot reach this host.", http.StatusServiceUnavailable)
			return
		}
		http.NotFound(w, r)
	}))
	defer proxy.Close()
	t.Setenv("HTTP_PROXY", proxy.URL)
	t.Setenv("NO_PROXY", "none.invalid")
	for host, want := range map[string]api.ActuatorState{"flags.acme.invalid": "disabled", "other.acme.invalid": "unknown"} {
		d := New(netx.Network{}, &Settings{HTTP: HTTP{Check: Request{URL: "http://" + host}, DisabledWhen: "status != 200", EnabledWhen: "status == 200"}})
		got, _, err := d.Observe(t.Context(), nil)
		if got != want || err != nil && !strings.Contains(err.Error(), "NO_PROXY") {
			t.Errorf("%s: got %s, %v; want %s", host, got, err, want)
		}
	}
}

func TestCommand_StateAndSnapshot(t *testing.T) {
	t.Setenv("INHERITED", "value")
	for _, c := range []struct{ script, state, snapshot string }{
		{"echo disabled$INHERITED", "disabled", ""},
		{"echo enabled; echo workers=3", "enabled", "workers=3\n"},
		{"echo enabled; printf %20000s", "enabled", strings.Repeat(" ", maxSnapshot)},
		{"echo disabled; exit 1", "unknown", ""},
		{"echo not disabled", "unknown", ""},
	} {
		file := filepath.Join(t.TempDir(), "input")
		d := New(netx.Network{}, &Settings{Command: Command{Check: []string{"/bin/sh", "-c", c.script}, Enable: []string{"tee", file}}})
		state, snapshot, _ := d.Observe(t.Context(), nil)
		err := d.Enable(t.Context(), "", snapshot)
		if input, _ := os.ReadFile(file); err != nil || string(state) != c.state || string(input) != c.snapshot {
			t.Errorf("%s: got %s, %q, %v", c.script, state, input, err)
		}
	}
}

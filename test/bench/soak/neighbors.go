package soak

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"

	"andon/test/manual"
	"andon/test/programs"
)

// neighbors are the other systems that Andon calls: a trace collector, a failing provider, a reviewer and a feature flag.
type neighbors struct {
	*httptest.Server
	exports  atomic.Int64 // of spans
	disabled atomic.Bool
}

func (n *neighbors) start() {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/traces", func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		n.exports.Add(1)
	})
	mux.HandleFunc("/failing/", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	mux.HandleFunc("POST /reviewer/", review)
	mux.HandleFunc("POST /flag/{action}", func(_ http.ResponseWriter, r *http.Request) { n.disabled.Store(r.PathValue("action") == "disable") })
	mux.HandleFunc("GET /flag", func(w http.ResponseWriter, _ *http.Request) {
		if n.disabled.Load() {
			w.WriteHeader(http.StatusNotFound)
		}
	})
	n.Server = httptest.NewServer(mux)
}

// findFreePort is for the listeners whose address must be known before they start.
func findFreePort() (string, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	defer l.Close()
	return fmt.Sprint(l.Addr().(*net.TCPAddr).Port), nil
}

// startEnvoy runs Envoy as the manual configures it, between callers and the provider, with the first gateway
// as its processor.
func (f *fleet) startEnvoy(ctx context.Context) error {
	port, err := findFreePort()
	if err != nil {
		return err
	}
	config, err := manual.ReadBlock("docs/integrations/envoy.md", "envoy",
		"0.0.0.0, port_value: 8080", "127.0.0.1, port_value: "+port,
		"10.0.1.1, port_value: 8083", "127.0.0.1, port_value: "+f.processorPort,
		"10.0.2.1, port_value: 8000", "127.0.0.1, port_value: "+f.providerPort)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(f.dir, "envoy.yaml"), []byte(config), 0o600); err != nil {
		return err
	}
	if f.envoy, err = f.start(f.envoyProgram, "envoy", programs.EnvoyArguments("envoy.yaml", 1)...); err != nil {
		return err
	}
	f.envoy.Gateway = "http://127.0.0.1:" + port
	return f.awaitServing(ctx, f.envoy)
}

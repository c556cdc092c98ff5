package main

import (
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"andon/internal/lib/netproxy"
)

func TestExtraCACerts_AreTrustedByClientsWithoutASetting(t *testing.T) {
	t.Parallel()
	var reached atomic.Bool
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { reached.Store(true) }))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	dir := t.TempDir()
	file := filepath.Join(dir, "ca.pem")
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	run := func(files string) string {
		cmd := exec.Command("andon", "status", "--server", server.URL, "--token", "any")
		cmd.Dir, cmd.Env = dir, append(os.Environ(), "HOME="+dir, netproxy.ExtraCAVariable+"="+files)
		out, _ := cmd.CombinedOutput() // It always fails, because the server is no control plane.
		return string(out)
	}
	if out := run(""); reached.Load() {
		t.Fatalf("The server is trusted without the variable: %s", out)
	}
	if out := run(file + ".missing"); !strings.Contains(out, netproxy.ExtraCAVariable) {
		t.Errorf("The error for a missing file does not name the variable: %s", out)
	}
	if out := run(file); !reached.Load() {
		t.Errorf("The server is not trusted: %s", out)
	}
}

package app

import (
	"net"
	"os"
	"path/filepath"
	"testing"
)

func TestTheFormsKeepTheirAddressUnlessItIsInUse(t *testing.T) {
	file := filepath.Join(t.TempDir(), "dev.json")
	if got := lastFormsAddress(file); got != "" {
		t.Errorf("in the first run: %q", got)
	}
	// A port that is not the test's own could be taken at any moment, so the free one is port 0.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for last, want := range map[string]string{l.Addr().String(): "", "127.0.0.1:0": "127.0.0.1:0"} {
		if err := os.WriteFile(file, []byte(`{"reports":"http://`+last+`"}`), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := lastFormsAddress(file); got != want {
			t.Errorf("after a run on %s: %q", last, got)
		}
	}
}

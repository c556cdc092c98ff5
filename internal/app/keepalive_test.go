package app

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"andon/internal/app/config"
)

func TestEarlyKeepAlives_NeedAnExplicitSetting(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]bool{"gateway: {early_keep_alive: true}": true, "gateway: {keep_alive: 15s}": false} {
		file := filepath.Join(t.TempDir(), "andon.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, err := config.Load(config.Options{File: file, Lookup: func(string) (string, bool) { return "", false }})
		if err != nil {
			t.Fatal(err)
		}
		a := &App{cfg: cfg, parts: Gateway, log: slog.New(slog.DiscardHandler)}
		got, err := a.gatewayConfig()
		if err != nil {
			t.Fatal(err)
		}
		if got.EarlyKeepAlive != want {
			t.Errorf("with %q, EarlyKeepAlive is %v", text, got.EarlyKeepAlive)
		}
	}
}

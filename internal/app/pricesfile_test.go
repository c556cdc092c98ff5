package app

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"andon/internal/app/config"
)

func TestPricesFile_AppliesAndIsReloaded(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "prices.json")
	write := func(text string) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const entry = `{"input_cost_per_token": 2e-06, "output_cost_per_token": 1e-05}`
	write(`{"sim-large": ` + entry + `, "sim-large-2026-01-01": ` + entry + `}`)
	text := strings.Replace(reloadable, "gateway:\n", fmt.Sprintf("gateway:\n  unknown_models: sim-large\n  prices_file: %q\n", file), 1)
	s := serveFile(t, text)
	const limit = `{"kind":"rate","params":{"metric":"spend","amount":"50","window":"24h"},"scope":{"models":["sim-large","sim-small"]},"reason":"a test"}`
	if status, _, body := s.do(http.MethodPost, s.a.ControlURL()+"/api/v1/corrections?wait=10s", s.a.OperatorToken, limit); status != http.StatusCreated {
		t.Fatal(status, body)
	}
	expectUnpriced := func(unpriced ...string) {
		t.Helper()
		for _, model := range []string{"sim-large", "sim-small", "sim-large-2026-01-01", "sim-large-2026-02-02", "unlisted"} {
			if _, body := s.call(model); strings.Contains(body, "andon_no_price") != slices.Contains(unpriced, model) {
				t.Errorf("%s gets %s", model, body)
			}
		}
	}
	expectUnpriced("sim-small", "unlisted")
	done, err := s.reload(t, s.text)
	if err != nil || len(done.Changed) > 0 || len(done.Warnings) != 1 || !strings.Contains(done.Warnings[0], "will refuse sim-small") {
		t.Errorf("a reload without a change: %+v, %v", done, err)
	}

	write(`{"sim-large": ` + entry + `, "openai/sim-small": ` + entry + `, "unlisted": ` + entry + `}`)
	done, err = s.reload(t, s.text)
	if err != nil || !slices.Equal(done.Changed, []string{config.PricesFile}) || len(done.Restart)+len(done.Warnings) > 0 {
		t.Errorf("a reload of new prices: %+v, %v", done, err)
	}
	expectUnpriced()

	write(`{"sim-large": {"input_cost`)
	if _, err = s.reload(t, s.text); err == nil || !strings.Contains(err.Error(), "the text ends before") {
		t.Errorf("a reload of a truncated file: %v", err)
	}
	expectUnpriced()
	cfg, err := config.Load(config.Options{File: s.file})
	if err != nil {
		t.Fatal(err)
	}
	for _, check := range []func() error{cfg.Check, cfg.CheckServe, cfg.CheckGateway} {
		if err := check(); err == nil || !strings.Contains(err.Error(), "the text ends before") {
			t.Errorf("a start with a truncated file: %v", err)
		}
	}
}

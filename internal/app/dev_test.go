package app

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/app/config"
	"andon/internal/gateway/settings"
	"andon/internal/lib/testx/bubble"
)

func TestDev_TheFormsKeepTheirAddressUnlessItIsInUse(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "dev.json")
	if got := readLastFormsAddress(file); got != "" {
		t.Errorf("in the first run: %q", got)
	}
	// A fixed port could be taken at any moment, so the free address has port 0, and the other one is invalid.
	first, err := listenPreferring(t.Context(), bubble.Network(t), "127.0.0.1:0", "no address")
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if err := os.WriteFile(file, []byte(`{"reports":"http://`+first.Addr().String()+`"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	last := readLastFormsAddress(file)
	if last != first.Addr().String() {
		t.Errorf("after a run on %s: %q", first.Addr(), last)
	}
	second, err := listenPreferring(t.Context(), bubble.Network(t), last, "127.0.0.1:0")
	if err != nil {
		t.Fatalf("with the last address in use: %v", err)
	}
	second.Close()
}

func TestServe_RevokesTheSecretsOfATrial(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		trial := install(t)
		if err := trial.a.writeDev(&trial.d); err != nil {
			t.Fatal(err)
		}
		trial.expect("during the trial", http.StatusOK, trial.d.CallerKey, "sim-large")
		if err := trial.a.Stop(bounded(t)); err != nil {
			t.Fatal(err)
		}

		served := install(t, func(cfg *config.Config) { *cfg = *trial.a.cfg })
		served.expect("after the trial", http.StatusUnauthorized, trial.d.CallerKey, "sim-large")
		newToken, err := os.ReadFile(served.a.cfg.Layout().OperatorToken())
		if err != nil {
			t.Fatal(err)
		}
		if served.a.control.TokenValid(trial.d.OperatorToken) || !served.a.control.TokenValid(strings.TrimSpace(string(newToken))) {
			t.Error("only the token in the new operator.token must be valid")
		}
	})
}

func TestCreateDataFolder_HidesOnlyItsOwnFilesFromGit(t *testing.T) {
	t.Parallel()
	for existing, want := range map[string]string{"": "*\n", "dev.json": "*\n", "notes.txt": ""} {
		dir := t.TempDir()
		if existing != "" {
			if err := os.WriteFile(filepath.Join(dir, existing), nil, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if err := createDataFolder(dir); err != nil {
			t.Fatal(err)
		}
		if got, _ := os.ReadFile(filepath.Join(dir, ".gitignore")); string(got) != want {
			t.Errorf("beside %q, the .gitignore has %q, want %q", existing, got, want)
		}
	}
}

func TestDevPrintsCommandsForAConfiguredModel(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		cfg := *in.a.cfg
		cfg.Gateway.Models = []settings.Model{{Name: "own"}}
		var out strings.Builder
		(&App{cfg: &cfg, control: in.a.control}).printDev(&out, &DevFile{})
		in.says(out.String(), `"model":"own"`, "stop own ")
	})
}

func TestDevWarnsIfItsKeyReachesARealProvider(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		in := install(t)
		for url, want := range map[string]bool{settings.Simulated: false, "https://provider.example/v1": true} {
			cfg := *in.a.cfg
			cfg.Gateway.Upstreams = []settings.Upstream{{Name: "one", BaseURL: url}}
			var out strings.Builder
			if (&App{cfg: &cfg, control: in.a.control}).printDev(&out, &DevFile{}); strings.Contains(out.String(), "warning: ") != want {
				t.Errorf("%s: %s", url, &out)
			}
		}
	})
}

func TestDevServesAgentHooksOnlyIfAsked(t *testing.T) {
	t.Parallel()
	for hooks, want := range map[string]settings.Hooks{
		"{}":                             {},
		"{agents: true, precheck: true}": {Agents: true, Precheck: true},
		"{agents: true}":                 {Agents: true},
		"{agents: false}":                {},
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "andon.yaml")
		if err := os.WriteFile(file, []byte("data: "+dir+"\ngateway: {hooks: "+hooks+"}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg, err := config.Load(config.Options{File: file, Lookup: func(string) (string, bool) { return "", false }})
		if err != nil {
			t.Fatal(err)
		}
		if err := cfg.CheckServe(); (err == nil) != cfg.Gateway.Hooks.Agents {
			t.Errorf("serve with hooks: %s and no models: %v", hooks, err)
		}
		err = devConfig(cfg)
		if got := cfg.Gateway.Hooks; err != nil || got.Agents != want.Agents || got.Precheck != want.Precheck {
			t.Errorf("dev with hooks: %s: got %+v, %v", hooks, got, err)
		}
	}
}

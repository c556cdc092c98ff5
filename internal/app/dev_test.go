package app

import (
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

func TestServeWarnsOfTheFolderOfATrial(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		a := install(t).a
		file := a.cfg.Layout().Dev()
		_ = os.Remove(file)
		for _, trial := range []bool{false, true} {
			var out strings.Builder
			if a.printControl(&out); strings.Contains(out.String(), file) != trial {
				t.Errorf("after a trial: %v: %s", trial, &out)
			}
			if err := os.WriteFile(file, []byte("{}"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	})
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

func TestTheWarningAboutATrialNamesEachFileWithItsSecrets(t *testing.T) {
	t.Parallel()
	cfg := local(t)
	if err := os.WriteFile(cfg.Layout().Dev(), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if printTrial(cfg, &out); !strings.Contains(out.String(), cfg.Layout().Dev()) || !strings.Contains(out.String(), cfg.Layout().OperatorToken()) {
		t.Error(out.String())
	}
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

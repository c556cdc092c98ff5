package app

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"andon/internal/app/config"
	"andon/internal/gateway/settings"
	"andon/internal/lib/durable"
	"andon/internal/wire/openai"
	"andon/internal/wire/wires"
	"andon/order"
)

// DevFile is the content of dev.json, which tells tools the addresses and tokens of a running
// `make run`.
type DevFile struct {
	Control       string `json:"control"`
	Gateway       string `json:"gateway"`
	Admin         string `json:"admin"`
	Sim           string `json:"sim"`
	Reports       string `json:"reports"` // the public report form
	Mails         string `json:"mails"`   // what the simulated mail server has received; "": a real one is configured
	OperatorToken string `json:"operator_token"`
	Console       string `json:"console"` // logs in any browser on this machine, as long as `make run` runs
	CallerKey     string `json:"caller_key"`
}

// Dev implements `make run`: everything in one process, with a simulated provider, the models
// sim-large and sim-small, an operator and a caller key. The tokens stay valid when it is
// started again on the same data folder.
func Dev(ctx context.Context, cfg *config.Config, out io.Writer) error {
	lastForms := ""
	if choosesFormsAddress(cfg) {
		lastForms = readLastFormsAddress(cfg.Layout().Dev())
	}
	if err := devConfig(cfg); err != nil {
		return err
	}
	a, err := New(cfg, Control|Gateway|Sim, logger(slog.LevelWarn))
	if err != nil {
		return err
	}
	a.check = devConfig
	a.dev = true
	a.preferredReports = lastForms
	var d DevFile
	a.beforeGateway = func() error {
		d, err = a.devTokens()
		return err
	}
	return run(ctx, a, out, func() error {
		if err := a.awaitReady(ctx); err != nil {
			return err
		}
		if err := a.writeDev(&d); err != nil {
			return err
		}
		a.printDev(out, &d)
		return nil
	})
}

// choosesFormsAddress reports whether the configuration leaves the address of the public forms to `make run`.
func choosesFormsAddress(cfg *config.Config) bool {
	return !cfg.Given("control.reports.listen") && cfg.Control.Reports.Listen == ""
}

// readLastFormsAddress returns the address that the public forms had in the last run, so that the links in
// refusals and notices stay valid. It returns "" if there is none.
func readLastFormsAddress(devFile string) string {
	var last DevFile
	err := durable.ReadJSON(devFile, &last)
	port, isLoopback := strings.CutPrefix(last.Reports, "http://127.0.0.1:")
	if err != nil || !isLoopback {
		return ""
	}
	return "127.0.0.1:" + port
}

// devConfig adds the defaults of `make run` for what the configuration does not set.
func devConfig(cfg *config.Config) error {
	cfg.Sim.Listen = cmp.Or(cfg.Sim.Listen, "127.0.0.1:8082")
	if choosesFormsAddress(cfg) {
		cfg.Control.Reports.Listen = "127.0.0.1:0" // any free port, so that no second installation fails on it
	}
	if !cfg.Given("control.status_page.url") && cfg.Control.StatusPage.URL == "" {
		cfg.Control.StatusPage.URL = "http://" + config.StatusPageListen
	}
	g := &cfg.Gateway
	if len(g.Upstreams) == 0 && len(g.Models) == 0 {
		g.Upstreams = []settings.Upstream{{Name: "sim", Wire: "all", BaseURL: settings.Simulated}}
		g.Models = []settings.Model{
			{Name: "sim-large", Upstream: "sim", Version: "sim-large-1", Versions: []settings.Version{{Version: "sim-large-0"}}, OnStale: "hold", Fallback: "sim-small", Price: settings.Price{TokenRates: settings.TokenRates{InputPerM: "2.50", OutputPerM: "10"}}},
			{Name: "sim-small", Upstream: "sim", Version: "sim-small-1", OnStale: "hold", Price: settings.Price{TokenRates: settings.TokenRates{InputPerM: "0.25", OutputPerM: "1"}}},
		}
	}
	if len(g.EmergencyTrust) == 0 {
		key, err := order.LoadOrCreate(cfg.Layout().EmergencyKey())
		if err != nil {
			return err
		}
		g.EmergencyTrust = []string{key.Public().String()}
	}
	return cfg.CheckServe()
}

// devTokens reads the tokens of the last run, or makes new ones. It runs before the gateway
// starts, so that the gateway's first order already contains the caller key.
func (a *App) devTokens() (DevFile, error) {
	name := a.cfg.Layout().Dev()
	var d DevFile
	err := durable.ReadJSON(name, &d)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return d, fmt.Errorf("cannot read %s (delete the file to get new tokens): %w", name, err)
	}
	d.CallerKey, err = a.callerKey(d.CallerKey)
	return d, err
}

// awaitReady waits until the gateway enforces the current order and the control plane has its
// confirmation. Ready alone is not enough: a gateway that ran before is ready with the order it
// kept, which lacks keys made since. In one process this takes milliseconds. awaitReady does
// not wait for a gateway that refuses its orders; `andon status` shows that.
func (a *App) awaitReady(ctx context.Context) error {
	deadline := time.Now().Add(startBound)
	for {
		ready, why := a.gateway.Ready()
		synced, hope, stands := a.control.Synced(a.cfg.Gateway.Name)
		switch {
		case ready && (synced || !hope), ctx.Err() != nil: // not an error if the user ends it during the start
			return nil
		case time.Now().After(deadline):
			return fmt.Errorf("the gateway did not become ready within %s: %s", startBound, cmp.Or(why, stands))
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// writeDev adds the addresses and the operator token to d and writes dev.json.
func (a *App) writeDev(d *DevFile) error {
	d.Control, d.Gateway, d.Admin, d.Sim, d.OperatorToken = a.ControlURL(), a.GatewayURL(), a.AdminURL(), a.SimURL(), a.OperatorToken
	d.Reports, d.Mails = a.ReportsURL(), a.mails
	d.Console = a.ControlURL() + a.control.LocalLink(firstOperator, true)
	data, err := json.Marshal(d, jsontext.WithIndent("  "))
	if err != nil {
		return fmt.Errorf("cannot write dev.json: %w", err)
	}
	return writePrivate(a.cfg.Layout().Dev(), append(data, '\n'))
}

// writePrivate replaces a file atomically, readable only by its owner.
func writePrivate(name string, data []byte) error {
	return durable.WriteFile(name, data, 0o600)
}

func (a *App) printDev(out io.Writer, d *DevFile) {
	self := os.Args[0]
	if wd, err := os.Getwd(); err == nil {
		if rel, err := filepath.Rel(wd, self); err == nil && filepath.IsAbs(self) && !strings.HasPrefix(rel, "..") {
			self = "./" + rel
		}
	}
	if filepath.Clean(a.cfg.Data) != "andon-data" {
		self += " --dev " + a.cfg.Data
	}
	curl, model := "curl", "MODEL"
	takesChat := func(m settings.Model) bool { return wires.Serves(a.cfg.Gateway.Speaks(&m), openai.Wire.Name()) }
	if all := a.cfg.Gateway.Models; len(all) > 0 {
		model = all[max(0, slices.IndexFunc(all, takesChat))].Name
	}
	if strings.HasPrefix(d.Gateway, "https:") && a.cfg.Gateway.TLS.Mode == "auto" {
		curl += " --cacert " + a.cfg.Layout().CA() + ".crt"
	}
	statusPage := cmp.Or(a.cfg.Control.StatusPage.URL, "off")
	if statusPage == "http://"+config.StatusPageListen {
		statusPage += "  (start it with: andon serve status-page)"
	}
	fmt.Fprintf(out, `Andon is running.
  Console  %s
  Gateway  %s
  API key  %s

The console link logs in the first browser on this machine that opens it.

Details
  OpenAI SDK URL  %s/v1
  Control plane   %s
  Operator token  %s
  Gateway admin   %s
  Simulator       %s
  Report form     %s
  Status page     %s
  Sent email      %s
  Data folder     %s

Send a request:
  %s %s/v1/chat/completions -H "authorization: Bearer %s" \
    -H "content-type: application/json" \
    -d '{"model":"%s","messages":[{"role":"user","content":"hello"}]}'
Stop the model:
  %s stop %s --fallback none --reason "trying a stop" --public-reason "a short test"
See the active corrections:
  %s status

Press Ctrl-C to shut down Andon.
`, a.ControlURL()+a.control.LocalLink(firstOperator, false), d.Gateway, d.CallerKey,
		d.Gateway, d.Control, d.OperatorToken, d.Admin, d.Sim, cmp.Or(d.Reports, "off"), statusPage,
		cmp.Or(d.Mails, "delivered through control.notices.smtp"), a.cfg.Data,
		curl, d.Gateway, d.CallerKey, model, self, model, self)
	if slices.ContainsFunc(a.cfg.Gateway.Upstreams, func(u settings.Upstream) bool { return u.BaseURL != settings.Simulated }) {
		fmt.Fprint(out, "warning: Your configuration includes real providers, and anyone with the API key above can send requests to them.\n")
	}
}

// revokeTrial ends the API key and the operator's token that `andon dev` has printed, if it has used the data folder.
// They may be in a terminal's history or a screenshot, and would now reach real providers.
func (a *App) revokeTrial() error {
	name := a.cfg.Layout().Dev()
	var trial DevFile
	err := durable.ReadJSON(name, &trial)
	if a.dev || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("cannot read %s, so the secrets of an earlier trial cannot be revoked. Use another data folder: %w", name, err)
	}
	sum := sha256.Sum256([]byte(trial.CallerKey))
	if err := a.control.RevokeKey(hex.EncodeToString(sum[:]), "a trial has printed this API key"); err != nil {
		return err
	}
	if a.control.TokenValid(trial.OperatorToken) {
		token, err := a.control.ReplaceToken(firstOperator)
		if err != nil {
			return err
		}
		if err := writePrivate(a.cfg.Layout().OperatorToken(), []byte(token+"\n")); err != nil {
			return err
		}
	}
	a.hasRevokedTrial = true
	return os.Remove(name)
}

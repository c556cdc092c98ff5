package app

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/api"
	"andon/internal/app/peer"
	"andon/internal/console"
	"andon/internal/control"
	"andon/internal/control/core"
	"andon/internal/control/execution/callers"
	"andon/internal/domain/controlconfig"
	"andon/internal/domain/people"
	"andon/internal/domain/people/passkey"
	"andon/internal/gateway"
	"andon/internal/gateway/settings"
	"andon/internal/lib/bus"
	"andon/internal/lib/bus/embedded"
	"andon/internal/lib/credential"
	"andon/internal/lib/keyfile"
	"andon/internal/lib/textfile"
	"andon/internal/lib/usagetable"
	"andon/order"
)

// firstOperator is the name of the operator that a new installation gets.
const firstOperator = "first"

func (a *App) startControl(ctx context.Context) error {
	l := a.cfg.Layout()
	if err := errors.Join(unfinished(l), checkNotNode(l)); err != nil {
		return err
	}
	if a.bus == nil { // first, since the gateway needs it even if the control plane fails
		var err error
		if a.bus, err = a.startBus(); err != nil {
			return err
		}
		a.stops = append(a.stops, stop{"control plane's bus", func(context.Context) error { a.bus.Close(); return nil }, true})
	}
	a.opening.Lock()
	opened := sync.OnceFunc(a.opening.Unlock)
	defer opened()
	if a.server != nil {
		if err := a.server.Listen(); err != nil {
			return err
		}
	}
	record, ledgerKey, rekeyed, err := a.openLedger(l)
	if err != nil {
		return err
	}
	a.onStop("ledger", func(context.Context) error { return record.Close() })
	cc, err := a.configureControl(ctx)
	if err != nil {
		return err
	}
	restored, taken, err := a.restored(l)
	if err != nil {
		return err
	}
	cc.Bus, cc.Store, cc.Restored = a.bus, a.store, restored
	cc.Usage = usagetable.OpenFile(l.Usage())
	cc.Log, cc.LedgerFile, cc.LedgerKey, cc.Rekeyed = record, l.Ledger(), ledgerKey, rekeyed
	var router *peer.Router // nil unless the API has opened early
	cc.State, err = a.openStateWhile(ctx, record, func(rebuilding context.Context) {
		a.startGatewayEarly(rebuilding)
		if router, _ = a.listenEarly(rebuilding, &cc); router != nil { // Start reports a port that is taken.
			a.takeStops(rebuilding, router, cc, nil, func(*control.Control) { opened() })
		}
	})
	if err != nil {
		return err
	}
	a.onStop("state cache", func(context.Context) error { return cc.State.Close() })
	c, err := control.New(cc)
	if err != nil {
		return err
	}
	a.publishLedgerKey(ledgerKey) // control.New has checked that the ledger leads to it
	if err := taken(); err != nil {
		return err
	}
	a.control = c
	a.configureStatusPage()
	if err := a.makePseudonyms(); err != nil {
		return err
	}
	if err := a.storePseudonyms(a.store); err != nil {
		return err
	}
	if a.pseudonyms != nil {
		c.UsePseudonyms(a.pseudonyms)
	}
	a.admits.Store(c)
	opened()
	if a.server != nil {
		a.server.SetStandby(false) // after takeStops
	}
	if err := a.revokeTrial(); err != nil {
		return err
	}
	if err := a.operator(); err != nil {
		return err
	}
	a.readmit()
	a.onStop("control plane", c.Stop)
	if err := inTime(ctx, c.Start); err != nil {
		return err
	}
	if router != nil {
		router.Lead(map[peer.Site]http.Handler{peer.API: c.Handler()}, func() bool { return true })
	}
	return inTime(ctx, a.startReports)
}

// configureControl returns the settings of a control plane that do not depend on its store.
func (a *App) configureControl(ctx context.Context) (cc core.Config, err error) {
	emergency, err := publicKeys("gateway.emergency_trust", a.cfg.Gateway.EmergencyTrust)
	if err != nil {
		return cc, err
	}
	cc = core.Config{
		Network: a.Network, Now: a.Now, Listen: a.cfg.Control.Listen, Evidence: true,
		OIDC: a.cfg.Control.Issuer(), StepUp: a.cfg.Control.StepUp, Proxies: a.cfg.Control.Proxies(),
		Sessions: people.Span{Idle: a.cfg.Control.Sessions.Idle, Absolute: a.cfg.Control.Sessions.Absolute},
		Source:   a.cfg.Control.OrderKey, OpenSigner: a.openSigner, Emergency: emergency, Models: a.models(), UpstreamNames: a.upstreamNames(),
		Requests:       controlconfig.Requests(a.cfg.Control.Requests),
		NoDefaultCases: !a.cfg.Control.DefaultCases,
		TriggerMemory:  int64(a.cfg.Control.Triggers.Memory), Lease: a.cfg.Gateway.Lease, Logger: a.log, Version: gateway.Version,
	}
	cc.Passkeys = passkey.Verifier{}
	cc.RequirePasskey = a.cfg.Control.RequirePasskey
	cc.PseudonymizeUsers = a.cfg.Control.PseudonymizeUsers
	cc.Probes = a.cfg.Control.Probes.Settings()
	cc.Erasures, cc.Revocations = a.cfg.ErasuresFile(), a.cfg.RevocationsFile()
	cc.Policies = a.cfg.PoliciesFolder()
	cc.LastBackup = a.cfg.Layout().FindLastBackup
	cc.Actuators = a.cfg.Control.Actuators
	cc.UsageSources = a.cfg.Control.ListUsageSources()
	cc.Alerts, cc.URL = a.cfg.Control.Endpoints(), strings.TrimRight(a.cfg.Control.URL, "/")
	cc.Notices = a.cfg.Notices()
	if a.usesSimMail() {
		if cc.Notices.Mail, err = a.startSimMail(ctx); err != nil {
			return cc, err
		}
	}
	cc.Webhooks, cc.Thresholds = a.cfg.Control.Webhooks.Keys(), a.cfg.Control.Thresholds.Limits()
	for _, w := range a.cfg.Control.Witnesses {
		cc.Witnesses = append(cc.Witnesses, core.OutsideWitness{URL: w.URL, Key: w.Key})
	}
	if err := a.controlTLS(&cc); err != nil {
		return cc, err
	}
	if a.parts&Gateway != 0 && a.server != nil && credential.NameValid(a.cfg.Gateway.Name) {
		cc.Local = a.cfg.Gateway.Name
	}
	cc.Pages = addProfiles(a.cfg.Control.Pprof, func(api http.Handler) (http.Handler, error) {
		return console.New(console.Config{API: api, Now: time.Now, Log: a.log, Gateway: a.GatewayURL, ReportForm: a.reportFormURL})
	})
	return cc, nil
}

// usesSimMail reports whether notices go to a simulated mail server.
func (a *App) usesSimMail() bool { return a.dev && a.cfg.Notices().Mail == nil }

// reconfigureControl gives a running control plane the settings that a reload can change.
func (a *App) reconfigureControl(c *control.Control) {
	c.Configure(a.models(), a.upstreamNames())
	c.ConfigureAlerts(a.cfg.Control.Endpoints())
	if a.usesSimMail() {
		return
	}
	if err := c.ConfigureMail(a.cfg.Notices().Mail); err != nil {
		a.log.Error("cannot use the new mail server, so notices still go to the previous one", "error", err)
	}
}

// startBus connects to the external bus, or to the embedded one, which it starts if necessary.
func (a *App) startBus() (*bus.Bus, error) {
	c := &a.cfg.Control
	if c.Bus != "embedded" {
		return a.dialExternalBus(c.Bus, "control", "")
	}
	if a.server == nil {
		if err := a.startEmbeddedBus(); err != nil {
			return nil, err
		}
	}
	return a.server.Connect("control")
}

func (a *App) startEmbeddedBus() error {
	o, err := a.busOptions()
	if err != nil {
		return err
	}
	o.Later = true // a gateway in this process can use the bus even if its port is taken
	if a.node != nil {
		o.Standby, o.NodeToken = true, hex.EncodeToString(deriveKey(a.cfg, "bus"))
	}
	s, err := embedded.Start(o)
	if err != nil {
		return err
	}
	a.server = s
	a.stops = append(a.stops, stop{"bus", func(context.Context) error { s.Close(); return nil }, true})
	return nil
}

func (a *App) models() []api.Model {
	var out []api.Model
	for _, m := range a.cfg.Gateway.Models {
		i := api.Model{Name: m.Name, Version: m.Version, Wire: a.cfg.Gateway.Speaks(&m), Fallback: m.Fallback, Upstream: m.Upstream, Base: m.Base, Aliases: m.Aliases, Price: a.cfg.FindPrice(&m)}
		i.Simulated = slices.ContainsFunc(a.cfg.Gateway.Upstreams, func(u settings.Upstream) bool {
			return u.Name == m.Upstream && u.BaseURL == settings.Simulated
		})
		for _, v := range m.Versions {
			if i.Versions == nil {
				i.Versions = map[string]string{}
			}
			i.Versions[v.Version] = v.Version
		}
		out = append(out, i)
	}
	return out
}

// upstreamNames returns the configured models by their upstream_model.
func (a *App) upstreamNames() map[string][]string {
	names := map[string][]string{}
	for _, m := range a.cfg.Gateway.Models {
		names[m.UpstreamModel] = append(names[m.UpstreamModel], m.Name)
		for _, v := range m.Versions {
			names[v.UpstreamModel] = append(names[v.UpstreamModel], m.Name)
		}
	}
	delete(names, "")
	return names
}

// operator creates the first operator, or reads its token from the data folder. If the token is
// lost, it makes a new one: access to the data folder is access to the installation.
func (a *App) operator() error {
	if token := a.cfg.Control.InitialToken; token != "" && !a.dev { // It never brings back a token or an operator that has ended.
		if a.control.OperatorRemoved(firstOperator) {
			return nil
		}
		_, err := a.control.EnsureOperatorWithToken(firstOperator, token)
		return err
	}
	name := a.cfg.Layout().OperatorToken()
	token, err := a.readOperatorToken()
	if err != nil {
		return err
	}
	if token != "" && a.control.TokenValid(token) {
		a.OperatorToken = token
		return nil
	}
	if !a.dev && a.control.OperatorRemoved(firstOperator) { // another administrator remains, who can be readmitted
		if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			a.log.Warn("cannot delete the token file of a deleted operator; the token no longer works, so you can remove the file yourself", "file", name, "error", err)
		}
		return nil
	}
	token, created, err := a.control.EnsureOperator(firstOperator)
	if err == nil && !created {
		a.log.Warn("the first operator's token was missing or invalid, so Andon wrote a new token to the file", "file", name)
		token, err = a.control.ReplaceToken(firstOperator)
	}
	if err != nil {
		return err
	}
	a.OperatorToken = token
	return writePrivate(name, []byte(token+"\n"))
}

// readOperatorToken returns the first operator's token from the data folder; "" if there is none.
func (a *App) readOperatorToken() (string, error) {
	data, err := keyfile.Read(a.cfg.Layout().OperatorToken())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("cannot read the operator token file: %w", err)
	}
	return strings.TrimSpace(string(data)), nil
}

// readmit gives new enrolment tokens to the operators listed in a file in the data folder. This
// is the way back in when all operators who could approve it have lost their credentials.
// Operators that could not be readmitted stay in the file, so the next start tries them again,
// also after a crash. Errors are logged and do not stop the start.
func (a *App) readmit() {
	name := a.cfg.Layout().Readmit()
	data, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err == nil {
		data, err = textfile.Decode(data)
	}
	var left []string
	for line := range strings.Lines(string(data)) {
		who := strings.TrimSpace(line)
		if who == "" || strings.HasPrefix(who, "#") {
			continue
		}
		if err := a.readmitOne(who); err != nil {
			a.log.Error("cannot restore access for a locked-out operator who is listed in the readmit file", "file", name, "error", err)
			left = append(left, who+"\n")
		}
	}
	switch {
	case err != nil:
	case len(left) == 0:
		err = os.Remove(name)
	default:
		err = writePrivate(name, []byte(strings.Join(left, "")))
	}
	if err != nil {
		a.log.Error("cannot read or update the readmit file, which lists locked-out operators whose access should be restored", "file", name, "error", err)
	}
}

func (a *App) readmitOne(who string) error {
	id, token, err := a.control.Readmit(who)
	if err != nil {
		return err
	}
	file := a.cfg.Layout().Readmitted(id)
	if err := writePrivate(file, []byte(token+"\n")); err != nil {
		return err
	}
	a.log.Warn("ALARM: a locked-out operator was readmitted; give them the enrollment token from the file, then delete the file", "operator", who, "id", id, "file", file)
	return nil
}

// callerKey makes sure that organization acme has a caller key, and returns its secret: kept,
// or a new one if kept is empty or was revoked.
func (a *App) callerKey(kept string) (string, error) {
	if kept != "" {
		err := a.ensureKey(kept)
		if !errors.Is(err, callers.ErrRevoked) {
			return kept, err
		}
	}
	made := order.KeyPrefix + rand.Text()
	return made, a.ensureKey(made)
}

func (a *App) ensureKey(secret string) error {
	sum := sha256.Sum256([]byte(secret))
	_, _, _, err := a.control.EnsureKey(order.Key{Org: "acme", Hash: hex.EncodeToString(sum[:])})
	return err
}

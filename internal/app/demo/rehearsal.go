package demo

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"andon/api"
	"andon/internal/app"
	"andon/internal/ops"
	"andon/internal/sim/mailbox"
	"andon/internal/sim/sink"
	"andon/plan"
)

// upliftEval is the eval of the rehearsal. The dangerous version and the first fix fail it.
//
//go:embed files/uplift.yaml
var upliftEval string

const (
	dangerousVersion = "globex-3-2"
	safeVersion      = "globex-3-4"

	rehearsalRate      = 40  // requests a second
	rehearsalCustomers = 120 // With this many, a stage of 10% is practically never empty.
)

// rehearsalConfig serves the models of the frontier example.
const rehearsalConfig = `data: %q
control:
  listen: 127.0.0.1:0
  notices: {smtp: {server: %q, from: andon@globex.example}}
gateway:
  name: gw-1
  listen: 127.0.0.1:0
  admin: 127.0.0.1:0
  upstreams: [{name: sim, wire: all, base_url: %q, key: unused}]
  models:
    - name: globex-3
      upstream: sim
      version: %[4]s
      upstream_model: %[4]s
      versions: [{version: globex-3-1}, {version: globex-3-3}, {version: %[5]s}]
      aliases: [globex-3-latest]
      fallback: globex-2
      price: {input_per_m: 5, output_per_m: 20}
    - {name: globex-3-distilled, upstream: sim, fallback: globex-2}
    - {name: globex-3-mini, upstream: sim, fallback: globex-2}
    - {name: globex-4-preview, upstream: sim}
    - {name: globex-2, upstream: sim}
`

// joinScript points a shell at the rehearsal, and away from any real installation.
const joinScript = `cd %s
unset ANDON_CONFIG ANDON_CA
export ANDON_SERVER=%s ANDON_DATA=%s
become() {
  case "$1" in
%s    *) echo "Name one of these operators: %s" >&2; return 2 ;;
  esac
}
become safety-1
`

// rehearsalOperators are the operators of the frontier example who act in the guide.
var rehearsalOperators = []api.NewOperator{
	{Name: "safety-1", Role: "responder"},
	{Name: "research-1", Role: "responder"},
	{Name: "commander-1", Role: "commander"},
	{Name: "approver-1", Role: "approver"},
	{Name: "approver-2", Role: "approver"},
}

// These patterns match what the frontier example leaves to each installation.
var (
	exampleWebhook  = regexp.MustCompile(`https://[a-z.-]+\.example[^"\s]*`)
	exampleGateways = regexp.MustCompile(`gateways: \[.*?\]`)
)

// rehearsal is an installation under the frontier example's plan, in which the user handles the incident.
type rehearsal struct {
	player
	controlURL string
	printing   sync.Mutex // Emails can arrive at the same time.
}

// runRehearsal sets up a rehearsal, and keeps it running until ctx ends.
func runRehearsal(ctx context.Context, o Options) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	r := &rehearsal{
		scale:        fullScale,
		screen:       &screen{out: o.Out, color: o.Colour, onError: cancel},
		installation: &installation{}}
	defer func() {
		cancel()
		r.callers.waitForRequests()
		err = errors.Join(err, r.stopAll())
	}()
	for _, step := range []func(context.Context) error{r.startServers, r.addTeam, r.addCustomers, r.applyExamplePlan, r.startTraffic} {
		if err := step(ctx); err != nil {
			return r.addLogToError(fmt.Errorf("cannot set up the rehearsal: %w", err))
		}
	}
	r.printInstructions()
	<-ctx.Done()
	return nil
}

// startServers starts Andon and the simulators, and writes the files that the user needs.
func (r *rehearsal) startServers(ctx context.Context) error {
	if err := r.createFolder(); err != nil {
		return err
	}
	r.mail.Got = r.printMail
	smtp, err := r.startSimulators(ctx, sink.NewSecret())
	if err != nil {
		return err
	}
	r.webhooks.AnyNotice = true
	formatConfig := func(deployed, other string) string {
		return fmt.Sprintf(rehearsalConfig, r.dataDir("andon-data"), smtp, r.simURL, deployed, other)
	}
	for name, text := range map[string]string{"fixed": formatConfig(safeVersion, dangerousVersion), "uplift": upliftEval} {
		if _, err := r.writeConfig(name, text); err != nil {
			return err
		}
	}
	server, err := r.startApp(ctx, "andon", app.Control|app.Gateway, formatConfig(dangerousVersion, safeVersion))
	if err != nil {
		return err
	}
	r.controlURL = server.ControlURL()
	r.gateways = []string{server.GatewayURL()}
	return r.connectAdmin(server)
}

// scriptFile returns the name of the file with joinScript.
func (r *rehearsal) scriptFile() string { return filepath.Join(r.dir, "join.sh") }

// addTeam creates the operators, and writes the script with which the user acts as each of them.
func (r *rehearsal) addTeam(ctx context.Context) error {
	var cases strings.Builder
	var names []string
	for _, operator := range rehearsalOperators {
		as, err := r.enrollOperator(ctx, operator)
		if err != nil {
			return err
		}
		fmt.Fprintf(&cases, "    %s) export ANDON_TOKEN=%s ;;\n", operator.Name, as.Token)
		names = append(names, operator.Name)
	}
	script := fmt.Sprintf(joinScript,
		quoteForShell(r.dir), r.controlURL, quoteForShell(r.dataDir("andon-data")), cases.String(), strings.Join(names, ", "))
	return os.WriteFile(r.scriptFile(), []byte(script), 0o600)
}

// addCustomers creates an API key for each organization, and lists the keys in keys.txt.
func (r *rehearsal) addCustomers(ctx context.Context) error {
	keys := []api.NewKey{
		{Org: "hospital-network"},
		{Org: "acme"},
		{Org: "acme-labs"},
		{Org: "free"},
		{Org: "initech", Tier: "vetted"},          // It keeps access during the containment.
		{Org: "globex", Surface: "inside-agents"}, // The restoration starts here.
	}
	for i := range rehearsalCustomers {
		keys = append(keys, api.NewKey{Org: fmt.Sprint("customer-", i+1)})
	}
	var users []*user
	var list []byte
	for _, key := range keys {
		created, err := sendCommand(ctx, r.admin, ops.Send(ops.CreateKey, key))
		if err != nil {
			return err
		}
		users = append(users, &user{org: key.Org, key: created.Secret})
		list = fmt.Appendln(list, key.Org, created.Secret)
	}
	r.callers = newTraffic("globex-3", r.gateways, users)
	return os.WriteFile(filepath.Join(r.dir, "keys.txt"), list, 0o600)
}

// applyExamplePlan applies the frontier example, with only its webhook addresses and gateway names changed.
func (r *rehearsal) applyExamplePlan(ctx context.Context) error {
	files, err := plan.Example("frontier", time.Now())
	if err != nil {
		return err
	}
	dir := r.dataDir("plan")
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	for name, text := range files {
		if filepath.Ext(name) == ".yaml" {
			text = exampleWebhook.ReplaceAllLiteral(text, []byte(r.sinkURL+"/"))
			text = exampleGateways.ReplaceAllLiteral(text, []byte("gateways: [gw-1]"))
		}
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			return err
		}
	}
	loaded, err := plan.Load(os.DirFS(dir))
	if err != nil {
		return err
	}
	return r.sendPlan(ctx, loaded)
}

// startTraffic makes the customers send requests, and returns when each has been served.
func (r *rehearsal) startTraffic(ctx context.Context) error {
	if err := r.awaitSynced(ctx); err != nil {
		return err
	}
	users := r.callers.users
	r.callers.sendAtRate(ctx, users, ordinaryPrompt, func(time.Duration) int { return rehearsalRate })
	_, err := r.awaitCounts(ctx, "every customer is served", func(c *counts) error {
		return notYetUnless(len(c.served) == len(users), "%d customers were served", len(c.served))
	})
	return err
}

// printInstructions tells the user how to take part.
func (r *rehearsal) printInstructions() {
	r.printing.Lock()
	defer r.printing.Unlock()
	r.printHeading("Andon rehearsal: withdraw a dangerous model")
	r.printText("Andon is running with the frontier example's plan. The models and the customers are simulated.")
	r.printLiteral("Console   " + r.consoleURL)
	r.printLiteral("Gateway   " + r.gateways[0] + " (the API keys are in keys.txt)")
	r.printLiteral("Webhooks  " + r.sinkURL + "/_sink/requests")
	r.printText(`Run this in another terminal, and then follow the guide "Rehearse a withdrawal with a team" there:`)
	r.printLiteral(". " + quoteForShell(r.scriptFile()))
	r.printText("To act as another operator, run for example:")
	r.printLiteral("become commander-1")
	r.printText("Emails appear below, and never leave this machine.")
	r.printText("Press Ctrl-C to stop the rehearsal and delete its files.")
}

// printMail shows an email that Andon has sent.
func (r *rehearsal) printMail(mail mailbox.Mail) {
	r.printing.Lock()
	defer r.printing.Unlock()
	r.printHeading("\nEmail to " + strings.Join(mail.To, ", ") + ": " + mail.Subject)
	for line := range strings.Lines(mail.Text) {
		r.printLiteral(strings.TrimRight(line, "\r\n"))
	}
}

package drills

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/domain/preparation/drill"
	"andon/internal/ops"
	"andon/order"
)

func (c *command) haltCmd() *cobra.Command {
	var key string
	var to []string
	cmd := &cobra.Command{
		Use: "run", Short: "Measure how fast every gateway enforces a correction", Args: term.NoneBelow,
		Long: `Run a halt drill, which measures how long each gateway takes to enforce a block, a filter, a rate
limit and a stop on each API that it serves. The corrections are real, but apply only to a test caller
in the reserved organization andon-drill. A simulator inside each gateway responds to that caller, so
no provider is contacted. At each hook route, the drill measures the time until a block or a stop
refuses a tool call. A surface's time to halt is that of the slowest gateway that serves it.

The drill fails, with exit code 1, if a gateway is disconnected or takes more than 8 seconds. It does
not start during a SEV-1 or SEV-2 incident, and is aborted if anyone applies a correction. The result
is recorded in the audit log and compared with the previous drill.

With an emergency key, the drill also measures an emergency order, which goes directly to up to 16
gateways. Under "andon dev", Andon finds that key for you.

Each time runs from the control plane's command to the last byte of the test stream, or to the
first refused request for a rate limit. It excludes your own request to the API. If the control
plane cannot reach a gateway directly (control.probes.points), the gateway tests itself, which
adds one network trip. A result is marked as slower if it exceeds the previous one by both 20% and
5 ms.`,
		Example: "  andon plan drills run\n  andon plan drills run --emergency-key emergency.key --to gw-1=http://10.0.0.5:8081",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.runHaltDrill(cmd, key, to) },
	}
	cmd.Flags().StringVar(&key, "emergency-key", "", "`file` with the emergency signing key, to also measure an emergency order")
	cmd.Flags().StringSliceVar(&to, "to", nil, "gateways that get the emergency order, each as NAME=URL of its admin listener (default: the control plane's built-in gateway)")
	return cmd
}

func (c *command) runHaltDrill(cmd *cobra.Command, key string, to []string) error {
	emergency, err := c.emergency(key, to)
	if err != nil {
		return err
	}
	a, err := c.halt(cmd.Context(), emergency)
	problem, isProblem := errors.AsType[*term.Problem](err)
	if key == "" && to == nil && isProblem && strings.HasPrefix(problem.Field, "emergency") {
		a, err = c.halt(cmd.Context(), nil) // the key that was found is not of use here
	}
	if err != nil {
		return err
	}
	return c.conclude(a)
}

// halt runs a halt drill to its end.
func (c *command) halt(ctx context.Context, emergency *api.DrillEmergency) (*answer, error) {
	a, err := c.ask(ctx, ops.Send(ops.StartDrill, api.NewDrill{Emergency: emergency}))
	if err != nil {
		return nil, err
	}
	return c.follow(ctx, a, 100*time.Millisecond, func(*api.Drill) {})
}

// emergency signs the emergency order of a drill. It returns nil if no flag asks for one and the data
// folder has no key.
func (c *command) emergency(key string, to []string) (*api.DrillEmergency, error) {
	example := runHaltDrill.With("--emergency-key", "emergency.key", "--to", "gw-1=http://10.0.0.5:8081")
	x, asked := &api.DrillEmergency{}, key != "" || to != nil
	for _, text := range to {
		name, address, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			return nil, term.Usagef(example, "The --to value %q must have the form NAME=URL, with a gateway's name and admin address.", text)
		}
		x.To = append(x.To, api.DrillAdmin{Gateway: name, URL: address})
	}
	if cl, err := c.Client(); err != nil {
		return nil, err
	} else if here, _ := c.Here(); to == nil && here.Admin != "" && here.Control == cl.Base { // without a data folder there is no default
		x.To = []api.DrillAdmin{{URL: here.Admin}}
	}
	if dir, err := c.DataDir(""); key == "" && err == nil {
		key = config.LayoutOf(dir).EmergencyKey()
	}
	_, err := os.Stat(key) // LoadOrCreate would create a key that no gateway trusts
	switch {
	case !asked && (err != nil || x.To == nil):
		return nil, nil
	case err != nil:
		return nil, term.WithHint(fmt.Errorf("cannot read the emergency signing key: %w", err), example)
	case x.To == nil:
		return nil, term.Usagef(example, "Use --to to specify which gateways get the drill's emergency order.")
	}
	signer, err := order.LoadOrCreate(key)
	if err != nil {
		return nil, err
	}
	e, err := order.NewEmergency("a drill", c.Now(), drill.Lasts, drill.Correction(drill.Emergency, "emergency-"+strings.ToLower(rand.Text()[:8]), c.Now()))
	if err != nil {
		return nil, err
	}
	signed, err := order.Sign(e, signer)
	x.Order = string(signed)
	return x, err
}

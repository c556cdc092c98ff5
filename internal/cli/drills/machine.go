package drills

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/app/config"
	"andon/internal/app/running"
	"andon/internal/cli/term"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

var runMachineDrill = words.NewVerb("drill.run_machine", "plan", "drills", "machine")

// controlName stands for the control plane. No gateway can have that name.
const controlName = "control"

// lookPace is the time between two looks at the gateways.
const lookPace = 200 * time.Millisecond

// loss is a drill in which one process ends.
type loss struct {
	*command
	*result
	name    string
	control bool                 // the process runs the control plane
	before  map[string]api.Point // the gateways that were connected
	others  map[string]bool      // those of other processes that have lost their lease or refused an order since
}

// machineOptions are the flags of andon plan drills machine.
type machineOptions struct {
	data   string
	wait   string
	byHand bool
	yes    bool
}

func (c *command) machineCmd() *cobra.Command {
	var o machineOptions
	cmd := &cobra.Command{
		Use: "machine NAME", Short: "Kill a gateway or the control plane, and check that it recovers", Args: term.Exactly(1),
		Long: `Test crash recovery by killing a process. NAME is a gateway's name, or "control" for the control
plane. This affects real traffic, because requests that are running through the process fail. Andon
does not restart the process, so you or your service manager must.

The drill checks that the process comes back with the latest policy, that the audit log lost no
entries, and that other gateways stayed connected. A halt drill runs before and after.

Andon finds the process through the data folder on this machine. With --by-hand, you kill the process
yourself, on any machine.`,
		Example: "  andon plan drills machine gw-2\n  andon plan drills machine control --by-hand --wait 10m",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.runMachineDrill(cmd, args[0], o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.data, "data", "", term.DataHelp)
	f.StringVar(&o.wait, "wait", "5m", "how long to wait for the process to go down, and then for it to come back")
	f.BoolVar(&o.byHand, "by-hand", false, "wait for you to kill the process or shut down its machine, instead of killing it")
	f.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	term.MustNotBeEmpty(cmd, "data")
	return cmd
}

func (c *command) runMachineDrill(cmd *cobra.Command, target string, o machineOptions) error {
	patience, err := term.Lasting("--wait", o.wait)
	if err != nil {
		return err
	}
	l := &loss{command: c, name: target, before: map[string]api.Point{}, others: map[string]bool{}}
	if err := l.survey(cmd.Context()); err != nil {
		return err
	}
	var p *running.Process
	if !o.byHand {
		p, err = l.process(o.data)
		if err != nil {
			return err
		}
		c.say("This drill kills process %d (%s) immediately. Requests that are running through it will fail.", p.PID, p.Runs)
		if !o.yes && (!c.Interactive || !c.Confirm("Kill the process?")) {
			return errors.New("the drill was not confirmed, so no process was killed; add --yes to skip the confirmation")
		}
	}
	return l.run(cmd.Context(), p, time.Duration(patience))
}

// points returns the gateways by name. It finds the control plane anew, which may have another port now.
func (l *loss) points(ctx context.Context) (map[string]api.Point, error) {
	cl, err := l.Client()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	cl.Late = nil
	list, err := term.Do(ctx, cl, ops.Call(ops.ListPoints))
	out := map[string]api.Point{}
	for _, p := range list.Points {
		out[p.Name] = p
	}
	return out, err
}

// survey notes the gateways that are connected.
func (l *loss) survey(ctx context.Context) error {
	all, err := l.points(ctx)
	if err != nil {
		return err
	}
	for name, p := range all {
		if follows(p) {
			l.before[name] = p
		}
	}
	p, connected := l.before[l.name]
	if !connected && l.name != controlName {
		return term.Usagef("Specify "+words.Either(append(slices.Sorted(maps.Keys(l.before)), controlName))+".", "No connected gateway is named %q.", l.name)
	}
	l.control = l.name == controlName || p.Credential == "local"
	return nil
}

func follows(p api.Point) bool { return p.State == "synced" || p.State == "sent" }

// process finds the process on this machine.
func (l *loss) process(data string) (*running.Process, error) {
	dir, err := l.DataDir(data)
	if err != nil {
		return nil, err
	}
	layout := config.LayoutOf(dir)
	if !l.control {
		layout = config.LayoutOf(layout.Gateway(l.name))
	}
	p, err := running.Read(layout.Running())
	if cl, _ := l.Client(); err == nil && l.control && cl != nil && p.Control != cl.Base {
		err = fmt.Errorf("that folder belongs to the control plane at %s, not to the one at %s", p.Control, cl.Base)
	}
	if err != nil {
		hint := term.Textf("Specify the right data folder with --data, or kill the process yourself: %s", runMachineDrill.With(l.name, "--by-hand"))
		return nil, term.WithHint(fmt.Errorf("cannot find a running process for %s in the data folder %s: %w", l.name, dir, err), hint)
	}
	return &p, nil
}

// run holds the drill. p is nil if the operator ends the process.
func (l *loss) run(ctx context.Context, p *running.Process, patience time.Duration) (err error) {
	first, err := l.halt(ctx, nil) // it does not start during a severe incident
	if err != nil {
		return err
	}
	if l.say("Baseline before the crash (drill %s): %s.", first.ID, first.Summary); first.State == drill.Aborted {
		return errors.New("no process was killed, because the baseline drill was aborted; try again later")
	}
	if l.result, err = l.begin(ctx, plan.DrillMachine, l.name); err != nil {
		return err
	}
	if l.result.Copy, err = l.checkpoint(ctx); err != nil {
		return err
	}
	if p == nil {
		l.say("Kill the process of %s now, or shut down its machine.", l.name)
	} else if err := p.Kill(ctx); err != nil {
		return term.WithHint(err, term.Textf("To kill the process yourself, run: %s", runMachineDrill.With(l.name, "--by-hand")))
	}
	if !l.control || p == nil {
		took, err := l.await(ctx, patience, l.lost)
		if err != nil && p == nil {
			return fmt.Errorf("the drill did not see %s go down: %w", l.name, err)
		}
		detail := "after " + words.Span(took)
		if p == nil { // when it was ended is not known, so times count from now
			detail, l.began = "an operator killed the process", time.Now()
		}
		if !l.check("outage detected", detail, err) {
			return l.record(ctx, l.result)
		}
	}
	l.say("The process of %s is down. Waiting up to %s for it to restart.", l.name, words.Span(patience))
	_, err = l.await(ctx, patience, l.back)
	if l.check("recovered", "enforcing the latest policy after "+words.Span(time.Since(l.began)), err) {
		l.checkHalt(ctx)
	}
	if !l.control && len(l.before) > 1 {
		l.check("other gateways", "stayed connected", l.troubled())
	}
	return l.record(ctx, l.result)
}

// checkpoint returns the size and the root of the ledger.
func (l *loss) checkpoint(ctx context.Context) (*api.DrillCopy, error) {
	var text strings.Builder
	if err := l.Command.Copy(ctx, ops.Call(ops.GetCheckpoint).Message, &text); err != nil {
		return nil, err
	}
	if lines := strings.Split(text.String(), "\n"); len(lines) > 2 {
		if size, err := strconv.ParseUint(lines[1], 10, 64); err == nil {
			return &api.DrillCopy{Entries: size, Root: lines[2]}, nil
		}
	}
	return nil, errors.New("the control plane returned an audit log checkpoint in an unknown format")
}

// await looks at the gateways until there is nothing left to wait for, and returns how long that took. now
// is nil while the control plane does not answer.
func (l *loss) await(ctx context.Context, patience time.Duration, left func(now map[string]api.Point) string) (time.Duration, error) {
	for began := time.Now(); ; {
		now, err := l.points(ctx)
		if err != nil {
			now = nil
		}
		for name := range l.before {
			if now != nil && name != l.name && !follows(now[name]) {
				l.others[name] = true
			}
		}
		what := left(now)
		if what == "" && ctx.Err() == nil {
			return time.Since(began), nil
		}
		if time.Since(began) > patience {
			return 0, fmt.Errorf("%s after %s", what, words.Span(patience))
		}
		if err := timex.Sleep(ctx, lookPace); err != nil {
			return 0, err
		}
	}
}

// lost says why the process does not count as ended yet; "" if it does.
func (l *loss) lost(now map[string]api.Point) string {
	p := now[l.name]
	if l.control && now == nil || l.name != controlName && now != nil && (p.State == "stale" || p.Boot != l.before[l.name].Boot) {
		return ""
	}
	return "the process still appears to be running"
}

// back says what has not come back yet; "" if everything has.
func (l *loss) back(now map[string]api.Point) string {
	if now == nil {
		return "the control plane is not responding"
	}
	for _, name := range slices.Sorted(maps.Keys(l.before)) {
		if p := now[name]; (l.control || name == l.name) && (p.State != "synced" || p.LastSeen.IsZero()) {
			return "gateway " + name + " is not enforcing the latest policy"
		}
	}
	return ""
}

func (l *loss) checkHalt(ctx context.Context) {
	a, err := l.halt(ctx, nil)
	if err != nil {
		l.check("enforcement after restart", "", err)
		return
	}
	if a.State == drill.Aborted {
		err = errors.New(a.ID + " was " + a.Summary)
	}
	for _, g := range a.Gateways {
		if (g.Name == l.name || l.control) && g.HaltMS == nil && g.PreviousMS != nil {
			err = fmt.Errorf("gateway %s did not enforce the test corrections in drill %s", g.Name, a.ID)
		}
	}
	l.check("enforcement after restart", a.ID+": "+a.Summary, err)
}

func (l *loss) troubled() error {
	if len(l.others) > 0 {
		return errors.New(strings.Join(slices.Sorted(maps.Keys(l.others)), ", ") + " disconnected or rejected a policy update during the drill")
	}
	return nil
}

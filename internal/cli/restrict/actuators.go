package restrict

import (
	"cmp"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/actuator"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/internal/ops"
)

func (c *command) actuatorsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "actuators", Short: "Disable and enable things that gateways cannot stop", Args: term.NoneBelow,
		Long: `List actuators with their desired and observed states. An actuator is a switch
for something that gateways cannot stop, such as a model server. Define
actuators under control.actuators in andon.yaml.`,
		Example: "  andon actuators\n  andon actuators disable large-eu --preview",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListActuators), c.printActuators)
		},
	}
	cmd.AddCommand(c.switchActuatorCmd(disableActuator), c.switchActuatorCmd(enableActuator))
	term.MarkNoun(cmd, nil)
	term.OfferListAndShow(cmd, "actuators")
	term.SetShowExample(cmd, "NAME", "large-eu")
	return cmd
}

func (c *command) printActuators(list *api.ActuatorList) error {
	if len(list.Actuators) == 0 {
		c.Printf("No actuators are configured. Define them under control.actuators in andon.yaml.\n")
		return nil
	}
	rows := [][]string{{"NAME", "DRIVER", "DESIRED", "STATE", "CHECKED"}}
	for _, a := range list.Actuators {
		checked := "never"
		if !a.CheckedAt.IsZero() {
			checked = words.Until(a.CheckedAt, c.Now())
		}
		rows = append(rows, []string{a.Name, a.Driver, term.Dash(a.Desired), string(a.State), checked})
	}
	term.Table(c.Stdout, rows, term.StatusColumn("STATE"))
	for _, a := range list.Actuators {
		if a.Error != "" || a.Pending || a.Suspended || a.Comebacks > 0 || len(a.Unstopped) > 0 || a.Warning != "" {
			c.printActuator(&a)
		}
		for _, id := range a.Stops {
			for _, doubt := range a.Assessments[id].ListDoubts() {
				c.PrintWarning("The stop %s of actuator %s may not work. %s", id, a.Name, term.DescribeDoubt(doubt))
			}
		}
	}
	return nil
}

func (c *command) printActuator(a *api.Actuator) {
	c.Printf("%s\n", term.Prose(actuator.Describe(a)))
	if a.Error != "" {
		c.Printf("  %s\n", term.Prose(a.Error))
	}
	for _, m := range a.Unstopped {
		c.PrintWarning("%s", term.Prose(actuator.DescribeUnstopped(m)))
	}
	if a.Warning != "" {
		c.PrintWarning("%s", term.Prose(a.Warning))
	}
}

// actuatorSwitch describes the command that disables an actuator, or the one that enables it.
type actuatorSwitch struct {
	name          string
	short         string
	long          string
	exampleReason string
	verb          words.Verb
	apply         ops.Op[api.ActuatorCommand, api.Actuator]
	preview       ops.Op[api.ActuatorCommand, api.ActuatorPreview]
}

const disableActuatorHelp = `Stop an actuator's models on the gateways, and disable its target, such as a model server.

The command exits with 4 if a gateway does not enforce the stop, or if no check confirms the target's
state within --wait. Andon keeps trying after that.`

const enableActuatorHelp = `Return an actuator's target to the state that it had before you disabled it. This does not lift the
stop of the actuator's models. To do that, use "andon lift" or "andon restore".

The command exits with 4 if no check confirms the state within --wait. Andon keeps trying after that.`

var disableActuator = actuatorSwitch{
	name:          "disable",
	short:         "Stop an actuator's models and disable its target",
	long:          disableActuatorHelp,
	exampleReason: "the server is reachable directly",
	verb:          words.DisableActuator,
	apply:         ops.DisableActuator,
	preview:       ops.PreviewDisableActuator,
}

var enableActuator = actuatorSwitch{
	name:          "enable",
	short:         "Restore an actuator's target to its earlier state",
	long:          enableActuatorHelp,
	exampleReason: "the fix is deployed",
	verb:          words.EnableActuator,
	apply:         ops.EnableActuator,
	preview:       ops.PreviewEnableActuator,
}

// switchOptions are the flags of an actuatorSwitch.
type switchOptions struct {
	body    api.ActuatorCommand
	preview bool
	glass   bool
	wait    string
}

func (c *command) switchActuatorCmd(s actuatorSwitch) *cobra.Command {
	var o switchOptions
	cmd := &cobra.Command{
		Use: s.name + " NAME", Short: s.short, Args: term.Exactly(1),
		Long:    s.long,
		Example: "  andon actuators " + s.name + ` large-eu --reason "` + s.exampleReason + `"`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.switchActuator(cmd, s, args[0], o) },
	}
	term.RequireReason(cmd.Flags(), &o.body.Reason, "reason for the change, for the audit log")
	cmd.Flags().StringVar(&o.body.Incident, "incident", "", "ID of the incident that the change belongs to")
	cmd.Flags().BoolVar(&o.preview, "preview", false, "show what would happen without changing anything")
	cmd.Flags().StringVar(&o.wait, "wait", "30s", "how long to wait for a check to confirm the state; 0 does not wait")
	term.Instead(cmd, "reason", "preview")
	term.AddBreakGlass(cmd, &o.glass)
	return cmd
}

func (c *command) switchActuator(cmd *cobra.Command, s actuatorSwitch, name string, o switchOptions) error {
	limit, err := term.Waiting(o.wait)
	if err != nil {
		return err
	}
	if o.preview {
		request := ops.Send(s.preview, o.body, name).WithFlag("break_glass", o.glass)
		return term.Run(c.Command, cmd, request, func(p *api.ActuatorPreview) error {
			c.printActuatorPreview(s, o.body, p)
			return nil
		})
	}
	if err := c.Need(&o.body.Reason, "--reason", s.exampleReason); err != nil {
		return err
	}
	a, err := term.Fetch(cmd.Context(), c.Command, ops.Send(s.apply, o.body, name).WithFlag("break_glass", o.glass))
	if err != nil {
		return err
	}
	return c.awaitActuator(cmd, &a, limit)
}

func (c *command) printActuatorPreview(s actuatorSwitch, body api.ActuatorCommand, p *api.ActuatorPreview) {
	c.Printf("Preview: %s actuator %s. Nothing has changed.\n", s.name, p.Actuator.Name)
	for i, step := range p.Steps {
		c.Printf("  %d. %s\n", i+1, term.Prose(step))
	}
	c.printActuator(&p.Actuator)
	flags := []string{"--reason", cmp.Or(body.Reason, "TEXT")}
	if body.Incident != "" {
		flags = append(flags, "--incident", body.Incident)
	}
	if c.printTrial(p.Trial) {
		c.PrintNext(s.verb.On(p.Actuator.Name, flags...))
	}
}

// awaitActuator prints the state once it is confirmed, or when the time is up.
func (c *command) awaitActuator(cmd *cobra.Command, a *api.Actuator, limit time.Duration) error {
	desired, sent := a.Desired, time.Now()
	var stopErr error
	if desired == api.ActuatorDisabled && len(a.Stops) > 0 {
		stopErr = c.awaitStops(cmd, a.Stops, sent, limit)
		a = c.refreshActuator(cmd, a)
	}
	for !a.Confirmed && a.Desired == desired && time.Since(sent) < limit && cmd.Context().Err() == nil {
		time.Sleep(100 * time.Millisecond)
		a = c.refreshActuator(cmd, a)
	}
	if c.Output != "json" {
		c.printSwitched(a)
	} else if err := c.JSON(a); err != nil {
		return err
	}
	if !a.Confirmed || a.Desired != desired {
		return term.Exits(term.ExitPending, "the actuator's state is not confirmed")
	}
	if desired == api.ActuatorDisabled && slices.ContainsFunc(a.Unstopped, func(m api.UnstoppedModel) bool { return m.Served }) {
		return term.Exits(term.ExitPending, "the target is disabled, but gateways still serve one of its models")
	}
	return stopErr
}

// refreshActuator returns the current state of an actuator. If that cannot be read, the state is unknown.
func (c *command) refreshActuator(cmd *cobra.Command, a *api.Actuator) *api.Actuator {
	list, err := term.Fetch(cmd.Context(), c.Command, ops.Call(ops.ListActuators))
	if err != nil { // The command is saved, and a new leader continues it.
		a.State, a.Error = api.ActuatorUnknown, "The command was saved, but its result cannot be read: "+err.Error()
	}
	return cmp.Or(slicesx.FindPointer(list.Actuators, func(b *api.Actuator) bool { return b.Name == a.Name }), a)
}

// awaitStops waits for the gateways as andon stop does, and returns the error with which that command would exit.
func (c *command) awaitStops(cmd *cobra.Command, ids []string, sent time.Time, limit time.Duration) (result error) {
	cl, err := c.Client()
	if err != nil {
		return err
	}
	for _, id := range ids {
		if c.Output != "json" {
			outcome := term.Outcome{Result: "The stop " + id + " remains until you lift it.", What: "the stop of the actuator's models"}
			result = cmp.Or(result, c.Settle(cmd.Context(), cl, id, sent, limit, outcome))
			continue
		}
		stop, pending, err := term.AwaitCorrection(cmd.Context(), cl, id, sent.Add(limit))
		if err != nil || term.FallsShort(&stop.Effect, pending, limit) {
			result = term.NotEnforced(&stop.Effect)
		}
	}
	return result
}

func (c *command) printSwitched(a *api.Actuator) {
	c.printActuator(a)
	if a.Desired == api.ActuatorEnabled {
		for _, id := range a.Stops {
			c.Printf("The stop %s remains until you lift it.\n", id)
		}
	}
	switch {
	case !a.Confirmed:
		c.PrintNext(words.ListActuators.With())
	case a.Desired == api.ActuatorDisabled:
		c.PrintUndo(words.EnableActuator.On(a.Name))
	case len(a.Stops) > 0:
		c.PrintNext(words.Lift.On(a.Stops[0]))
	}
}

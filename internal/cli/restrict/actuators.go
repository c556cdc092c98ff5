package restrict

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/actuator"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

func (c *command) actuatorsCmd() *cobra.Command {
	cmd := &cobra.Command{
		Use: "actuators", Short: "Disable and enable things that gateways cannot stop", Args: term.NoneBelow,
		Long: `List actuators with their desired and observed states. An actuator is a switch
for something that gateways cannot stop, such as a model server. Define
actuators under control.actuators in andon.yaml.`,
		Example: "  andon actuators\n  andon actuators disable large-eu --preview",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/actuators", c.printActuators)
		},
	}
	cmd.AddCommand(
		c.switchActuatorCmd("disable", "Stop an actuator's models and disable its target", "the server is reachable directly"),
		c.switchActuatorCmd("enable", "Restore an actuator's target to its earlier state", "the fix is deployed"))
	term.MarkNoun(cmd, nil)
	term.OfferListAndShow(cmd, "actuators")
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
	term.Table(c.Stdout, rows)
	for _, a := range list.Actuators {
		if a.Error != "" || a.Pending || a.Suspended || a.Comebacks > 0 || len(a.Unstopped) > 0 || a.Warning != "" {
			c.printActuator(&a)
		}
		for _, id := range a.Stops {
			for _, doubt := range a.Assessments[id].ListDoubts() {
				c.Printf("warning: The stop %s of actuator %s may not work. %s\n", id, a.Name, term.UnconvertedString(term.DescribeDoubt(doubt)))
			}
		}
	}
	return nil
}

func (c *command) printActuator(a *api.Actuator) {
	c.Printf("%s\n", actuator.Describe(a))
	if a.Error != "" {
		c.Printf("  %s\n", a.Error)
	}
	for _, m := range a.Unstopped {
		c.Printf("warning: %s\n", actuator.DescribeUnstopped(m))
	}
	if a.Warning != "" {
		c.Printf("warning: %s\n", a.Warning)
	}
}

func (c *command) switchActuatorCmd(verb, short, example string) *cobra.Command {
	var body api.ActuatorCommand
	var preview, glass bool
	var wait string
	cmd := &cobra.Command{
		Use: verb + " NAME", Short: short, Args: term.Exactly(1),
		Long:    short + ".\n\nThe command exits with 4 if no check confirms the state within --wait. Andon\nkeeps trying after that. Disabling also exits with 4 if a gateway does not\nenforce the stop of the actuator's models.",
		Example: "  andon actuators " + verb + ` large-eu --reason "` + example + `"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			limit, err := term.Waiting(wait)
			if err != nil {
				return err
			}
			path := "/actuators/" + url.PathEscape(args[0]) + "/" + verb
			if preview {
				return term.Send(c.Command, cmd, http.MethodPost, path+"/preview"+term.BreakGlassQuery(glass), body, func(p *api.ActuatorPreview) error {
					c.printActuatorPreview(verb, body, p)
					return nil
				})
			}
			if err := c.Need(&body.Reason, "--reason", example); err != nil {
				return err
			}
			var a api.Actuator
			if err := c.Call(cmd.Context(), http.MethodPost, path+term.BreakGlassQuery(glass), body, &a); err != nil {
				return err
			}
			return c.awaitActuator(cmd, &a, limit)
		},
	}
	term.RequireReason(cmd.Flags(), &body.Reason, "reason for the change, for the audit log")
	cmd.Flags().StringVar(&body.Incident, "incident", "", "ID of the incident that the change belongs to")
	cmd.Flags().BoolVar(&preview, "preview", false, "show what would happen without changing anything")
	cmd.Flags().StringVar(&wait, "wait", "30s", "how long to wait for a check to confirm the state; 0 does not wait")
	term.Instead(cmd, "reason", "preview")
	term.AddBreakGlass(cmd, &glass)
	return cmd
}

func (c *command) printActuatorPreview(verb string, body api.ActuatorCommand, p *api.ActuatorPreview) {
	c.Printf("Preview: %s actuator %s. Nothing has changed.\n", verb, p.Actuator.Name)
	for i, step := range p.Steps {
		c.Printf("  %d. %s\n", i+1, step)
	}
	c.printActuator(&p.Actuator)
	next := []string{"actuators", verb, p.Actuator.Name, "--reason", cmp.Or(body.Reason, "TEXT")}
	if body.Incident != "" {
		next = append(next, "--incident", body.Incident)
	}
	if c.printTrial(p.Trial) {
		c.PrintNextString(words.Command(next...))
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
	var list api.ActuatorList
	if err := c.FetchPath(cmd, "/actuators", &list); err != nil { // The command is saved, and a new leader continues it.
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
		var stop api.Correction
		pending, _, err := term.AwaitPath(cmd.Context(), cl, "/corrections/"+url.PathEscape(id), sent.Add(limit), func() (any, func() *api.Effect) {
			stop = api.Correction{}
			return &stop, func() *api.Effect { return &stop.Effect }
		})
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
		c.PrintNextString(words.ListActuators.With().Command())
	case a.Desired == api.ActuatorDisabled:
		c.Printf("undo: %s\n", words.EnableActuator.On(a.Name).Command())
	case len(a.Stops) > 0:
		c.PrintNextString(words.Lift.On(a.Stops[0]).Command())
	}
}

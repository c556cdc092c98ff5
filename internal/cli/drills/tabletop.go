package drills

import (
	"io"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/bounded"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
)

var runTabletop = words.NewVerb("drill.run_tabletop", "plan", "drills", "tabletop")

// saveExample is the command that writes an example scenario to a file.
var saveExample = term.WithShellText(runTabletop.With("--example"), "> stolen-key.yaml")

// tabletopOptions are the flags of andon plan drills tabletop.
type tabletopOptions struct {
	example bool
	check   bool
	detach  bool
}

func (c *command) tabletopCmd() *cobra.Command {
	var o tabletopOptions
	cmd := &cobra.Command{
		Use: "tabletop [FILE]", Short: "Run a tabletop exercise from a scenario file, and score it", Args: cobra.MaximumNArgs(1),
		Long: `Let your team practice an incident. Andon delivers the scenario's scripted events on schedule, and
scores the response from the audit log. Participants use the normal commands. They create the incident
with --exercise, and apply corrections with --shadow and --incident, so that no caller is restricted.

The scenario is a YAML file with these fields. Use --example to print one.
  scenario  The name of the exercise.
  threat    The threat in the plan that the signals refer to (optional).
  lasts     The duration, up to 8h. Default: 5 minutes after the last event or deadline.
  pass      The points needed to pass. Default: half of the possible points.
  injects   Scripted events. Each has a time (at), and either a message (say, to) or a signal (type,
            title, severity, model, org, user, key, count).
  score     Criteria, each with a name, points, a CEL condition (when) and an optional deadline
            (within). A criterion counts once, if it is true at any time before its deadline.

Conditions can read incident (id, lead, severity, status, roles, tasks, decisions), corrections (each
with kind, level, timed, lifted, scope), playbooks (the names of those started) and detours (the
number of refused commands).

One exercise runs at a time. It ends when its time is up, when its incidents are closed after the last
event, or when you run "andon plan drills end".`,
		Example: "  andon plan drills tabletop --example > stolen-key.yaml\n  andon plan drills tabletop stolen-key.yaml",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.runTabletop(cmd, args, o) },
	}
	f := cmd.Flags()
	f.BoolVar(&o.example, "example", false, "print an example scenario file")
	f.BoolVar(&o.check, "check", false, "validate the scenario file offline, without running it")
	f.BoolVar(&o.detach, "detach", false, "start the exercise and exit, instead of waiting to print its events and score")
	return cmd
}

func (c *command) runTabletop(cmd *cobra.Command, args []string, o tabletopOptions) error {
	switch {
	case o.example == (len(args) == 1):
		return term.Usagef(saveExample, "Specify either a scenario file to run, or --example to print one.")
	case o.example && c.Output == "json":
		return c.JSON(api.NewDrill{What: plan.DrillTabletop, Scenario: drill.Example})
	case o.example:
		_, err := io.WriteString(c.Stdout, drill.Example)
		return err
	}
	text, s, err := readScenario(args[0])
	if err != nil {
		return err
	}
	if o.check {
		return c.printScenario(s)
	}
	a, err := c.ask(cmd.Context(), ops.Send(ops.StartDrill, api.NewDrill{What: plan.DrillTabletop, Scenario: text}))
	if err != nil {
		return err
	}
	c.say("Started exercise %s (%s), which lasts up to %s. To end it early, run: %s", a.ID, s.Name, words.Span(s.Duration()), endDrill.On(a.ID))
	c.say("Create the incident with --exercise, and apply corrections with --shadow and --incident, so that no real caller is restricted.")
	if o.detach && c.Output == "json" {
		return c.JSON(a.raw)
	} else if o.detach {
		return nil
	}
	shown := 0
	a, err = c.follow(cmd.Context(), a, 500*time.Millisecond, func(v *api.Drill) {
		for ; shown < len(v.Tabletop.Injects); shown++ {
			c.say("%s", c.injectLine(&v.Tabletop.Injects[shown]))
		}
	})
	if err != nil {
		return err
	}
	c.say("")
	return c.conclude(a)
}

func readScenario(name string) (string, *drill.Scenario, error) {
	data, err := bounded.ReadFile(name, 4*drill.MaxScenario)
	if err != nil {
		return "", nil, term.WithHint(err, term.Textf("To create an example scenario, run: %s", saveExample))
	}
	data, err = textfile.Decode(data)
	if err != nil {
		return "", nil, err
	}
	s, err := drill.ParseScenario(name, data)
	return string(data), s, err
}

func (c *command) printScenario(s *drill.Scenario) error {
	if c.Output == "json" {
		return c.JSON(s)
	}
	c.Printf("Scenario %s is valid. It has %s over %s, and participants need %d of %d points to pass.\n", s.Name, words.Plural(int64(len(s.Injects)), "scripted event"), words.Span(s.Duration()), s.Needed(), s.Possible())
	return nil
}

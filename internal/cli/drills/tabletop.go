package drills

import (
	"io"
	"net/http"
	"os"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/domain/preparation/drill"
	"andon/internal/lib/textfile"
	"andon/plan"
)

func (c *command) tabletopCmd() *cobra.Command {
	var example, check, detach bool
	cmd := &cobra.Command{
		Use: "tabletop [FILE]", Short: "Run a tabletop exercise from a scenario file, and score it", Args: cobra.MaximumNArgs(1),
		Long: `Run a tabletop exercise. The control plane gives the scenario's signals and messages at their times, and waits for no one.
People answer with the ordinary commands: they open an incident with --exercise, and make corrections with --shadow and
--incident, so that no caller is restricted. The score comes from the ledger.

The exercise ends when its time is over, when its incidents are closed after the last inject, or with andon plan drills end.`,
		Example: "  andon plan drills tabletop --example > stolen-key.yaml\n  andon plan drills tabletop stolen-key.yaml",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case example == (len(args) == 1):
				return term.Usagef("andon plan drills tabletop --example > stolen-key.yaml", "give a scenario file, or --example to print one")
			case example && c.Output == "json":
				return c.JSON(api.NewDrill{What: plan.DrillTabletop, Scenario: drill.Example})
			case example:
				_, err := io.WriteString(c.Stdout, drill.Example)
				return err
			}
			text, s, err := readScenario(args[0])
			if err != nil {
				return err
			}
			if check {
				return c.printScenario(s)
			}
			a, err := c.ask(cmd.Context(), http.MethodPost, "/drills", api.NewDrill{What: plan.DrillTabletop, Scenario: text})
			if err != nil {
				return err
			}
			c.say("EXERCISE %s, %s: it ends after %s at the latest, or with: andon plan drills end %s", a.ID, s.Name, term.Span(s.Duration()), a.ID)
			c.say("open its incident with --exercise, and make corrections with --shadow and --incident")
			if detach && c.Output == "json" {
				return c.JSON(a.raw)
			} else if detach {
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
		},
	}
	f := cmd.Flags()
	f.BoolVar(&example, "example", false, "print an example of a scenario file")
	f.BoolVar(&check, "check", false, "only check the file; needs no control plane")
	f.BoolVar(&detach, "detach", false, "start the exercise and return, instead of printing its injects and its score")
	return cmd
}

func readScenario(name string) (string, *drill.Scenario, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", nil, term.WithHint(err, "write an example: andon plan drills tabletop --example > stolen-key.yaml")
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, 4*drill.MaxScenario))
	if err == nil {
		data, err = textfile.Decode(data)
	}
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
	c.Printf("%s is valid: %s in %s; %d points are possible, passing takes %d\n", s.Name, term.Plural(int64(len(s.Injects)), "inject"), term.Span(s.Duration()), s.Possible(), s.Needed())
	return nil
}

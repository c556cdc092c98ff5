package respond

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func (c *command) runsCmd() *cobra.Command {
	cmd := term.Noun(kinds.Run, "runs", "Track playbook runs and complete their steps", c.runsListCmd(), c.runsShowCmd())
	for i := range runVerbs {
		cmd.AddCommand(c.runVerbCmd(&runVerbs[i]))
	}
	cmd.AddCommand(c.runsDecideCmd())
	term.AcceptNames(cmd, ops.Call(ops.ListRuns).With("state", "live"), "playbook")
	return cmd
}

// runVerb describes a command that changes a run.
type runVerb struct {
	name, short string
	example     string
	step        bool // takes the name of a step
	criterion   bool // takes the number of an exit criterion
	flag, help  string
	required    bool
	applies     bool // it can apply corrections, directly or by making later steps ready
}

var runVerbs = []runVerb{
	{name: "advance", applies: true, short: "Run the ready steps that need no confirmation, in your name",
		example: "  andon playbooks runs advance r-2",
		flag:    "reason", help: "why you are advancing the run"},
	{name: "confirm", applies: true, short: "Confirm a playbook step and apply its correction",
		example: `  andon playbooks runs confirm r-2 stop --note "ten more reports"`,
		step:    true, flag: "note", help: "why the correction is needed"},
	{name: "done", applies: true, short: "Mark a task or a notice as done",
		example: `  andon playbooks runs done r-2 "ask the provider" --note "ticket 81"`,
		step:    true, flag: "note", help: "what you did to complete the step", required: true},
	{name: "skip", applies: true, short: "Skip a step of a playbook run",
		example: `  andon playbooks runs skip r-2 "ask the provider" --reason "they called us"`,
		step:    true, flag: "reason", help: "why you are skipping the step", required: true},
	{name: "retry", applies: true, short: "Retry a failed step",
		example: `  andon playbooks runs retry r-2 stop --reason "the gateway is back"`,
		step:    true, flag: "reason", help: "what has changed since the step failed"},
	{name: "met", short: "Mark an exit criterion as met",
		example:   `  andon playbooks runs met r-2 1 --note "the provider's answer, ticket 81"`,
		criterion: true, flag: "note", help: "evidence that the criterion is met", required: true},
	{name: "pause", short: "Pause a run's steps and deadlines, but keep its corrections",
		example: `  andon playbooks runs pause r-2 --reason "the provider is investigating"`,
		flag:    "reason", help: "why you are pausing the run", required: true},
	{name: "resume", applies: true, short: "Resume a paused run, which then acts in your name",
		example: "  andon playbooks runs resume r-2",
		flag:    "reason", help: "why you are resuming the run"},
	{name: "abort", short: "Abort a playbook run, but keep its corrections",
		example: `  andon playbooks runs abort r-2 --reason "a false alarm"`,
		flag:    "reason", help: "why you are aborting the run", required: true},
	{name: "end", short: "Mark a playbook run as finished",
		example: "  andon playbooks runs end r-2",
		flag:    "reason", help: "why you are ending the run early (required if steps or exit criteria are open)"},
}

func (c *command) runVerbCmd(v *runVerb) *cobra.Command {
	var text, wait string
	var yes bool
	use, args := v.name+" RUN", 1
	if v.step {
		use, args = use+" STEP", 2
	}
	if v.criterion {
		use, args = use+" N", 2
	}
	if v.required {
		use += " --" + v.flag + " TEXT"
	}
	cmd := &cobra.Command{Use: use, Short: v.short, Example: v.example, Args: term.Exactly(args), RunE: func(cmd *cobra.Command, args []string) error {
		body := map[string]any{}
		if v.step {
			body["step"] = args[1]
		}
		if v.criterion {
			n, err := strconv.Atoi(args[1])
			if err != nil || n < 1 {
				return term.Usagef("andon playbooks runs met "+args[0]+" 1", "%s is not the number of an exit criterion of playbook run %s. Numbering starts at 1.", args[1], args[0])
			}
			body["criterion"] = n
		}
		if v.required {
			if err := c.Need(&text, "--"+v.flag, v.help); err != nil {
				return err
			}
		}
		switch {
		case text != "":
			body[v.flag] = text
		case v.name == "advance":
			body["reason"] = "advanced"
		}
		path := "/runs/" + url.PathEscape(args[0]) + "/" + v.name
		if v.name == "confirm" {
			return c.postRunOrAsk(cmd, path, body, wait, yes)
		}
		if v.applies {
			return c.postRunAndWait(cmd, path, body, wait)
		}
		return term.Send(c.Command, cmd, http.MethodPost, path, body, c.printRun)
	}}
	if v.applies {
		term.AddWait(cmd, &wait)
	}
	if v.name == "confirm" {
		cmd.Flags().BoolVar(&yes, "yes", false, acceptSubstituteHelp)
	}
	cmd.Flags().StringVar(&text, v.flag, "", v.help)
	return cmd
}

func (c *command) runsDecideCmd() *cobra.Command {
	var reason, extend, wait string
	var values []string
	cmd := &cobra.Command{
		Use: "decide RUN [STEP] CHOICE --reason TEXT", Short: "Make a decision that a playbook run is waiting for",
		Example: `  andon playbooks runs decide r-3 widen no --reason "still three orgs an hour"
  andon playbooks runs decide r-2 extend --for 2h --reason "the fix is being tested"`,
		Long: `Choose an option in a decision step of a playbook run. You can omit STEP if only one is open.

For a temporary containment, choose what happens next:

  extend   Keep the containment longer.
  replace  Start the full playbook. The containment stays for its original duration again, plus
           one day unless the playbook has "then: lapse".
  lapse    Let the containment expire at its deadline, or now if the deadline has passed.`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "why you chose this option"); err != nil {
				return err
			}
			body := map[string]any{"choice": args[len(args)-1], "reason": reason}
			if len(args) == 3 {
				body["step"] = args[1]
			} else if step, err := c.openDecision(cmd, args[0]); err != nil {
				return err
			} else if step != "" {
				body["step"] = step
			}
			if extend != "" {
				body["for"] = extend
			}
			if vars, err := pairs("var", values); err != nil {
				return err
			} else if len(vars) > 0 {
				body["vars"] = vars
			}
			return c.postRunAndWait(cmd, "/runs/"+url.PathEscape(args[0])+"/decide", body, wait)
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why you chose this option, for the audit log")
	term.AddWait(cmd, &wait)
	cmd.Flags().StringVar(&extend, "for", "", "with extend: how long to keep the containment from now, 5m to 3d")
	cmd.Flags().StringArrayVar(&values, "var", nil, "with replace: variable that only the playbook's steps need, NAME=VALUE")
	return cmd
}

// openDecision returns the step of a run that waits for a decision; "" if the run is a temporary
// containment. It is an error if no step or several steps wait.
func (c *command) openDecision(cmd *cobra.Command, run string) (string, error) {
	var r api.Run
	if err := c.FetchPath(cmd, "/runs/"+url.PathEscape(run), &r); err != nil {
		return "", err
	}
	if r.StopGap != nil {
		return "", nil
	}
	var steps, commands []string
	for _, s := range r.Steps {
		if s.Kind == "decision" && s.State == "ready" {
			steps, commands = append(steps, s.Name), append(commands, words.RunStep("decide", r.ID, s.Name, s.Options...))
		}
	}
	switch len(steps) {
	case 0:
		return "", term.Usagef("andon playbooks runs show "+r.ID, "Playbook run %s is not waiting for a decision.", r.ID)
	case 1:
		return steps[0], nil
	}
	return "", term.Usagef(strings.Join(commands, ", or "), "Playbook run %s is waiting for %d decisions (%s). Name the step that you want to decide.", r.ID, len(steps), strings.Join(steps, ", "))
}

// postRunAndWait sends a command about a run, prints the resulting run, and waits until every gateway enforces
// its active corrections.
func (c *command) postRunAndWait(cmd *cobra.Command, path string, body any, wait string) error {
	return term.SendAndWait(c.Command, cmd, path, body, wait, c.printRun, func(r *api.Run) (ids []string) {
		for _, k := range r.Corrections {
			if k.Status.Active() {
				ids = append(ids, k.ID)
			}
		}
		return ids
	})
}

const acceptSubstituteHelp = "apply corrections even where an older gateway or an endpoint refuses requests instead"

// postRunOrAsk is postRunAndWait for a request that can accept the much stricter substitute of a correction.
func (c *command) postRunOrAsk(cmd *cobra.Command, path string, body map[string]any, wait string, yes bool) error {
	if !yes {
		err := c.postRunAndWait(cmd, path, body, wait)
		if !c.AcceptsSubstitute(err, false) {
			return err
		}
	}
	body["accept_older"] = true
	return c.postRunAndWait(cmd, path, body, wait)
}

func (c *command) runsListCmd() *cobra.Command {
	var state, incident string
	cmd := &cobra.Command{
		Use: "list", Short: "List playbook runs and the steps that need attention", Example: "  andon playbooks runs list --state live", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := term.Query(map[string]string{"state": state, "incident": incident})
			return term.Show(c.Command, cmd, strings.TrimSuffix("/runs?"+q.Encode(), "?"), func(list *api.RunList) error {
				if len(list.Runs) == 0 {
					c.Printf("No playbook runs found.\nnext: andon playbooks list\n")
					return nil
				}
				rows := [][]string{{"RUN", "PLAYBOOK", "STATE", "STEPS", "CRITERIA", "CORRECTIONS", "STARTED", "OPERATOR", "INCIDENT"}}
				for i := range list.Runs {
					r := &list.Runs[i]
					rows = append(rows, c.runRow(r))
				}
				term.Table(c.Stdout, rows)
				if list.Next != "" {
					c.Printf("Runs older than %s are not shown.\n", list.Next)
				}
				c.printPending(list.Pending, nil)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&state, "state", "", "show only runs in this state: running, paused, live (either of those), ended or aborted")
	cmd.Flags().StringVar(&incident, "incident", "", "show only runs of the incident with this ID")
	return cmd
}

func (c *command) runRow(r *api.Run) []string {
	settled, met, force := 0, 0, 0
	for _, s := range r.Steps {
		if s.State == "done" || s.State == "skipped" || s.State == "passed over" {
			settled++
		}
	}
	for _, e := range r.Exit {
		if !e.MetAt.IsZero() {
			met++
		}
	}
	for _, k := range r.Corrections {
		if runInForce(k) {
			force++
		}
	}
	name := r.Playbook
	if r.StopGap != nil {
		name += " (containment)"
	}
	return []string{r.ID, c.Titled(name, 34, r.Exercise), r.State, fmt.Sprintf("%d/%d", settled, len(r.Steps)), fmt.Sprintf("%d/%d", met, len(r.Exit)), strconv.Itoa(force), words.Until(r.StartedAt, c.Now()), c.Person(r.By), term.Dash(r.Incident)}
}

func (c *command) runsShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show RUN", Short: "Show a playbook run's steps, deadlines and next action", Args: term.Exactly(1),
		Example: "  andon playbooks runs show r-2",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/runs/"+url.PathEscape(args[0]), c.printRun)
		},
	}
}

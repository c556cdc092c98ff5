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
)

func (c *command) runsCmd() *cobra.Command {
	cmd := term.Group("runs", "Playbook runs: what they wait for, and the next step", c.runsListCmd(), c.runsShowCmd())
	for i := range runVerbs {
		cmd.AddCommand(c.runVerbCmd(&runVerbs[i]))
	}
	cmd.AddCommand(c.runsDecideCmd())
	return cmd
}

// runVerb describes a command that changes a run.
type runVerb struct {
	name, short string
	step        bool // takes the name of a step
	criterion   bool // takes the number of an exit criterion
	flag, help  string
	required    bool
	applies     bool // it can apply corrections, directly or by making later steps ready
}

var runVerbs = []runVerb{
	{name: "advance", applies: true, short: "Run the steps that are ready and need no confirmation, in your name", flag: "reason", help: "why"},
	{name: "confirm", applies: true, short: "Confirm and apply a correction that waits for confirmation", step: true, flag: "note", help: "why it is right"},
	{name: "done", applies: true, short: "Mark a task or a notice as done", step: true, flag: "note", help: "what was done", required: true},
	{name: "skip", applies: true, short: "Skip a step", step: true, flag: "reason", help: "why", required: true},
	{name: "retry", applies: true, short: "Retry a failed step", step: true, flag: "reason", help: "what has changed"},
	{name: "met", short: "Mark an exit criterion as met", criterion: true, flag: "note", help: "what shows it", required: true},
	{name: "pause", short: "Pause the steps and deadlines of a run; its corrections stay in force", flag: "reason", help: "why", required: true},
	{name: "resume", applies: true, short: "Resume a paused run, from now on in your name", flag: "reason", help: "why"},
	{name: "abort", short: "Abort a run; its corrections stay in force", flag: "reason", help: "why", required: true},
	{name: "end", short: "End a run; needs a reason if steps or exit criteria are open", flag: "reason", help: "why it ends with open steps or criteria"},
}

func (c *command) runVerbCmd(v *runVerb) *cobra.Command {
	var text, wait string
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
	cmd := &cobra.Command{Use: use, Short: v.short, Args: term.Exactly(args), RunE: func(cmd *cobra.Command, args []string) error {
		body := map[string]any{}
		if v.step {
			body["step"] = args[1]
		}
		if v.criterion {
			n, err := strconv.Atoi(args[1])
			if err != nil || n < 1 {
				return term.Usagef("andon playbooks runs met "+args[0]+" 1", "%s is not the number of a criterion; they are in: andon playbooks runs show %s", args[1], args[0])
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
		if v.applies {
			return c.postRunAndWait(cmd, path, body, wait)
		}
		return term.Send(c.Command, cmd, http.MethodPost, path, body, c.printRun)
	}}
	if v.applies {
		term.AddWait(cmd, &wait)
	}
	cmd.Flags().StringVar(&text, v.flag, "", v.help)
	return cmd
}

func (c *command) runsDecideCmd() *cobra.Command {
	var reason, extend, wait string
	var values []string
	cmd := &cobra.Command{
		Use: "decide RUN [STEP] CHOICE --reason TEXT", Short: "Decide in a run, or what follows a temporary containment: extend, replace or lapse",
		Example: `  andon playbooks runs decide r-3 widen no --reason "still three orgs an hour"
  andon playbooks runs decide r-2 extend --for 2h --reason "the fix is being tested"`,
		Long: `Choose an option in a decision of a run. You can omit STEP if only one decision is open. For a
temporary containment (stop-gap), choose what follows: extend (keep it longer), replace (start
the full playbook) or lapse (let it end at its deadline; at once if that has passed). After
replace, the containment stays for its time once more, and a day longer unless it is set to lapse.`,
		Args: cobra.RangeArgs(2, 3),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "why this one"); err != nil {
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
	term.RequireReason(cmd.Flags(), &reason, "why; recorded in the ledger")
	term.AddWait(cmd, &wait)
	cmd.Flags().StringVar(&extend, "for", "", "with extend: how long to keep it, from now")
	cmd.Flags().StringArrayVar(&values, "var", nil, "with replace: variable that only the playbook's steps need, NAME=VALUE")
	return cmd
}

// openDecision returns the step of a run that waits for a decision; "" if the run is a temporary
// containment. It is an error if no step or several steps wait.
func (c *command) openDecision(cmd *cobra.Command, run string) (string, error) {
	var r api.Run
	if err := c.Fetch(cmd, "/runs/"+url.PathEscape(run), &r); err != nil {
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
		return "", term.Usagef("andon playbooks runs show "+r.ID, "%s needs no decision now", r.ID)
	case 1:
		return steps[0], nil
	}
	return "", term.Usagef(strings.Join(commands, ", or "), "%s needs %d decisions: %s; give the step", r.ID, len(steps), strings.Join(steps, ", "))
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

func (c *command) runsListCmd() *cobra.Command {
	var state, incident string
	cmd := &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List runs, newest first, and what operators have to do", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := term.Query(map[string]string{"state": state, "incident": incident})
			return term.Show(c.Command, cmd, strings.TrimSuffix("/runs?"+q.Encode(), "?"), func(list *api.RunList) error {
				if len(list.Runs) == 0 {
					c.Printf("no runs; the playbooks are in: andon playbooks list\n")
					return nil
				}
				rows := [][]string{{"RUN", "PLAYBOOK", "STATE", "STEPS", "CRITERIA", "IN FORCE", "BEGUN", "BY", "INCIDENT"}}
				for i := range list.Runs {
					r := &list.Runs[i]
					rows = append(rows, c.runRow(r))
				}
				term.Table(c.Stdout, rows)
				if list.Next != "" {
					c.Printf("older ones: after %s\n", list.Next)
				}
				c.printPending(list.Pending, nil)
				return nil
			})
		},
	}
	cmd.Flags().StringVar(&state, "state", "", "only in this state: live, running, paused, ended or aborted")
	cmd.Flags().StringVar(&incident, "incident", "", "only those of this incident")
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
		name += " (stop-gap)"
	}
	return []string{r.ID, c.Titled(name, 34, r.Exercise), r.State, fmt.Sprintf("%d/%d", settled, len(r.Steps)), fmt.Sprintf("%d/%d", met, len(r.Exit)), strconv.Itoa(force), term.Until(r.StartedAt, c.Now()), c.Person(r.By), term.Dash(r.Incident)}
}

func (c *command) runsShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show RUN", Short: "Show a run: its steps, what it waits for, deadlines, and the next command", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/runs/"+url.PathEscape(args[0]), c.printRun)
		},
	}
}

package restrict

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	apiclient "andon/api/client"
	"andon/internal/cli/term"
	"andon/recovery/stage"
)

func restorationPath(id string) string { return "/restorations/" + url.PathEscape(id) }

func (c *command) restorationsCmd() *cobra.Command {
	cmd := &cobra.Command{Use: "restorations", Short: "Follow, pause and tighten access that returns in stages",
		Long: "andon restore c-31 starts a restoration. Its stages open by themselves, and a breach closes them."}
	cmd.AddCommand(c.restorationsLsCmd(), &cobra.Command{
		Use: "show ID", Short: "Show a restoration: its stages, and what each gate knows", Args: term.Exactly(1), Example: "  andon restorations show rs-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, restorationPath(args[0]), func(v *api.Restoration) error { c.printRestoration(v, true); return nil })
		},
	},
		c.restorationVerb("pause", "Open no further stage; a breach still closes the open ones", "wait for the night shift", false, nil),
		c.restorationVerb("advance", "Open the next stage without waiting for the gates; needs approval as a lift does", "checked with the only customer", true, nil),
		c.overrideCmd(),
		c.restorationVerb("abort", "Close every stage and end the restoration", "the fix does not work", false, nil),
		c.tightenCmd(), c.resumeCmd())
	return cmd
}

func (c *command) restorationsLsCmd() *cobra.Command {
	var open bool
	var limit int
	cmd := &cobra.Command{
		Use: "ls", Short: "List restorations, the newest first", Args: cobra.NoArgs, Example: "  andon restorations list --open",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, fmt.Sprintf("/restorations?limit=%d&open=%t", limit, open), func(list *api.RestorationList) error {
				if len(list.Restorations) == 0 {
					c.Printf("no restorations\n")
					return nil
				}
				rows := [][]string{{"ID", "STATE", "STAGE", "CORRECTIONS", "REQUESTED", "NEXT"}}
				for _, v := range list.Restorations {
					next := "-"
					if v.Live() {
						next = c.Cut(v.Next.Says, 100)
					}
					rows = append(rows, []string{v.ID, v.State, fmt.Sprintf("%d of %d", v.Step, len(v.Steps)), c.Cut(strings.Join(v.Corrections, ","), 40), term.Until(v.RequestedAt, c.Now()), next})
				}
				term.Table(c.Stdout, rows)
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&open, "open", false, "only those that have not ended")
	cmd.Flags().IntVar(&limit, "limit", 50, "how many, at most 500")
	return cmd
}

// restorationVerb returns a command that acts on a restoration. body returns its request; nil sends only the reason.
func (c *command) restorationVerb(name, short, example string, loosens bool, body func(ctx context.Context, id, reason string) (any, error)) *cobra.Command {
	var reason, wait string
	var glass bool
	cmd := &cobra.Command{
		Use: name + " ID", Short: short, Args: term.Exactly(1), Example: fmt.Sprintf("  andon restorations %s rs-1 --reason %q", name, example),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			var ask any = api.Lift{Reason: reason}
			if body != nil {
				if ask, err = body(cmd.Context(), args[0], reason); err != nil {
					return err
				}
			}
			return c.sendRestoration(cmd.Context(), restorationPath(args[0])+"/"+name+term.BreakGlassQuery(glass), ask, wait)
		},
	}
	term.AddReason(cmd, &reason)
	if term.AddWait(cmd, &wait); loosens {
		term.AddBreakGlass(cmd, &glass)
	}
	return cmd
}

func (c *command) overrideCmd() *cobra.Command {
	const short = "Continue despite the evals and criteria that hold it now; needs approval as a lift does"
	const example = "the eval tests an unrelated fault"
	cmd := c.restorationVerb("override", short, example, true, func(_ context.Context, _, reason string) (any, error) {
		err := c.Need(&reason, "--reason", example)
		return api.Lift{Reason: reason}, err
	})
	reason := cmd.Flags().Lookup("reason")
	reason.DefValue, reason.Usage = "", "why access can return anyway (required)"
	_ = reason.Value.Set("") // a string flag accepts every value
	return cmd
}

func (c *command) tightenCmd() *cobra.Command {
	var to int
	var cmd *cobra.Command
	cmd = c.restorationVerb("tighten", "Restrict again at once: close the widest stage, or all after --to", "complaints are rising", false, func(_ context.Context, _, reason string) (any, error) {
		ask := api.TightenRestoration{Reason: reason}
		if cmd.Flags().Changed("to") {
			ask.Step = &to
		}
		return ask, nil
	})
	cmd.Flags().IntVar(&to, "to", 0, "the widest stage that stays open; 0 closes all (default: one less than now)")
	return cmd
}

func (c *command) resumeCmd() *cobra.Command {
	var flags stageFlags
	cmd := c.restorationVerb("resume", "Go on after a pause; after a breach, or with other stages, it needs approval again", "the fix is deployed", true, func(ctx context.Context, id, reason string) (any, error) {
		stages, err := flags.stages(func() (stage.Stages, error) {
			var v api.Restoration
			if err := c.Call(ctx, http.MethodGet, restorationPath(id), nil, &v); err != nil {
				return stage.Stages{}, err
			}
			return stepsOf(&v, v.Proven), nil
		})
		return api.ResumeRestoration{Reason: reason, Stages: stages}, err
	})
	cmd.Long = "Lets a paused or tightened restoration go on. The flags for stages apply to those that have not passed."
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error { return flags.located(run(cmd, args), c.Output) }
	flags.add(cmd)
	return cmd
}

// sendRestoration sends a command, waits until gateways enforce its result, and prints that.
func (c *command) sendRestoration(ctx context.Context, path string, body any, wait string) error {
	cl, limit, err := c.Waiter(wait)
	if err != nil {
		return err
	}
	sent, v := time.Now(), api.Restoration{}
	err = cl.Do(ctx, http.MethodPost, path, nil, body, &v)
	if w, ok := errors.AsType[*apiclient.Waiting](err); ok {
		if c.Output != "json" {
			return c.Waited(w)
		}
		v.ID, limit = w.Approval.Subject, 0
	} else if err != nil {
		return err
	}
	id, waits := v.ID, err
	pending, hope, err := term.Await(ctx, cl, restorationPath(id), sent.Add(limit), func() (any, func() *api.Effect) {
		v = api.Restoration{}
		return &v, func() *api.Effect { return v.Effect }
	})
	if err != nil {
		return term.Uncertain(fmt.Errorf("the command for %s was accepted, but it is unknown where it is enforced: %w", id, err), "")
	}
	if c.Output == "json" {
		err = c.JSON(&v)
	} else if c.printRestoration(&v, false); len(pending) > 0 {
		c.Missing(pending, hope, limit)
	}
	switch {
	case err == nil && waits != nil:
		return term.Exits(term.ExitRefused, waits.Error())
	case err == nil && len(pending) > 0 && limit > 0:
		return term.Exits(term.ExitPending, "not yet enforced everywhere")
	}
	return err
}

func (c *command) printStages(v *api.Restoration) {
	rows := [][]string{{"  STAGE", "STATE", "SOAK", "CALLS", "FOR"}}
	for i, x := range v.Steps {
		rows = append(rows, []string{"  " + strconv.Itoa(i+1), x.Shown(), x.Soak.String(), strconv.FormatInt(x.Needs(), 10), c.Cut(x.Whom, 120)})
	}
	term.Table(c.Stdout, rows)
}

// printExpectedTraffic prints the stages of a preview, with the requests that each needs and can expect.
func (c *command) printExpectedTraffic(v *api.Restoration) {
	rows := [][]string{{"  STAGE", "CALLERS", "SOAK", "REQUESTS NEEDED", "EXPECTED"}}
	for i, x := range v.Steps {
		expected := "unknown"
		if x.Expected != nil {
			expected = strconv.FormatInt(*x.Expected, 10)
		}
		rows = append(rows, []string{"  " + strconv.Itoa(i+1), c.Cut(x.Whom, 120), x.Soak.String(), strconv.FormatInt(x.Needs(), 10), expected})
	}
	term.Table(c.Stdout, rows)
	for _, t := range v.Traffic {
		c.Printf("%s\n", t.Says)
	}
}

// printConditions prints the evals and criteria that are unmet, and what notices will announce.
func (c *command) printConditions(v *api.Restoration) {
	for _, u := range v.Unmet {
		if u.Overridden {
			c.Printf("overridden: %s\n", u.Says)
		} else {
			c.Printf("HELD: %s\n", u.Says)
		}
	}
	for _, sentence := range v.Announce {
		c.Printf("notices say: %s\n", sentence)
	}
}

func (c *command) printReadings(title string, all []stage.Reading) {
	if len(all) == 0 {
		return
	}
	c.Printf("%s\n", title)
	var rows [][]string
	for _, g := range all {
		knows := cmp.Or(g.Why, g.Is)
		holds := string(g.Holds)
		switch g.Holds {
		case stage.Yes:
			holds = "met"
		case stage.No:
			holds = "not met"
		}
		rows = append(rows, []string{"  " + holds, c.Cut(g.Text, 80), c.Cut(knows, 200)})
	}
	term.Table(c.Stdout, rows)
}

// printRestoration prints a restoration; in full also its gates and its history.
func (c *command) printRestoration(v *api.Restoration, full bool) {
	c.Printf("%s  %s  %s\n", v.ID, v.State, v.Says)
	if v.Why != "" {
		c.Printf("%s: %s\n", strings.ReplaceAll(v.Cause, "_", " "), v.Why)
	}
	c.printStages(v)
	c.printConditions(v)
	if full {
		if v.Live() && v.Step > v.Proven {
			c.printReadings(fmt.Sprintf("stage %d passes if all of these hold:", v.Step), v.Gates)
		}
		if v.Live() && v.Step > 0 {
			c.printReadings(fmt.Sprintf("stage %d is breached if one of these holds, and then %s:", v.Step, afterClosing(v.OnBreach)), v.Breach)
		}
		if v.Live() && v.Step > 1 {
			c.Printf("counts and gates cover only the callers that stage %d adds\n", v.Step)
		}
		c.Printf("stages from %s, digest %.12s\n", v.Source, v.Digest)
		for _, h := range v.History {
			c.Printf("  %s  %s  %s\n", c.Clock(h.At), h.By, c.Cut(h.Says, 200))
		}
	}
	for _, w := range v.Warnings {
		c.Printf("warning: %s\n", w)
	}
	if !v.Live() {
		return
	}
	if c.Printf("next: %s\n", v.Next.Says); v.Next.Command != "" {
		c.Printf("  %s\n", v.Next.Command)
	}
	for _, need := range v.Needs {
		if v.Step == v.Proven && need != v.Next.Says { // the gates say the rest
			c.Printf("  %s\n", need)
		}
	}
	if !full {
		c.Printf("what the gates know: andon restorations show %s\n", v.ID)
	}
	if v.Step > 0 {
		c.Printf("to restrict again: andon restorations tighten %s\n", v.ID)
	}
}

func afterClosing(left int) string {
	if left == 0 {
		return "every stage closes"
	}
	return fmt.Sprint("it goes back to stage ", left)
}

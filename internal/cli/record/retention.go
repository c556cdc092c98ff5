package record

import (
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
)

// shownErased is the maximum number of erasures in the text output.
const shownErased = 10

func (c *command) retentionCmds() []*cobra.Command {
	var class, state string
	var limit int
	cmd := &cobra.Command{
		Use: "retention", Short: "Show what will be erased when, legal holds, and recent erasures", Args: term.NoneBelow,
		Long: `Show what the plan's retention rules will erase and when, legal holds, and recent erasures.
If a new plan keeps data for a shorter time than the plan before, it takes effect seven days
later. Until then this list shows what it will erase, in the state "notice". Data that an open
incident, decision, run, review, approval request or legal hold needs is not erased.`,
		Example: `  andon ledger retention --state held
  andon ledger retention hold i-7 --reason "claim of globex" --reference "A 12/26"
  andon ledger retention release lh-1 --reason "settled"
  andon ledger retention clock 2026-11-26T09:30:00Z --reason "the control plane was off for a week"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			q := term.Query(map[string]string{"class": class, "state": state, "limit": strconv.Itoa(limit)})
			return term.Show(c.Command, cmd, "/retention?"+q.Encode(), func(v *api.Retention) error {
				c.printRetention(v)
				return nil
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&class, "class", "", "only of this class: requests, incidents, evidence, prompts, concerns or accounts")
	f.StringVar(&state, "state", "", "only in this state: due, notice, held or kept")
	f.IntVar(&limit, "limit", 100, "maximum number of results, 1 to 500")
	cmd.AddCommand(c.retentionHoldCmd(), c.retentionReleaseCmd(), c.retentionClockCmd(), c.retentionEraseCmd())
	return []*cobra.Command{cmd}
}

func (c *command) printRetention(v *api.Retention) {
	now := v.Clock.Now
	if v.PlanVersion == 0 {
		c.Printf("no plan is in force: nothing is erased automatically\n")
	}
	if v.Clock.State != "sound" {
		c.Printf("NOTHING IS ERASED: %s\n", v.Clock.Why)
	}
	rows := [][]string{{"CLASS", "KEPT FOR", "DUE", "NOTICE", "HELD", "KEPT", "ERASED", "NEXT", "BASIS"}}
	for _, k := range v.Classes {
		keep, basis := "no rule", c.Cut(k.Basis, 40)
		if k.Keep > 0 {
			keep = k.Keep.String()
		}
		if k.From.After(now) {
			keep += " from " + k.From.UTC().Format("2006-01-02")
			if k.Former > 0 {
				keep += ", " + k.Former.String() + " until then"
			}
		}
		rows = append(rows, []string{k.Class, keep, strconv.Itoa(k.Due), strconv.Itoa(k.Notice), strconv.Itoa(k.Held), strconv.Itoa(k.Kept), strconv.Itoa(k.Erased), term.Until(k.Next, now), basis})
	}
	term.Table(c.Stdout, rows)
	if len(v.Items) > 0 {
		rows = [][]string{{"THING", "WHAT", "STATE", "SINCE", "ERASED", "HELD BY"}}
		for _, x := range v.Items {
			rows = append(rows, []string{x.Item, c.Cut(x.What, 30), x.State, x.Since.UTC().Format("2006-01-02"), term.Until(x.Due, now), x.Why})
		}
		c.Printf("\n")
		term.Table(c.Stdout, rows)
	}
	if v.More > 0 {
		c.Printf("and %d more (--class, --state, --limit)\n", v.More)
	}
	for _, h := range v.Holds {
		if h.ReleasedAt.IsZero() || h.Until.After(now) {
			c.Printf("%s\n", c.holdWords(&h))
		}
	}
	for i, x := range v.Erased {
		if i == shownErased {
			c.Printf("and %d more erasures\n", len(v.Erased)-i)
			break
		}
		c.Printf("erased under retention %s (kept %s, plan version %d) on %s by entry %d: %s\n", x.Class, x.Keep, x.Version, x.At.UTC().Format(time.RFC3339), x.Entry, c.Cut(strings.Join(x.Items, " "), 60))
	}
}

// holdWords describes a legal hold in one line.
func (c *command) holdWords(h *api.RecordHold) string {
	out := fmt.Sprintf("legal hold %s of %s since %s, by %s: %s", h.ID, h.Of, h.At.UTC().Format("2006-01-02"), c.Person(h.By), h.Reason)
	if h.Reference != "" {
		out += " (" + h.Reference + ")"
	}
	if !h.ReleasedAt.IsZero() {
		out += "; released, it ends " + term.Until(h.Until, c.Now())
	}
	return out
}

func (c *command) retentionHoldCmd() *cobra.Command {
	var body api.NewRecordHold
	cmd := &cobra.Command{
		Use: "hold WHAT", Short: "Place a legal hold: what it covers is not erased automatically", Args: term.Exactly(1),
		Long:    "Place a legal hold on an incident (i-7), an evidence (e-3), a concern (k-2), a class of records (evidence) or everything. It takes effect at once.",
		Example: `  andon ledger retention hold i-7 --reason "claim of globex" --reference "A 12/26"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			body.Of = args[0]
			return c.actHold(cmd, "/retention/holds", body, "release it: andon ledger retention release %s\n")
		},
	}
	term.AddReason(cmd, &body.Reason)
	cmd.Flags().StringVar(&body.Reference, "reference", "", "reference of the legal matter")
	return cmd
}

// actHold sends a command about a legal hold and prints the hold.
func (c *command) actHold(cmd *cobra.Command, path string, body any, next string) error {
	return term.Send(c.Command, cmd, http.MethodPost, path, body, func(h *api.RecordHold) error {
		c.Printf("%s\n"+next, c.holdWords(h), h.ID)
		return nil
	})
}

func (c *command) retentionReleaseCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "release HOLD --reason TEXT", Short: "Release a legal hold; the authority rules for loosening apply", Args: term.Exactly(1),
		Long: "Release a legal hold. The data that it covered is kept for another day. After that, data past its retention time is erased; this\ncannot be undone.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "the matter is closed"); err != nil {
				return err
			}
			return c.actHold(cmd, "/retention/holds/"+url.PathEscape(args[0])+"/release", map[string]string{"reason": reason}, "to undo it, place another hold within a day (%s has ended)\n")
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why")
	return cmd
}

func (c *command) retentionClockCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "clock TIME --reason TEXT", Short: "Confirm the time, after the ledger's time jumped by more than a day", Args: term.Exactly(1),
		Long: `Confirm the time. If the time in the ledger jumps by more than a day, nothing is erased until you
confirm it, since a wrong clock could erase everything. Read the time from another clock than that
of the control plane, and give it in RFC 3339. It must be within an hour of the control plane's.`,
		Example: `  andon ledger retention clock 2026-11-26T09:30:00Z --reason "the control plane was off for a week"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			now, err := time.Parse(time.RFC3339, args[0])
			if err != nil {
				return term.Usagef("andon ledger retention clock 2026-11-26T09:30:00Z", "%q is not a time in RFC 3339", args[0])
			}
			if err := c.Need(&reason, "--reason", "the control plane was off"); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/retention/clock", map[string]any{"now": now, "reason": reason}, func(*struct{}) error {
				c.Printf("the time is confirmed; data that is due will be erased in the next run: andon ledger retention --state due\n")
				return nil
			})
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why the time jumped")
	return cmd
}

package record

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

var (
	showRetention    = words.NewVerb("retention.show", "ledger", "retention")
	releaseLegalHold = words.NewVerb("legal_hold.release", "ledger", "retention", "release")
	confirmClock     = words.NewVerb("retention.confirm_clock", "ledger", "retention", "clock")
)

// shownErased is the maximum number of erasures in the text output.
const shownErased = 10

func (c *command) retentionCmd() *cobra.Command {
	var class, state string
	var limit int
	cmd := &cobra.Command{
		Use: "retention", Short: "Show upcoming data erasures, legal holds and recent erasures", Args: term.NoneBelow,
		Long: `Show which records the plan's retention rules will erase and when, along with legal holds and recent
erasures. Andon erases at most 100 records at a time, ten minutes apart. Records have these states:

  due     The retention period is over, and the record will be erased soon.
  notice  A new plan shortened the period. Erasure starts seven days after that plan was applied.
  held    A legal hold, or an open incident, decision, playbook run, review, approval request or
          custody record, still needs the record.
  kept    The retention period is not over.`,
		Example: `  andon ledger retention --state held
  andon ledger retention hold i-7 --reason "claim of globex" --reference "A 12/26"
  andon ledger retention release lh-1 --reason "settled"
  andon ledger retention clock 2026-11-26T09:30:00Z --reason "the control plane was off for a week"`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			request := ops.Call(ops.GetRetention).With("class", class).With("state", state).With("limit", strconv.Itoa(limit))
			return term.Run(c.Command, cmd, request, c.printRetention)
		},
	}
	f := cmd.Flags()
	f.StringVar(&class, "class", "", "show only this class of records: requests, incidents, evidence, prompts, concerns or accounts")
	f.StringVar(&state, "state", "", "show only records in this state: due, notice, held or kept")
	f.IntVar(&limit, "limit", 100, "maximum number of results, 1 to 500")
	cmd.AddCommand(c.retentionHoldCmd(), c.retentionReleaseCmd(), c.retentionClockCmd(), c.retentionEraseCmd())
	term.MarkNoun(cmd, kinds.LegalHold)
	return cmd
}

func (c *command) printRetention(v *api.Retention) error {
	now := v.Clock.Now
	if v.PlanVersion == 0 && v.Store == nil {
		c.Printf("No plan is active, so there are no retention rules to erase records automatically.\n")
	}
	if v.Clock.State != "sound" {
		c.PrintWarning("%s", term.Prose(v.Clock.Why))
	}
	rows := [][]string{{"CLASS", "RETENTION", "DUE", "NOTICE", "HELD", "KEPT", "ERASED", "NEXT", "BASIS"}}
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
		rows = append(rows, []string{k.Class, keep, strconv.Itoa(k.Due), strconv.Itoa(k.Notice), strconv.Itoa(k.Held), strconv.Itoa(k.Kept), strconv.Itoa(k.Erased), words.Until(k.Next, now), basis})
	}
	term.Table(c.Stdout, rows)
	if v.Store != nil {
		c.Printf("\n")
		for _, sentence := range v.Store.Describe() {
			c.Printf("%s\n", sentence)
		}
	}
	if len(v.Items) > 0 {
		rows = [][]string{{"RECORD", "CONTENT", "STATE", "SINCE", "ERASURE", "HOLD REASON"}}
		for _, x := range v.Items {
			rows = append(rows, []string{x.Item, c.Cut(x.What, 30), x.State, x.Since.UTC().Format("2006-01-02"), words.Until(x.Due, now), x.Why})
		}
		c.Printf("\n")
		term.Table(c.Stdout, rows)
	}
	if v.More > 0 {
		c.Printf("%d more records are not shown. Raise --limit, or filter with --class or --state.\n", v.More)
	}
	for _, h := range v.Holds {
		if h.ReleasedAt.IsZero() || h.Until.After(now) {
			c.Printf("%s\n", c.holdWords(&h))
		}
	}
	for i, x := range v.Erased {
		if i == shownErased {
			c.Printf("%d more erasures are not shown. Use -o json to see them.\n", len(v.Erased)-i)
			break
		}
		c.Printf("The retention rule for %s (keep for %s, plan version %d) erased these records at %s (audit log entry %d): %s\n", x.Class, x.Keep, x.Version, x.At.UTC().Format(time.RFC3339), x.Entry, c.Cut(strings.Join(x.Items, " "), 60))
	}
	return nil
}

// holdWords describes a legal hold in one line.
func (c *command) holdWords(h *api.RecordHold) string {
	out := fmt.Sprintf("Legal hold %s has protected %s from erasure since %s. It was placed by %s: %s", h.ID, h.Of, h.At.UTC().Format("2006-01-02"), c.Person(h.By), h.Reason)
	if h.Reference != "" {
		out += " (" + h.Reference + ")"
	}
	if !h.ReleasedAt.IsZero() {
		out += ". The hold was released, and retention rules apply again " + words.Until(h.Until, c.Now())
	}
	return out
}

func (c *command) retentionHoldCmd() *cobra.Command {
	var body api.NewRecordHold
	cmd := &cobra.Command{
		Use: "hold WHAT", Short: "Place a legal hold to protect records from deletion", Args: term.Exactly(1),
		Long:    "Place a legal hold, so that no retention rule or operator deletes records that a legal matter needs.\nWHAT is an incident (i-7), an evidence snapshot (e-3), a concern (k-2), a class of records (such as\nevidence), or the word everything. The hold takes effect immediately.",
		Example: `  andon ledger retention hold i-7 --reason "claim of globex" --reference "A 12/26"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			body.Of = args[0]
			return term.Run(c.Command, cmd, ops.Send(ops.PlaceLegalHold, body), c.printPlacedHold)
		},
	}
	term.AddReason(cmd, &body.Reason)
	cmd.Flags().StringVar(&body.Reference, "reference", "", "file or docket number of the legal matter")
	return cmd
}

func (c *command) printPlacedHold(h *api.RecordHold) error {
	c.Printf("%s\n", c.holdWords(h))
	if h.NotKept != "" {
		c.PrintWarning("%s", h.NotKept)
	}
	c.PrintUndo(releaseLegalHold.On(h.ID))
	return nil
}

func (c *command) retentionReleaseCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "release HOLD --reason TEXT", Short: "Release a legal hold, so that retention rules apply again", Args: term.Exactly(1),
		Long:    "Release a legal hold. This needs the same approvals as lifting a correction. Operators can then\ndelete the records. A day later, Andon erases those whose retention period is over.",
		Example: `  andon ledger retention release lh-1 --reason "settled"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "the matter is closed"); err != nil {
				return err
			}
			return term.Run(c.Command, cmd, ops.Send(ops.ReleaseLegalHold, api.Lift{Reason: reason}, args[0]), c.printReleasedHold)
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for releasing the legal hold")
	return cmd
}

func (c *command) printReleasedHold(h *api.RecordHold) error {
	c.Printf("%s\n", c.holdWords(h))
	c.Printf("To keep the records that %s protected, place a new legal hold within a day.\n", h.ID)
	return nil
}

func (c *command) retentionClockCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "clock TIME --reason TEXT", Short: "Confirm the current time to resume erasure after a clock jump", Args: term.Exactly(1),
		Long: `Confirm the current time, so that automatic erasure resumes. Andon pauses erasure when the audit
log's time jumps by more than a day, because a wrong clock could make every record look expired.
Read TIME from a clock on another machine, and write it in RFC 3339 format. It must be within an
hour of the control plane's clock.`,
		Example: `  andon ledger retention clock 2026-11-26T09:30:00Z --reason "the control plane was off for a week"`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.confirmClock(cmd, args[0], reason) },
	}
	term.RequireReason(cmd.Flags(), &reason, "explanation of why the clock jumped")
	return cmd
}

func (c *command) confirmClock(cmd *cobra.Command, text, reason string) error {
	now, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return term.Usagef(confirmClock.With("2026-11-26T09:30:00Z"), "%q is not a valid time. Use RFC 3339 format, such as 2026-11-26T09:30:00Z.", text)
	}
	if err := c.Need(&reason, "--reason", "the control plane was off"); err != nil {
		return err
	}
	request := ops.Send(ops.ConfirmClock, api.NewClockConfirmation{Now: now, Reason: reason})
	return term.Run(c.Command, cmd, request, func(*api.RetentionClock) error {
		c.Printf("Confirmed the time. Andon will resume erasing records whose retention period is over.\n")
		c.PrintNext(showRetention.With("--state", "due"))
		return nil
	})
}

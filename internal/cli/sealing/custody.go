package sealing

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/custody"
	"andon/internal/domain/execution/unreached"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/internal/ops/kinds"
)

func (c *command) custodyCmd() *cobra.Command {
	cmd := term.Noun(kinds.Custody, "custody", "Lock away (seal) or destroy a model's weights, with approvals", c.custodyCreateCmd(), c.custodyListCmd(), c.custodyShowCmd())
	cmd.Long = `Take a model out of use by locking away (sealing, L5) or destroying (L6) every copy of its weights.
A custody record tracks the copies and the approvals. Andon refuses steps that are out of order, and
"andon corrections custody show CASE" lists what the next step needs.

To seal the weights:
  create                Open the custody record, which stops the model immediately (L4).
  copy, inventory       Record every copy, and declare that the list is complete.
  transfer, accept      Hand each copy to a second operator, who confirms that it arrived.
  out-of-control        Mark copies that were published, leaked or not returned.
  credential            Record that the credentials for the model were revoked.
  approve CASE seal     Get approval from at least two operators other than the proposer.
  seal                  Record that the weights are sealed.

To destroy sealed weights:
  propose CASE destroy  Propose the destruction.
  legal-hold            Record that there is no legal duty to keep the model.
  approve CASE destroy  Get approval again, and wait for the cooling-off period to end.
  destroy, witness      Record each destroyed copy, and have a second operator confirm it.
  close, certificate    Close the record, and get a signed certificate.

Run "andon auth step-up" before you seal, destroy or close. If the list of copies changes, you must
repeat the inventory and the approvals. To record a leaked copy without stopping the model, use
"andon corrections custody leaks create".`
	cmd.AddCommand(c.stepCmds()...)
	cmd.AddCommand(c.custodyCertificateCmd(), c.custodyVerifyCmd(), c.leaksCmd())
	return cmd
}

// createOptions are the flags of andon corrections custody create.
type createOptions struct {
	spec       custody.CaseSpec
	quorum     int
	coolingOff string
	wait       string
	yes        bool
}

func (c *command) custodyCreateCmd() *cobra.Command {
	var o createOptions
	cmd := &cobra.Command{
		Use: "create MODEL… --level L5|L6 --reason TEXT --legal-basis TEXT", Short: "Stop a model now, and start sealing or destroying its weights",
		Long: `Open a custody record, which tracks the sealing (L5) or destruction (L6) of up to 100 models.
This stops the models immediately (L4), and "andon lift" cannot lift that stop. To return them to
service, withdraw the record, or unseal them with approval if they are already sealed.`,
		Example: `  andon corrections custody create sim-large --level L5 --reason "weights were stolen" --legal-basis "board decision 12"`,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.createCustody(cmd, args, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.spec.Level, "level", "L5", "L5 to lock away (seal) the model's weights, or L6 to destroy them")
	term.RequireReason(f, &o.spec.Reason, "reason for taking the model out of use, recorded in the audit log")
	f.StringVar(&o.spec.LegalBasis, "legal-basis", "", "decision or legal order that authorizes this action (required)")
	f.StringVar(&o.spec.PublicReason, "public-reason", "", "explanation that affected callers see")
	f.StringVar(&o.spec.Fallback, "fallback", "", "model that serves the requests instead, or none to refuse them")
	f.IntVar(&o.quorum, "quorum", 2, "number of operators who must approve besides the proposer, from 2 to 20")
	f.StringVar(&o.coolingOff, "cooling-off", "", "waiting time between approval and destruction, from 1h to 90d, or less with --exercise (default 72h)")
	f.BoolVar(&o.spec.Exercise, "exercise", false, "practice the steps without refusing any requests")
	f.BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	term.AddWait(cmd, &o.wait)
	return cmd
}

func (c *command) createCustody(cmd *cobra.Command, args []string, o createOptions) error {
	spec, err := c.completeSpec(cmd, args, o)
	if err != nil {
		return err
	}
	cl, limit, err := c.Waiter(o.wait)
	if err != nil {
		return err
	}
	models := strings.Join(spec.Models, ", ")
	asks := c.Interactive && !o.yes && !spec.Exercise && c.Output != "json"
	if asks && !c.Confirm("This immediately stops "+models+" for all callers. Continue?") {
		c.Printf("Canceled. The model was not stopped.\n")
		return term.Exits(term.ExitFailed, "you did not confirm the stop")
	}
	ctx := cmd.Context()
	sent := time.Now()
	k, raw, err := term.DoWithJSON(ctx, cl, ops.Send(ops.OpenCustody, spec))
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return errors.Join(c.JSON(raw), c.AwaitCorrections(ctx, cl, []string{k.Correction}, sent, limit))
	}
	outcome := term.Outcome{
		Result: fmt.Sprintf("Stopped %s at level L4 (%s).", models, k.Correction),
		IsStop: !spec.Exercise,
		What:   "stop L4: model " + models,
		Undo:   term.TextOf(withdrawCustody.On(k.ID)),
	}
	if spec.Exercise {
		outcome.Result = fmt.Sprintf("Created a practice stop for %s (%s), which refuses no requests.", models, k.Correction)
	}
	outcome.Details = func() {
		stop, err := term.Do(ctx, cl, ops.Call(ops.GetCorrection, k.Correction))
		if err == nil { // Otherwise only the hints are missing.
			c.PrintOffers(stop.Unreached)
		}
	}
	settleErr := c.Settle(ctx, cl, k.Correction, sent, limit, outcome)
	c.Printf("\n")
	return cmp.Or(c.printCase(&k), settleErr)
}

// completeSpec turns the arguments and flags into a request, and asks for the texts that are missing.
func (c *command) completeSpec(cmd *cobra.Command, args []string, o createOptions) (custody.CaseSpec, error) {
	spec := o.spec
	spec.Level = term.StopLevel(spec.Level)
	for _, arg := range args {
		models, err := term.Values(arg, arg)
		if err != nil {
			return spec, err
		}
		spec.Models = append(spec.Models, models...)
	}
	if len(spec.Models) == 0 {
		return spec, term.Misusef(cmd, "Name at least one model whose weights you want to seal or destroy.")
	}
	err := cmp.Or(c.Need(&spec.Reason, "--reason", "what happened"), c.Need(&spec.LegalBasis, "--legal-basis", "board decision 12"))
	if err != nil {
		return spec, err
	}
	if o.coolingOff != "" {
		spec.CoolingOff, err = correction.ParseDuration(o.coolingOff)
		if err != nil {
			return spec, term.Usagef("Use a duration such as --cooling-off 72h.", "--cooling-off is not a valid duration: %v", err)
		}
	}
	if cmd.Flags().Changed("quorum") {
		spec.Quorum = o.quorum
	}
	return spec, nil
}

func (c *command) custodyListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the custody records for sealing or destroying weights", Args: cobra.NoArgs,
		Example: "  andon corrections custody list",
		RunE:    c.listCustody,
	}
}

func (c *command) listCustody(cmd *cobra.Command, _ []string) error {
	return term.List(c.Command, cmd, ops.Call(ops.ListCustody), term.Listing[custody.CaseList, custody.CaseView]{
		Items: func(list *custody.CaseList) *[]custody.CaseView { return &list.Cases },
		Head:  []string{"ID", "STATE", "LEVEL", "MODELS", "CORRECTION", "OPENED", "OPERATOR"},
		Row: func(k *custody.CaseView) []string {
			return []string{k.ID, k.State, k.Level, strings.Join(k.Models, " "), k.Correction, words.Until(k.OpenedAt, c.Now()), c.Person(k.OpenedBy)}
		},
		Colors: []term.ColoredColumn{term.StatusColumn("STATE")},
	})
}

func (c *command) custodyShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show CASE", Short: "Show a custody record and what its next step needs", Args: term.Exactly(1),
		Example: "  andon corrections custody show case-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetCustody, args[0]), c.printCase)
		},
	}
}

// printCase prints a case.
func (c *command) printCase(k *custody.CaseView) error {
	exercise := ""
	if k.Exercise {
		exercise = " This is an exercise, so no requests are refused."
	}
	c.Printf("Custody record %s for the weights of %s has the status %s (%s).%s\n", k.ID, strings.Join(k.Models, ", "), k.State, k.Level, exercise)
	term.Row(c.Command, "Correction", k.Correction)
	term.Row(c.Command, "Reason", k.Reason)
	term.Row(c.Command, "Legal basis", k.LegalBasis)
	c.Printf("%s\n", unreached.Describe(k.Level))
	if len(k.Copies) > 0 {
		rows := [][]string{{"COPY", "KIND", "STATUS", "LOCATION", "HOLDER", "SEAL", "CUSTODIAN", "DESTROYED", "WITNESS"}}
		for _, m := range k.Copies {
			by, witness := "-", "-"
			if m.Destroyed != nil {
				by, witness = c.Person(m.Destroyed.By), term.Dash(c.Person(m.Destroyed.Witness))
			}
			rows = append(rows, []string{m.ID, m.Kind, m.Status, c.Cut(m.Location, 30), c.Cut(m.Holder, 30), term.Dash(c.Cut(m.Seal, 20)), term.Dash(c.Person(m.Custodian)), by, witness})
		}
		term.Table(c.Stdout, rows)
	}
	c.printOpenTransfers(k)
	for _, cr := range k.Credentials {
		state := "has not been revoked yet"
		if !cr.WithdrawnAt.IsZero() {
			state = "was revoked"
		}
		c.Printf("The model's credential %q %s.\n", cr.Name, state)
	}
	if m := k.Motion; m != nil {
		yes := []string{}
		for _, a := range m.Approvals {
			if a.Counts {
				name := c.Person(a.By)
				if a.Note != "" {
					name += " (" + string(c.Named(a.Note)) + ")"
				}
				yes = append(yes, name)
			}
		}
		c.Printf("The proposal to %s the weights, made by %s, has %d of %d approvals: %s\n", m.Action, c.Person(m.By), len(yes), max(k.Quorum, m.Quorum), term.Dash(strings.Join(yes, ", ")))
		if !m.Until.IsZero() && k.CoolsUntil.IsZero() {
			c.Printf("Approvals for the proposal are due by %s (%s).\n", m.Until.UTC().Format(time.RFC3339), words.Until(m.Until, c.Now()))
		}
		if !k.CoolsUntil.IsZero() {
			c.Printf("The cooling-off period before the weights can be destroyed ends at %s (%s).\n", k.CoolsUntil.UTC().Format(time.RFC3339), words.Until(k.CoolsUntil, c.Now()))
		}
	}
	for _, m := range k.Remain {
		c.PrintWarning("%s", term.Prose(m))
	}
	for i, m := range k.Missing {
		if i == 0 {
			c.Printf("Before you can take the next step:\n")
		}
		c.Printf("  %s\n", term.Prose(m))
	}
	if step := findReadyStep(k); step != nil {
		c.PrintNext(step)
	}
	return nil
}

// printOpenTransfers lists the transfers that nobody has accepted, and how to accept the latest one of each copy.
func (c *command) printOpenTransfers(k *custody.CaseView) {
	for i, t := range k.Transfers {
		if !t.AcceptedAt.IsZero() {
			continue
		}
		c.Printf("Transfer %s of model copy %s from %s to %s has not been accepted.\n", t.ID, t.Copy, c.Person(t.From), c.Person(t.To))
		isReplaced := slices.ContainsFunc(k.Transfers[i+1:], func(later custody.Transfer) bool { return later.Copy == t.Copy })
		if k.Live() && !isReplaced {
			c.Printf("  Another operator, %s, must confirm that it arrived: %s\n", c.Person(t.To), words.AcceptCopy.On(k.ID, t.ID))
		}
	}
}

// findReadyStep returns the next step of a record that has met every requirement for that step, or nil.
func findReadyStep(k *custody.CaseView) *words.Action {
	isSealed := k.State == custody.CaseSealed
	switch {
	case len(k.Missing) > 0:
		return nil
	case k.State == custody.CaseOpen:
		return sealWeights.On(k.ID)
	case isSealed && k.Begun():
		return closeCustody.On(k.ID)
	case isSealed && k.Motion != nil && k.Motion.Action == custody.ActionUnseal:
		return unsealWeights.On(k.ID)
	case k.State == custody.CaseDestroyed, isSealed && k.Motion == nil && len(k.LacksCopies()) == 0:
		return writeCertificate.On(k.ID)
	}
	return nil
}

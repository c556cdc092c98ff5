package sealing

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/correction"
	"andon/internal/cli/term"
	"andon/internal/domain/execution/custody"
	"andon/internal/lib/words"
	"andon/internal/ops/kinds"
)

func (c *command) custodyCmd() *cobra.Command {
	cmd := term.Noun(kinds.Custody, "custody", "Lock away (seal) or destroy a model's weights, with approvals", c.custodyOpenCmd(), c.custodyListCmd(), c.custodyShowCmd())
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
	for i := range custodyVerbs {
		cmd.AddCommand(c.custodyStepCmd(&custodyVerbs[i]))
	}
	cmd.AddCommand(c.custodyCertificateCmd(), c.custodyVerifyCmd(), c.leaksCmd())
	return cmd
}

// custodyFlag is a flag that sets a field of the body.
type custodyFlag struct {
	name, field, help string
	required          bool
	unless            string                    // a field, set by an earlier flag, that makes a required flag optional
	read              func(string) (any, error) // nil: the text is sent unchanged
}

var custodyReason = custodyFlag{name: "reason", field: "reason", help: "reason for this step", required: true}

func readSince(s string) (any, error) { return parseSince(s) }

// parseSince parses a day in UTC, or a time.
func parseSince(s string) (time.Time, error) {
	if day, err := time.Parse(time.DateOnly, s); err == nil {
		return day, nil
	}
	return term.Past("--since", s, time.Now())
}

// custodyVerb describes a command that changes a case.
type custodyVerb struct {
	use, short, example string
	args                []string // arguments after the case: fields of the body, "" for a part of the path
	path                string   // relative to the case; %s is an argument
	flags               []custodyFlag
	lists               []custodyFlag // flags with several values
	bools               []custodyFlag
	liftsStop           bool // it can lift the case's stop
}

var custodyVerbs = []custodyVerb{
	{use: "copy CASE --kind weights --location … --holder … --digest sha256:…", short: "Add a copy of the model's weights to the inventory", path: "copies",
		example: `  andon corrections custody copy case-1 --kind backup --location "tape 7" --holder acme --digest sha256:…`,
		flags: []custodyFlag{{name: "kind", field: "kind", help: "kind of copy: weights, checkpoint, replica, backup or partner", required: true}, {name: "location", field: "location", help: "where the copy is stored", required: true},
			{name: "holder", field: "holder", help: "team or organization that has the copy", required: true},
			{name: "since", field: "since", help: "date or time when you lost control of the copy, if you did", read: readSince},
			{name: "known", field: "known", help: "how you learned that you lost control of the copy"},
			{name: "digest", field: "digest", help: "SHA-256 hash of the copy, as sha256:HEX", required: true, unless: "since"}}},
	{use: "inventory CASE --none partner,… --statement TEXT", short: "Declare that the inventory lists every copy of the model",
		example: `  andon corrections custody inventory case-1 --none partner,replica --statement "The inventory is complete."`,
		path:    "inventory",
		flags:   []custodyFlag{{name: "statement", field: "statement", help: "your statement that no other copies exist", required: true}},
		lists:   []custodyFlag{{name: "none", field: "none", help: "kinds of copies that do not exist for this model, such as replica,partner"}}},
	{use: "transfer CASE COPY --to OPERATOR --holder … --location … --seal …", short: "Hand a copy of the model to another operator for safekeeping", example: `  andon corrections custody transfer case-1 m-1 --to lead-1 --holder vault --location "safe 3" --seal 17`, path: "transfers", args: []string{"copy"},
		flags: []custodyFlag{{name: "to", field: "to", help: "name or ID of the operator who receives the copy", required: true}, {name: "holder", field: "holder", help: "team or organization that will keep the copy", required: true},
			{name: "location", field: "location", help: "where the copy will be stored", required: true}, {name: "seal", field: "seal", help: "number of the physical seal, or ID of the key, that secures the copy", required: true}}},
	{use: "out-of-control CASE COPY --since DAY --known TEXT", short: "Record that a copy of the model was published, leaked or not returned", path: "copies/%s/out-of-control", args: []string{""},
		example: `  andon corrections custody out-of-control case-1 m-3 --since 2026-11-20 --known "posted on a forum; the digest fits"`,
		flags:   []custodyFlag{{name: "since", field: "since", help: "date or time when you lost control of the copy", required: true, read: readSince}, {name: "known", field: "known", help: "how you learned that you lost control of the copy", required: true}}},
	{use: "accept CASE TRANSFER --digest sha256:…", short: "Confirm that you received a copy of the model",
		example: "  andon corrections custody accept case-1 t-1 --digest sha256:…",
		path:    "transfers/%s/accept", args: []string{""},
		flags: []custodyFlag{{name: "digest", field: "digest", help: "SHA-256 hash of the copy that you received, as sha256:HEX", required: true}}},
	{use: "credential CASE NAME [--withdrawn --evidence TEXT]", short: "Record a credential for the model, or that it was revoked",
		example: `  andon corrections custody credential case-1 "upstream openai" --withdrawn --evidence "ticket 81"`,
		path:    "credentials", args: []string{"name"},
		flags: []custodyFlag{{name: "evidence", field: "evidence", help: "ticket or document that proves the revocation"}}, bools: []custodyFlag{{name: "withdrawn", field: "withdrawn", help: "record that the credential was revoked"}}},
	{use: "propose CASE seal|unseal|destroy --reason TEXT", short: "Propose to seal, unseal or destroy weights, replacing any proposal",
		example: `  andon corrections custody propose case-1 destroy --reason "board decision 13"`,
		path:    "propose", args: []string{"action"}, flags: []custodyFlag{custodyReason}},
	{use: "approve CASE seal|unseal|destroy --reason TEXT", short: "Approve a proposal to seal, unseal or destroy a model's weights",
		example: `  andon corrections custody approve case-1 seal --reason "checked the list of copies"`,
		path:    "approve", args: []string{"action"}, flags: []custodyFlag{custodyReason}},
	{use: "withdraw CASE --reason TEXT", short: "Withdraw a proposal, and lift the stop if the model is not sealed",
		example: `  andon corrections custody withdraw case-1 --reason "a false alarm"`,
		path:    "withdraw", liftsStop: true, flags: []custodyFlag{custodyReason}},
	{use: "seal CASE --reason TEXT", short: "Record that every copy of the model is locked away (L5)",
		example: `  andon corrections custody seal case-1 --reason "board decision 12"`,
		path:    "seal", flags: []custodyFlag{custodyReason}},
	{use: "unseal CASE --reason TEXT", short: "Return a sealed model to service after approval",
		example: `  andon corrections custody unseal case-1 --reason "cleared by the board"`,
		path:    "unseal", liftsStop: true, flags: []custodyFlag{custodyReason}},
	{use: "legal-hold CASE --clear|--held --checked-by NAME --reference TEXT", short: "Record whether there is a legal duty to keep the model",
		example: `  andon corrections custody legal-hold case-1 --clear --checked-by counsel --reference "memo 12"`,
		path:    "legal-hold",
		flags:   []custodyFlag{{name: "checked-by", field: "checked_by", help: "person or team that checked for a legal hold", required: true}, {name: "reference", field: "reference", help: "document or ticket with the result of the check", required: true}},
		bools:   []custodyFlag{{name: "clear", field: "clear", help: "record that there is no legal duty to keep the model"}, {name: "held", field: "held", help: "record that the model must be kept, which blocks its destruction"}}},
	{use: "destroy CASE COPY --method TEXT", short: "Record that you destroyed a copy of the model",
		example: `  andon corrections custody destroy case-1 m-1 --method "shredded"`,
		path:    "copies/%s/destroy", args: []string{""},
		flags: []custodyFlag{{name: "method", field: "method", help: "how the copy was destroyed", required: true}, {name: "evidence", field: "evidence", help: "log or document that proves the destruction"}}},
	{use: "witness CASE COPY --statement TEXT", short: "Confirm that you saw another operator destroy a copy of the model",
		example: `  andon corrections custody witness case-1 m-1 --statement "I watched the destruction."`,
		path:    "copies/%s/witness", args: []string{""},
		flags: []custodyFlag{{name: "statement", field: "statement", help: "what you saw of the destruction", required: true}}},
	{use: "close CASE --reason TEXT", short: "Close the custody record after every copy is destroyed (L6)",
		example: `  andon corrections custody close case-1 --reason "all copies are destroyed"`,
		path:    "destroyed", flags: []custodyFlag{custodyReason}},
}

func (c *command) custodyStepCmd(v *custodyVerb) *cobra.Command {
	s := &custodyStep{v, make([]string, len(v.flags)), make([][]string, len(v.lists)), make([]bool, len(v.bools))}
	var wait string
	cmd := &cobra.Command{
		Use: v.use, Short: v.short, Example: v.example,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1+len(v.args) {
				return term.Misusef(cmd, "This command takes %s, but you passed %d.", words.Plural(int64(1+len(v.args)), "argument"), len(args))
			}
			path, body := v.request(args[1:])
			if err := s.putTexts(c.Command, body); err != nil {
				return err
			}
			if err := s.putOthers(body); err != nil {
				return err
			}
			path = "/custody/" + url.PathEscape(args[0]) + "/" + path
			if !v.liftsStop {
				return term.Send(c.Command, cmd, http.MethodPost, path, body, c.printCase)
			}
			return term.SendAndWait(c.Command, cmd, path, body, wait, c.printCase, func(k *custody.CaseView) []string { return []string{k.Correction} })
		},
	}
	if v.liftsStop {
		term.AddWait(cmd, &wait)
	}
	for i, f := range v.flags {
		cmd.Flags().StringVar(&s.texts[i], f.name, "", f.help)
	}
	for i, f := range v.lists {
		cmd.Flags().StringSliceVar(&s.lists[i], f.name, nil, f.help)
	}
	for i, f := range v.bools {
		cmd.Flags().BoolVar(&s.bools[i], f.name, false, f.help)
	}
	return cmd
}

// request puts the arguments after the case into the path or the body.
func (v *custodyVerb) request(args []string) (path string, body map[string]any) {
	path, body = v.path, map[string]any{}
	for i, field := range v.args {
		if field == "" {
			path = fmt.Sprintf(path, url.PathEscape(args[i]))
		} else {
			body[field] = args[i]
		}
	}
	return path, body
}

// custodyStep is a custodyVerb with the values of its flags.
type custodyStep struct {
	verb  *custodyVerb
	texts []string
	lists [][]string
	bools []bool
}

// putTexts puts the flags with one value into body, and asks for required ones that are missing.
func (s *custodyStep) putTexts(c *term.Command, body map[string]any) (err error) {
	for i, f := range s.verb.flags {
		text := &s.texts[i]
		if f.required && body[f.unless] == nil {
			if err := c.Need(text, "--"+f.name, f.help); err != nil {
				return err
			}
		}
		switch {
		case *text == "":
		case f.read == nil:
			body[f.field] = *text
		default:
			if body[f.field], err = f.read(*text); err != nil {
				return err
			}
		}
	}
	return nil
}

// putOthers puts the flags with several values or none into body.
func (s *custodyStep) putOthers(body map[string]any) error {
	for i, f := range s.verb.lists {
		if len(s.lists[i]) > 0 {
			body[f.field] = s.lists[i]
		}
	}
	for i, f := range s.verb.bools {
		if s.bools[i] {
			body[f.field] = true
		}
	}
	if s.verb.path != "legal-hold" {
		return nil
	}
	held, clear := body["held"] != nil, body["clear"] != nil
	if held == clear {
		return term.Usagef("Use --held if there is a legal duty to keep the model, or --clear if there is none.", "Pass exactly one of --clear and --held to record the result of the legal hold check.")
	}
	delete(body, "held")
	body["clear"] = clear
	return nil
}

func (c *command) custodyOpenCmd() *cobra.Command {
	var level, reason, basis, public, fallback, cooling, wait string
	var quorum int
	var exercise, yes bool
	cmd := &cobra.Command{
		Use: "create MODEL… --level L5|L6 --reason TEXT --legal-basis TEXT", Short: "Stop a model now, and start sealing or destroying its weights",
		Long: `Open a custody record, which tracks the sealing (L5) or destruction (L6) of up to 100 models.
This stops the models immediately (L4), and "andon lift" cannot lift that stop. To return them to
service, withdraw the record, or unseal them with approval if they are already sealed.`,
		Example: `  andon corrections custody create sim-large --level L5 --reason "weights were stolen" --legal-basis "board decision 12"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			var models []string
			for _, a := range args {
				named, err := term.Values(a, a)
				if err != nil {
					return err
				}
				models = append(models, named...)
			}
			if len(models) == 0 {
				return term.Misusef(cmd, "Name at least one model whose weights you want to seal or destroy.")
			}
			if err := cmp.Or(c.Need(&reason, "--reason", "what happened"), c.Need(&basis, "--legal-basis", "board decision 12")); err != nil {
				return err
			}
			body := map[string]any{"level": term.StopLevel(level), "models": models, "reason": reason, "legal_basis": basis}
			for field, value := range map[string]string{"public_reason": public, "fallback": fallback, "cooling_off": cooling} {
				if value != "" {
					body[field] = value
				}
			}
			if cooling != "" {
				if _, err := correction.ParseDuration(cooling); err != nil {
					return term.Usagef("Use a duration such as --cooling-off 72h.", "--cooling-off is not a valid duration: %v", err)
				}
			}
			if cmd.Flags().Changed("quorum") {
				body["quorum"] = quorum
			}
			if exercise {
				body["exercise"] = true
			}
			cl, until, err := c.Waiter(wait)
			if err != nil {
				return err
			}
			if c.Interactive && !yes && !exercise && c.Output != "json" && !c.Confirm("This immediately stops "+strings.Join(models, ", ")+" for all callers. Continue?") {
				c.Printf("Canceled. The model was not stopped.\n")
				return term.Exits(term.ExitFailed, "you did not confirm the stop")
			}
			sent := time.Now()
			var raw jsontext.Value
			if err := cl.Do(cmd.Context(), http.MethodPost, "/custody", nil, body, &raw); err != nil {
				return err
			}
			var k custody.CaseView
			if err := json.Unmarshal(raw, &k); err != nil {
				return fmt.Errorf("cannot parse the custody record in the control plane's response: %w", err)
			}
			if c.Output == "json" {
				return errors.Join(c.JSON(raw), c.AwaitCorrections(cmd.Context(), cl, []string{k.Correction}, sent, until))
			}
			stopped := fmt.Sprintf("Stopped %s at level L4 (%s).", strings.Join(models, ", "), k.Correction)
			if exercise {
				stopped = fmt.Sprintf("Created a practice stop for %s (%s), which refuses no requests.", strings.Join(models, ", "), k.Correction)
			}
			result := c.Settle(cmd.Context(), cl, k.Correction, sent, until, term.Outcome{Result: stopped, What: "stop L4: model " + strings.Join(models, ", "), Undo: term.Unconverted("andon corrections custody withdraw " + k.ID)})
			c.Printf("\n")
			if err := c.printCase(&k); err != nil {
				return err
			}
			return result
		},
	}
	f := cmd.Flags()
	f.StringVar(&level, "level", "L5", "L5 to lock away (seal) the model's weights, or L6 to destroy them")
	term.RequireReason(f, &reason, "reason for taking the model out of use, recorded in the audit log")
	f.StringVar(&basis, "legal-basis", "", "decision or legal order that authorizes this action (required)")
	f.StringVar(&public, "public-reason", "", "explanation that affected callers see")
	f.StringVar(&fallback, "fallback", "", "model that serves the requests instead, or none to refuse them")
	f.IntVar(&quorum, "quorum", 2, "number of operators who must approve besides the proposer, from 2 to 20")
	f.StringVar(&cooling, "cooling-off", "", "waiting time between approval and destruction, from 1h to 90d (default 72h)")
	f.BoolVar(&exercise, "exercise", false, "practice the steps without refusing any requests")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	term.AddWait(cmd, &wait)
	return cmd
}

func (c *command) custodyListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the custody records for sealing or destroying weights", Args: cobra.NoArgs,
		Example: "  andon corrections custody list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.ListPath(c.Command, cmd, "/custody", "cases", "", []string{"ID", "STATE", "LEVEL", "MODELS", "CORRECTION", "OPENED", "OPERATOR"}, func(k *custody.CaseView) []string {
				return []string{k.ID, k.State, k.Level, strings.Join(k.Models, " "), k.Correction, words.Until(k.OpenedAt, c.Now()), c.Person(k.OpenedBy)}
			})
		},
	}
}

func (c *command) custodyShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show CASE", Short: "Show a custody record and what its next step needs", Args: term.Exactly(1),
		Example: "  andon corrections custody show case-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/custody/"+url.PathEscape(args[0]), c.printCase)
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
	for _, t := range k.Transfers {
		if t.AcceptedAt.IsZero() {
			c.Printf("Transfer %s of model copy %s from %s to %s has not been accepted.\n", t.ID, t.Copy, c.Person(t.From), c.Person(t.To))
		}
	}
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
		c.Printf("warning: %s\n", m)
	}
	for i, m := range k.Missing {
		if i == 0 {
			c.Printf("Before you can take the next step:\n")
		}
		c.Printf("  %s\n", m)
	}
	return nil
}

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
)

func (c *command) custodyCmd() *cobra.Command {
	cmd := term.Group("custody", "Seal or destroy a model (L5, L6), with a quorum of approvals", c.custodyOpenCmd(), c.custodyListCmd(), c.custodyShowCmd())
	cmd.Long = `Seal or destroy a model. One operator opens a case, which stops the model at once (L4).
To seal the model (L5):
  copy, inventory       list every copy, and declare that the list is complete
  transfer, accept      put each copy under seal; both the giver and the receiver sign
  out-of-control        mark copies that cannot be sealed: published, leaked, not returned
  credential            withdraw the credentials for calling and downloading the model
  approve CASE seal     by a quorum of operators, without the one who proposed it
  seal
To destroy the model (L6), once it is sealed:
  propose CASE destroy, legal-hold, approve CASE destroy, then the cooling-off time
  destroy, witness      each copy, with another person as the witness
  close, certificate
"andon corrections custody show CASE" lists what is missing for the next step. A step out of order is refused.
To record a leaked copy without stopping the model, use "andon corrections custody leaks create".`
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

var custodyReason = custodyFlag{name: "reason", field: "reason", help: "why", required: true}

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
	{use: "copy CASE --kind weights --location … --holder … --digest sha256:…", short: "List a copy of the model", path: "copies",
		example: `  andon corrections custody copy case-1 --kind backup --location "tape 7" --holder acme --digest sha256:…`,
		flags: []custodyFlag{{name: "kind", field: "kind", help: "weights, checkpoint, replica, backup or partner", required: true}, {name: "location", field: "location", help: "where it is", required: true},
			{name: "holder", field: "holder", help: "who holds it", required: true},
			{name: "since", field: "since", help: "for a copy that is out of control: since when, as a day or a time", read: readSince},
			{name: "known", field: "known", help: "for a copy that is out of control: how that is known"},
			{name: "digest", field: "digest", help: "SHA-256 of its content, sha256:…", required: true, unless: "since"}}},
	{use: "inventory CASE --none partner,… --statement TEXT", short: "Declare that every copy is listed", path: "inventory",
		flags: []custodyFlag{{name: "statement", field: "statement", help: "your declaration", required: true}},
		lists: []custodyFlag{{name: "none", field: "none", help: "kinds of copies that do not exist"}}},
	{use: "transfer CASE COPY --to OPERATOR --holder … --location … --seal …", short: "Hand a copy over to another operator, under seal", example: `  andon corrections custody transfer case-1 m-1 --to lead-1 --holder vault --location "safe 3" --seal 17`, path: "transfers", args: []string{"copy"},
		flags: []custodyFlag{{name: "to", field: "to", help: "the operator who takes it: name or id", required: true}, {name: "holder", field: "holder", help: "who holds it from then on", required: true},
			{name: "location", field: "location", help: "where it is from then on", required: true}, {name: "seal", field: "seal", help: "what seals it: number of a seal, id of a key", required: true}}},
	{use: "out-of-control CASE COPY --since DAY --known TEXT", short: "Record that a copy was published, leaked, or is with a holder who does not respond", path: "copies/%s/out-of-control", args: []string{""},
		example: `  andon corrections custody out-of-control case-1 m-3 --since 2026-11-20 --known "posted on a forum; the digest fits"`,
		flags:   []custodyFlag{{name: "since", field: "since", help: "since when, as precisely as it is known: a day or a time", required: true, read: readSince}, {name: "known", field: "known", help: "how it is known", required: true}}},
	{use: "accept CASE TRANSFER --digest sha256:…", short: "Confirm that you received a copy", path: "transfers/%s/accept", args: []string{""},
		flags: []custodyFlag{{name: "digest", field: "digest", help: "SHA-256 of what you received", required: true}}},
	{use: "credential CASE NAME [--withdrawn --evidence TEXT]", short: "List a credential of the model, or record that it was withdrawn", path: "credentials", args: []string{"name"},
		flags: []custodyFlag{{name: "evidence", field: "evidence", help: "what shows it"}}, bools: []custodyFlag{{name: "withdrawn", field: "withdrawn", help: "record that it was withdrawn"}}},
	{use: "propose CASE seal|unseal|destroy --reason TEXT", short: "Propose an action that needs a quorum; replaces an earlier proposal", path: "propose", args: []string{"action"}, flags: []custodyFlag{custodyReason}},
	{use: "approve CASE seal|unseal|destroy --reason TEXT", short: "Approve the proposal of another operator", path: "approve", args: []string{"action"}, flags: []custodyFlag{custodyReason}},
	{use: "withdraw CASE --reason TEXT", short: "Withdraw a proposal; this closes an open case and lifts its stop", path: "withdraw", liftsStop: true, flags: []custodyFlag{custodyReason}},
	{use: "seal CASE --reason TEXT", short: "Seal the model (L5)", path: "seal", flags: []custodyFlag{custodyReason}},
	{use: "unseal CASE --reason TEXT", short: "Release a sealed model, after a quorum has approved", path: "unseal", liftsStop: true, flags: []custodyFlag{custodyReason}},
	{use: "legal-hold CASE --clear|--held --checked-by NAME --reference TEXT", short: "Record whether there is a legal duty to keep the model", path: "legal-hold",
		flags: []custodyFlag{{name: "checked-by", field: "checked_by", help: "name of the person who checked", required: true}, {name: "reference", field: "reference", help: "document or ticket that shows it", required: true}},
		bools: []custodyFlag{{name: "clear", field: "clear", help: "there is no duty to keep it"}, {name: "held", field: "held", help: "it has to be kept"}}},
	{use: "destroy CASE COPY --method TEXT", short: "Record that a copy was destroyed", path: "copies/%s/destroy", args: []string{""},
		flags: []custodyFlag{{name: "method", field: "method", help: "how it was destroyed", required: true}, {name: "evidence", field: "evidence", help: "what shows it"}}},
	{use: "witness CASE COPY --statement TEXT", short: "Confirm, as a witness, that another person destroyed a copy", path: "copies/%s/witness", args: []string{""},
		flags: []custodyFlag{{name: "statement", field: "statement", help: "what you saw", required: true}}},
	{use: "close CASE --reason TEXT", short: "Close the case: every copy is destroyed (L6)", path: "destroyed", flags: []custodyFlag{custodyReason}},
}

func (c *command) custodyStepCmd(v *custodyVerb) *cobra.Command {
	s := &custodyStep{v, make([]string, len(v.flags)), make([][]string, len(v.lists)), make([]bool, len(v.bools))}
	var wait string
	cmd := &cobra.Command{
		Use: v.use, Short: v.short, Example: v.example,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1+len(v.args) {
				return term.Misusef(cmd, "%s needed, %d given", term.Plural(int64(1+len(v.args)), "argument"), len(args))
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
		return term.Usagef("--clear, or --held", "give --clear or --held")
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
		Use: "open MODEL… --level L5|L6 --reason TEXT --legal-basis TEXT", Short: "Open a case; the model is stopped at once (L4)",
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
				return term.Misusef(cmd, "give at least one model")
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
					return term.Usagef("--cooling-off 72h", "--cooling-off: %v", err)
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
			if c.Interactive && !yes && !exercise && c.Output != "json" && !c.Confirm("this stops "+strings.Join(models, ", ")+" everywhere, at once. Go on?") {
				c.Printf("nothing was done\n")
				return term.Exits(term.ExitFailed, "not confirmed")
			}
			sent := time.Now()
			var raw jsontext.Value
			if err := cl.Do(cmd.Context(), http.MethodPost, "/custody", nil, body, &raw); err != nil {
				return err
			}
			var k custody.CaseView
			if err := json.Unmarshal(raw, &k); err != nil {
				return fmt.Errorf("read the case: %w", err)
			}
			if c.Output == "json" {
				return errors.Join(c.JSON(raw), c.AwaitCorrections(cmd.Context(), cl, []string{k.Correction}, sent, until))
			}
			result := c.Settle(cmd.Context(), cl, k.Correction, sent, until, term.Outcome{What: "stop L4: model " + strings.Join(models, ", "), Undo: "andon corrections custody withdraw " + k.ID})
			c.Printf("\n")
			if err := c.printCase(&k); err != nil {
				return err
			}
			return result
		},
	}
	f := cmd.Flags()
	f.StringVar(&level, "level", "L5", "L5 to seal the model, L6 to destroy it")
	term.RequireReason(f, &reason, "why; shown to operators and recorded in the ledger")
	f.StringVar(&basis, "legal-basis", "", "legal basis: a decision, an order (required)")
	f.StringVar(&public, "public-reason", "", "why; shown to callers")
	f.StringVar(&fallback, "fallback", "", "model to serve instead, or none")
	f.IntVar(&quorum, "quorum", 2, "number of operators who have to approve, without the proposer; at least 2")
	f.StringVar(&cooling, "cooling-off", "", "time between the approval and the first destruction (default 72h; at least 1h)")
	f.BoolVar(&exercise, "exercise", false, "practise the steps; no call is refused")
	f.BoolVar(&yes, "yes", false, "do not ask for confirmation")
	term.AddWait(cmd, &wait)
	return cmd
}

func (c *command) custodyListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List all cases", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.List(c.Command, cmd, "/custody", "cases", "", []string{"ID", "STATE", "LEVEL", "MODELS", "CORRECTION", "OPENED", "BY"}, func(k *custody.CaseView) []string {
				return []string{k.ID, k.State, k.Level, strings.Join(k.Models, " "), k.Correction, term.Until(k.OpenedAt, c.Now()), c.Person(k.OpenedBy)}
			})
		},
	}
}

func (c *command) custodyShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show CASE", Short: "Show a case, and what is missing for its next step", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/custody/"+url.PathEscape(args[0]), c.printCase)
		},
	}
}

// printCase prints a case.
func (c *command) printCase(k *custody.CaseView) error {
	exercise := ""
	if k.Exercise {
		exercise = "  (exercise: no call is refused)"
	}
	c.Printf("%s  %s  %s  %s  by %s%s\n%s; %s\n", k.ID, k.State, k.Level, strings.Join(k.Models, " "), k.Correction, exercise, k.Reason, k.LegalBasis)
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
			c.Printf("offered: %s of %s from %s to %s\n", t.ID, t.Copy, c.Person(t.From), c.Person(t.To))
		}
	}
	for _, cr := range k.Credentials {
		state := "not withdrawn"
		if !cr.WithdrawnAt.IsZero() {
			state = "withdrawn"
		}
		c.Printf("credential %s: %s\n", cr.Name, state)
	}
	if m := k.Motion; m != nil {
		yes := []string{}
		for _, a := range m.Approvals {
			if a.Counts {
				name := c.Person(a.By)
				if a.Note != "" {
					name += " (" + c.Named(a.Note) + ")"
				}
				yes = append(yes, name)
			}
		}
		c.Printf("proposed: %s, by %s; %d of %d approvals: %s\n", m.Action, c.Person(m.By), len(yes), max(k.Quorum, m.Quorum), term.Dash(strings.Join(yes, ", ")))
		if !m.Until.IsZero() && k.CoolsUntil.IsZero() {
			c.Printf("approvals are due by %s (%s)\n", m.Until.UTC().Format(time.RFC3339), term.Until(m.Until, c.Now()))
		}
		if !k.CoolsUntil.IsZero() {
			c.Printf("cooling off until %s (%s)\n", k.CoolsUntil.UTC().Format(time.RFC3339), term.Until(k.CoolsUntil, c.Now()))
		}
	}
	for _, m := range k.Remain {
		c.Printf("REMAINS: %s\n", m)
	}
	for i, m := range k.Missing {
		if i == 0 {
			c.Printf("missing before the next step:\n")
		}
		c.Printf("  %s\n", m)
	}
	return nil
}

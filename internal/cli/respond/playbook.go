package respond

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/textfile"
	"andon/plan"
	"andon/playbook"
)

func (c *command) playbookCmds() []*cobra.Command {
	books := term.Group("playbook", "Playbooks of the plan: run them, apply their temporary containment, simulate them", c.playbookListCmd(), c.playbookShowCmd(), c.playbookRunCmd(),
		c.playbookGapCmd(), c.playbookSimulateCmd(), c.playbookImportCmd(), c.playbookExportCmd())
	return []*cobra.Command{books, c.runsCmd()}
}

// asked has the flags of the commands that start a playbook.
type asked struct {
	reason, incident string
	wait             string
	vars             []string
	again            bool
}

func (a *asked) add(cmd *cobra.Command) {
	f := cmd.Flags()
	term.RequireReason(f, &a.reason, "why; recorded in the ledger")
	f.StringVar(&a.incident, "incident", "", "incident that it belongs to")
	f.StringArrayVar(&a.vars, "var", nil, "variable of the playbook, NAME=VALUE; separate the values of a list by commas")
	f.BoolVar(&a.again, "again", false, "start it even if the same playbook is already running")
	term.AddWait(cmd, &a.wait)
}

func (a *asked) body(c *command) (map[string]any, error) {
	if err := c.Need(&a.reason, "--reason", "what happened"); err != nil {
		return nil, err
	}
	body := map[string]any{"reason": a.reason}
	if a.incident != "" {
		body["incident"] = a.incident
	}
	if a.again {
		body["again"] = true
	}
	vars, err := pairs("var", a.vars)
	if err == nil && vars != nil {
		body["vars"] = vars
	}
	return body, err
}

// pairs parses a list of NAME=VALUE.
func pairs(flag string, list []string) (map[string]string, error) {
	var out map[string]string
	for _, text := range list {
		k, v, ok := strings.Cut(text, "=")
		if !ok || k == "" {
			return nil, term.Usagef("--"+flag+" NAME=VALUE", "--%s %s is not NAME=VALUE", flag, text)
		}
		if out == nil {
			out = map[string]string{}
		}
		if _, twice := out[k]; twice {
			return nil, term.Usagef("--"+flag+" NAME=VALUE", "--%s gives %s twice", flag, k)
		}
		out[k] = v
	}
	return out, nil
}

func (c *command) playbookListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "ls", Aliases: []string{"list"}, Short: "List the playbooks of the plan in force", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/playbooks", func(list *api.PlaybookList) error {
				if len(list.Playbooks) == 0 {
					c.Printf("the plan in force has no playbooks, or there is no plan: andon plan init plan, then andon plan apply plan --reason \"first plan\"\n")
					return nil
				}
				rows := [][]string{{"NAME", "STEPS", "CORRECTIONS", "STOP-GAP", "DECLARED TEST", "RUNS", "FOR"}}
				for _, p := range list.Playbooks {
					rows = append(rows, []string{p.Name, strconv.Itoa(p.Steps), strconv.Itoa(p.Corrections), term.Dash(p.StopGap), term.Dash(p.TestedAt), term.Dash(strings.Join(p.Runs, " ")), c.Cut(p.Description, 44)})
				}
				term.Table(c.Stdout, rows)
				return nil
			})
		},
	}
}

func (c *command) playbookShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show NAME", Short: "Show a playbook: temporary containment, steps, and exit criteria", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Show(c.Command, cmd, "/playbooks/"+url.PathEscape(args[0]), func(p *api.PlaybookView) error {
				c.printPlaybook(&p.Playbook)
				for _, f := range p.Faults {
					word := "fault"
					if f.Warning {
						word = "warning"
					}
					c.Printf("%s: %s: %s\n", word, f.Field, f.Detail)
				}
				if len(p.Runs) > 0 {
					c.Printf("running: %s\n", strings.Join(p.Runs, ", "))
				}
				if p.StopGap != nil {
					c.Printf("to apply its containment: %s\n", term.QuoteAll(append([]string{"playbooks", "contain", p.Name}, needs(&p.Playbook)...)))
				}
				if len(p.Steps) > 0 {
					c.Printf("to run it:                %s\n", term.QuoteAll(append([]string{"playbooks", "run", p.Name}, needs(&p.Playbook)...)))
				}
				return nil
			})
		},
	}
}

// needs returns the flags that are required to start a playbook.
func needs(p *playbook.Playbook) []string {
	var out []string
	for _, v := range p.Vars {
		if v.Default == "" {
			out = append(out, "--var", v.Name+"=…")
		}
	}
	return append(out, "--reason", "TEXT")
}

func (c *command) printPlaybook(p *playbook.Playbook) {
	c.Printf("%s  %s\n", p.Name, p.Description)
	if p.TestedAt != "" {
		c.Printf("declared as tested on %s\n", p.TestedAt)
	}
	for _, v := range p.Vars {
		c.Printf("variable %s  %s", v.Name, v.Description)
		if v.Default != "" {
			c.Printf(" (default %s)", v.Default)
		}
		c.Printf("\n")
	}
	if g := p.StopGap; g != nil {
		then := "if no one decides, it stays in force, overdue"
		if g.Then == playbook.Lapse {
			then = "if no one decides, it ends"
		}
		c.Printf("temporary containment, for %s; %s\n", g.For, then)
		for i := range g.Corrections {
			c.Printf("  %s\n", term.Words(&g.Corrections[i]))
		}
	}
	rows := [][]string{{"STEP", "WHAT", "AFTER", "WHO"}}
	for i := range p.Steps {
		s := &p.Steps[i]
		after := strings.Join(p.After(i), ", ")
		if s.If != nil {
			after += " (if " + strings.Join(s.If.Is, " or ") + ")"
		}
		rows = append(rows, []string{c.Cut(s.Name, 24), c.Cut(s.Words(), 48), c.Cut(term.Dash(after), 26), c.Cut(s.Taker(), 18)})
	}
	if len(p.Steps) > 0 {
		term.Table(c.Stdout, rows)
	}
	for i, e := range p.Exit {
		c.Printf("exit criterion %d  %s\n", i+1, e)
	}
}

func (c *command) playbookRunCmd() *cobra.Command {
	var a asked
	var file string
	cmd := &cobra.Command{
		Use: "run NAME --reason TEXT", Short: "Run a playbook: applies at once what needs no confirmation",
		Long: `Run a playbook of the plan in force. The run keeps the current text of the playbook, even
if the plan changes later. Corrections that need no confirmation are applied at once, in
your name and with your authority. All other steps wait for an operator or for their time.`,
		Example: `  andon playbooks run jailbreak --reason "phrase seen in three orgs" --incident i-7
  andon playbooks run --file mine.yaml --reason "nothing in the plan fits"`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			body, err := a.body(c)
			if err != nil {
				return err
			}
			if (len(args) == 1) == (file != "") {
				return term.Misusef(cmd, "give the name of a playbook, or a file (not both)")
			}
			if file != "" {
				if body["inline"], err = readPlaybook(file); err != nil {
					return err
				}
			} else {
				body["playbook"] = args[0]
			}
			return c.postRunAndWait(cmd, "/runs", body, a.wait)
		},
	}
	a.add(cmd)
	cmd.Flags().StringVar(&file, "file", "", "file with a playbook that is not in the plan, as YAML or JSON")
	return cmd
}

// readPlaybook reads one playbook from a file and rejects unknown fields.
func readPlaybook(file string) (jsontext.Value, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if info.Size() > playbook.MaxSize {
		return nil, term.Usagef("use a smaller file", "%s has %d bytes; at most %d", file, info.Size(), playbook.MaxSize)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	p, err := plan.LoadPlaybook(file, data)
	if err != nil {
		return nil, err
	}
	doc, err := p.Canonical()
	return doc, err
}

func (c *command) playbookGapCmd() *cobra.Command {
	var a asked
	cmd := &cobra.Command{
		Use: "stop-gap NAME --reason TEXT", Short: "Apply the temporary containment of a playbook at once, for a limited time",
		Long: `Apply all corrections of a playbook's temporary containment (stop-gap) in one transaction:
all of them or none. This gives you time to decide. Before the playbook's deadline, use
andon playbooks runs decide to keep it longer (extend), start the full playbook (replace) or let it
end (lapse). Alarms are raised when half of the time and when 15 minutes are left.

If no one decides, it stays in force, overdue, and is extended by a day at a time. It ends
by itself at the deadline if the playbook has "then: lapse", and a day after the deadline
if the control plane is down.`,
		Example: `  andon playbooks contain jailbreak --reason "phrase seen in three orgs"`,
		Args:    term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			body, err := a.body(c)
			if err != nil {
				return err
			}
			return c.postRunAndWait(cmd, "/playbooks/"+url.PathEscape(args[0])+"/stop-gap", body, a.wait)
		},
	}
	a.add(cmd)
	return cmd
}

func (c *command) playbookImportCmd() *cobra.Command {
	var trust []string
	var out string
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Convert a CACAO 2.0 playbook to YAML for the plan; applies nothing",
		Long: `Read an OASIS CACAO 2.0 playbook, verify its signatures, and write it as YAML for the
plan. This runs nothing and puts nothing in force; to use the playbook, add it to the plan
and apply the plan. Corrections are imported where possible, and need confirmation before
they are applied. Every other command becomes a task for a person, with its text shown.`,
		Example: "  andon playbooks import isolate.json --trust andon-ed25519:… --out plan/isolate.yaml",
		Args:    term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			doc, err := readBounded(args[0], 4<<20)
			if err != nil {
				return err
			}
			if !jsontext.Value(doc).IsValid() {
				return term.Usagef("use a file with one JSON document", "%s is not JSON, or has a duplicate name", args[0])
			}
			body := map[string]any{"document": jsontext.Value(doc)}
			if len(trust) > 0 {
				body["trust"] = trust
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/cacao", body, func(v *imported) error { return c.printImport(v, out) })
		},
	}
	cmd.Flags().StringArrayVar(&trust, "trust", nil, "public key whose signatures are trusted, besides the control plane's own")
	cmd.Flags().StringVar(&out, "out", "", "file to write (default: stdout)")
	return cmd
}

func readBounded(file string, most int64) ([]byte, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if info.Size() > most {
		return nil, term.Usagef("use a smaller file", "%s has %d bytes; at most %d", file, info.Size(), most)
	}
	data, err := os.ReadFile(file)
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file, err)
	}
	return data, nil
}

// imported is a playbook that was converted from CACAO.
type imported struct {
	api.Import
	Playbook jsontext.Value `json:"playbook"` // as the control plane wrote it
}

func (c *command) printImport(v *imported, out string) error {
	text, err := playbookYAML(v.Playbook)
	if err != nil {
		return fmt.Errorf("write the playbook: %w", err)
	}
	w := term.Clean(c.Stderr)
	if len(v.Signatures) == 0 {
		fmt.Fprintf(w, "it has no signature: check where it comes from\n")
	}
	for _, s := range v.Signatures {
		word := "an unknown key; if you trust it, add --trust"
		if s.Trusted {
			word = "a trusted key"
		}
		fmt.Fprintf(w, "signed by %q at %s, with %s: %s\n", term.Shorten(s.By, 80), s.At, word, s.Key)
	}
	for _, n := range v.Notes {
		fmt.Fprintf(w, "note: %s\n", n)
	}
	for _, f := range v.Faults {
		fmt.Fprintf(w, "warning: %s: %s\n", f.Field, f.Detail)
	}
	if out == "" {
		_, err := term.Clean(c.Stdout).Write(text)
		return err
	}
	f, err := os.OpenFile(out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("write the playbook: %w", err)
	}
	_, err = f.Write(text)
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return fmt.Errorf("write the playbook: %w", err)
	}
	c.Printf("written to %s; to use it, add it to the plan: andon plan diff, then andon plan apply\n", out)
	return nil
}

func (c *command) playbookExportCmd() *cobra.Command {
	var asCACAO bool
	cmd := &cobra.Command{
		Use: "export NAME --cacao", Short: "Write a playbook as OASIS CACAO 2.0, signed with the key that signs orders", Args: term.Exactly(1),
		Example: "  andon playbooks export jailbreak --cacao > jailbreak.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			if !asCACAO {
				return term.Usagef("--cacao", "--cacao is required: the only format so far")
			}
			cl, err := c.Client()
			if err != nil {
				return err
			}
			var raw jsontext.Value
			if err := cl.Do(cmd.Context(), http.MethodGet, "/playbooks/"+url.PathEscape(args[0])+"/cacao", nil, nil, &raw); err != nil {
				return err
			}
			if c.Terminal {
				if err := raw.Indent(); err != nil {
					return err
				}
			}
			_, err = fmt.Fprintf(c.Stdout, "%s\n", raw)
			return err
		},
	}
	cmd.Flags().BoolVar(&asCACAO, "cacao", false, "as OASIS CACAO 2.0")
	return cmd
}

func (c *command) playbookSimulateCmd() *cobra.Command {
	var at, incident string
	var vars, choose []string
	cmd := &cobra.Command{
		Use: "simulate NAME", Short: "Simulate a playbook; applies nothing",
		Long: `Simulate a playbook. For each step it shows what would be applied, whom it would affect,
who is needed, and the earliest and latest time at which it could be done. It also shows
the steps that would be refused, with the current state and your authority. Decisions take
their default unless --choose sets them.`,
		Example: `  andon playbooks simulate jailbreak --var orgs=acme --choose "widen=no" --at 2026-11-29T03:00:00Z`,
		Args:    term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			body := map[string]any{}
			if at != "" {
				t, err := term.Future("--at", at, c.Now())
				if err != nil {
					return err
				}
				body["at"] = t
			}
			if incident != "" {
				body["incident"] = incident
			}
			for _, f := range []struct {
				flag, field string
				list        []string
			}{{"var", "vars", vars}, {"choose", "choices", choose}} {
				m, err := pairs(f.flag, f.list)
				if err != nil {
					return err
				}
				if m != nil {
					body[f.field] = m
				}
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/playbooks/"+url.PathEscape(args[0])+"/simulate", body, c.printSimulation)
		},
	}
	f := cmd.Flags()
	f.StringVar(&at, "at", "", "start time (default: now)")
	f.StringVar(&incident, "incident", "", "incident that it would belong to")
	f.StringArrayVar(&vars, "var", nil, "variable of the playbook, NAME=VALUE")
	f.StringArrayVar(&choose, "choose", nil, "option to choose in a decision step, STEP=OPTION")
	return cmd
}

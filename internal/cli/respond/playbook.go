package respond

import (
	"context"
	"encoding/json/jsontext"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/bounded"
	"andon/internal/lib/textfile"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/plan"
	"andon/playbook"
)

func (c *command) playbooksCmd() *cobra.Command {
	return term.Noun(nil, "playbooks", "Run or simulate the prepared response to a threat", c.playbookListCmd(), c.playbookShowCmd(), c.playbookRunCmd(),
		c.playbookContainCmd(), c.playbookSimulateCmd(), c.playbookImportCmd(), c.playbookExportCmd(), c.runsCmd())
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
	term.RequireReason(f, &a.reason, "what happened, for the audit log")
	f.StringVar(&a.incident, "incident", "", "ID of the incident that the run belongs to")
	f.StringArrayVar(&a.vars, "var", nil, "playbook variable as NAME=VALUE, with commas between the values of a list")
	f.BoolVar(&a.again, "again", false, "start another run even if the same playbook is already running")
	term.AddWait(cmd, &a.wait)
}

// newRun returns the request's body, and asks for the reason if it is missing.
func (a *asked) newRun(c *command) (api.NewRun, error) {
	if err := c.Need(&a.reason, "--reason", "what happened"); err != nil {
		return api.NewRun{}, err
	}
	vars, err := pairs("var", a.vars)
	return api.NewRun{Reason: a.reason, Incident: a.incident, Again: a.again, Vars: vars}, err
}

// pairs parses a list of NAME=VALUE.
func pairs(flag string, list []string) (map[string]string, error) {
	var out map[string]string
	for _, text := range list {
		k, v, ok := strings.Cut(text, "=")
		if !ok || k == "" {
			return nil, term.Usagef("Use --"+flag+" NAME=VALUE.", "The argument --%s %s is not in the form NAME=VALUE.", flag, text)
		}
		if out == nil {
			out = map[string]string{}
		}
		if _, twice := out[k]; twice {
			return nil, term.Usagef("Set each name only once.", "The --%s flag sets %s twice.", flag, k)
		}
		out[k] = v
	}
	return out, nil
}

func (c *command) playbookListCmd() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List the playbooks in the active plan", Example: "  andon playbooks list", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.ListPlaybooks), c.printPlaybooks)
		},
	}
}

func (c *command) printPlaybooks(list *api.PlaybookList) error {
	if len(list.Playbooks) == 0 {
		c.Printf("No playbooks found. Playbooks come from your incident response plan.\n")
		c.Printf("If you have no plan yet, run: %s\n", words.FirstPlan())
		return nil
	}
	rows := [][]string{{"NAME", "STEPS", "CORRECTIONS", "CONTAINMENT", "DECLARED TEST", "RUNS", "PURPOSE"}}
	for _, p := range list.Playbooks {
		rows = append(rows, []string{
			p.Name, strconv.Itoa(p.Steps), strconv.Itoa(p.Corrections), term.Dash(p.StopGap),
			term.Dash(p.TestedAt), term.Dash(strings.Join(p.Runs, " ")), c.Cut(p.Description, 44),
		})
	}
	term.Table(c.Stdout, rows)
	return nil
}

func (c *command) playbookShowCmd() *cobra.Command {
	return &cobra.Command{
		Use: "show NAME", Short: "Show a playbook's temporary containment, steps and exit criteria", Args: term.Exactly(1),
		Example: "  andon playbooks show leaking-data",
		RunE: func(cmd *cobra.Command, args []string) error {
			return term.Run(c.Command, cmd, ops.Call(ops.GetPlaybook, args[0]), c.printPlaybookView)
		},
	}
}

func (c *command) printPlaybookView(p *api.PlaybookView) error {
	c.printPlaybook(&p.Playbook)
	for _, f := range p.Faults {
		if f.Warning {
			c.PrintWarning("%s: %s", f.Field, term.Prose(f.Detail))
		} else {
			c.Printf("fault: %s: %s\n", f.Field, term.Prose(f.Detail))
		}
	}
	if len(p.Runs) > 0 {
		c.Printf("Active runs: %s\n", strings.Join(p.Runs, ", "))
	}
	if p.StopGap != nil {
		c.Printf("To apply the containment: %s\n", words.Contain.On(p.Name, needs(&p.Playbook)...))
	}
	if len(p.Steps) > 0 {
		c.Printf("To run the playbook:      %s\n", words.RunPlaybook.On(p.Name, needs(&p.Playbook)...))
	}
	return nil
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
		c.Printf("According to the plan, this playbook was tested on %s.\n", p.TestedAt)
	}
	for _, v := range p.Vars {
		c.Printf("Variable %s  %s", v.Name, v.Description)
		if v.Default != "" {
			c.Printf(" (default %s)", v.Default)
		}
		c.Printf("\n")
	}
	if g := p.StopGap; g != nil {
		then := "stays active if nobody decides what to do next"
		if g.Then == playbook.Lapse {
			then = "expires if nobody decides what to do next"
		}
		c.Printf("Temporary containment for %s (%s):\n", g.For, then)
		for i := range g.Corrections {
			c.Printf("  %s\n", term.Words(&g.Corrections[i]))
		}
	}
	rows := [][]string{{"STEP", "ACTION", "PREREQUISITES", "OWNER"}}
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
		c.Printf("Exit criterion %d  %s\n", i+1, e)
	}
}

func (c *command) playbookRunCmd() *cobra.Command {
	var a asked
	var file string
	cmd := &cobra.Command{
		Use: "run NAME --reason TEXT", Short: "Run a playbook",
		Long: `Start the prepared response to a threat. Corrections that need no confirmation are applied
immediately, in your name and with your permissions. Other steps wait for an operator or a timer.

The run keeps its own copy of the playbook, so later changes to the plan do not affect it. A playbook
given with --file can have up to 100 steps and 1 MiB.`,
		Example: `  andon playbooks run jailbreak --reason "phrase seen in three orgs" --incident i-7
  andon playbooks run --file mine.yaml --reason "nothing in the plan fits"`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error { return c.runPlaybook(cmd, args, file, a) },
	}
	a.add(cmd)
	cmd.Flags().StringVar(&file, "file", "", "YAML or JSON file with a playbook that is not in the plan")
	return cmd
}

func (c *command) runPlaybook(cmd *cobra.Command, args []string, file string, a asked) error {
	run, err := a.newRun(c)
	if err != nil {
		return err
	}
	if (len(args) == 1) == (file != "") {
		return term.Misusef(cmd, "Give either the name of a playbook or --file, but not both.")
	}
	if file == "" {
		run.Playbook = args[0]
	} else {
		run.Inline, err = readPlaybook(file)
		if err != nil {
			return err
		}
	}
	return c.changeRunAndWait(cmd, ops.Send(ops.StartRun, run), a.wait)
}

// readPlaybook reads one playbook from a file and rejects unknown fields.
func readPlaybook(file string) (*playbook.Playbook, error) {
	data, err := bounded.ReadFile(file, playbook.MaxSize)
	if bounded.IsTooLarge(err) {
		return nil, term.Usagef("Use a smaller file.", "The playbook file %s is larger than the limit of %d bytes.", file, playbook.MaxSize)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the playbook file %s: %w", file, err)
	}
	return plan.LoadPlaybook(file, data)
}

func (c *command) playbookContainCmd() *cobra.Command {
	var a asked
	var yes bool
	cmd := &cobra.Command{
		Use: "contain NAME --reason TEXT", Short: "Apply a playbook's temporary containment to buy time",
		Long: `Buy time by applying a playbook's temporary containment, which is a set of short-lived corrections.
Either all of them are applied, or none.

Andon notifies the affected dependent systems of your plan at once, and the command names them.
To make their notices wait for an approval, first mark the incident with "andon incidents mark".

If a gateway or an endpoint would refuse the requests that a correction only changes, the
command asks first. It never delays a stop: a containment with a stop leaves that correction out,
unless you pass --yes.

Before the playbook's deadline, use "andon playbooks runs decide" to keep the containment (extend),
start the full playbook (replace) or let the containment expire (lapse). Andon alerts your team
halfway to the deadline and 15 minutes before it.

If nobody decides, Andon extends the containment one day at a time. It expires at the deadline only
if the playbook has "then: lapse", or a day later if the control plane is down.`,
		Example: `  andon playbooks contain jailbreak --reason "phrase seen in three orgs"`,
		Args:    term.Exactly(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return c.applyContainment(cmd, args[0], a, yes) },
	}
	a.add(cmd)
	cmd.Flags().BoolVar(&yes, "yes", false, acceptSubstituteHelp)
	return cmd
}

func (c *command) applyContainment(cmd *cobra.Command, name string, a asked, yes bool) error {
	run, err := a.newRun(c)
	if err != nil {
		return err
	}
	return c.changeRunOrAsk(cmd, a.wait, yes, func(acceptsSubstitute bool) ops.Request[api.Run] {
		run.AcceptOlder = acceptsSubstitute
		return ops.Send(ops.ApplyStopGap, run, name)
	})
}

func (c *command) playbookImportCmd() *cobra.Command {
	var trust []string
	var out string
	cmd := &cobra.Command{
		Use: "import FILE", Short: "Convert a CACAO 2.0 playbook to YAML for your plan",
		Long: `Convert an OASIS CACAO 2.0 playbook to YAML, and verify its signatures. Nothing is run or applied.
To use the playbook, add the YAML to your plan and apply the plan.

Andon imports corrections where it can, as steps that need confirmation. Every other command becomes
a manual task that shows the command's text.

The import omits credentials and removes them from URLs, but does not recognize secrets elsewhere
in a command. The team that owns your plan becomes the playbook's owner. If no plan is active, add
the owner yourself. A task is assigned only if its CACAO agent matches a team or role in the plan.`,
		Example: "  andon playbooks import isolate.json --trust andon-ed25519:… --out plan/isolate.yaml",
		Args:    term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.importPlaybook(cmd.Context(), args[0], trust, out)
		},
	}
	cmd.Flags().StringArrayVar(&trust, "trust", nil, "public key to trust for signatures, in addition to the control plane's own")
	cmd.Flags().StringVar(&out, "out", "", "file to write (default: stdout)")
	return cmd
}

func (c *command) importPlaybook(ctx context.Context, file string, trust []string, out string) error {
	doc, err := readBounded(file, 4<<20)
	if err != nil {
		return err
	}
	if !jsontext.Value(doc).IsValid() {
		return term.Usagef("Use a file that contains one CACAO playbook as JSON.", "The file %s is not valid JSON, or repeats a field name.", file)
	}
	cl, err := c.Client()
	if err != nil {
		return err
	}
	var raw jsontext.Value
	request := ops.Send(ops.ReadCACAO, api.NewImport{Document: doc, Trust: trust})
	if err := request.Message.Do(ctx, &cl.Client, &raw); err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(raw)
	}
	var v imported
	if err := term.Unmarshal(raw, &v); err != nil {
		return err
	}
	return c.printImport(&v, out)
}

func readBounded(file string, most int) ([]byte, error) {
	data, err := bounded.ReadFile(file, most)
	if bounded.IsTooLarge(err) {
		return nil, term.Usagef("Use a smaller file.", "The playbook file %s is larger than the limit of %d bytes.", file, most)
	}
	if err == nil {
		data, err = textfile.Decode(data)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the file %s: %w", file, err)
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
		return fmt.Errorf("cannot convert the playbook to YAML: %w", err)
	}
	if len(v.Signatures) == 0 {
		c.Eprintf("%s The playbook is not signed. Check where it came from before you use it.\n", term.Warning)
	}
	for _, s := range v.Signatures {
		word := "an unknown key (to trust the key, add --trust)"
		if s.Trusted {
			word = "a trusted key"
		}
		c.Eprintf("The playbook was signed by %q at %s with %s: %s\n", words.Shorten(s.By, 80), s.At, word, s.Key)
	}
	for _, n := range v.Notes {
		c.Eprintf("note: %s\n", n)
	}
	for _, f := range v.Faults {
		c.Eprintf("%s %s: %s\n", term.Warning, f.Field, f.Detail)
	}
	if out == "" {
		_, err := term.Clean(c.Stdout).Write(text)
		return err
	}
	f, err := os.OpenFile(out, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return fmt.Errorf("cannot create the playbook file: %w", err)
	}
	_, err = f.Write(text)
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		return fmt.Errorf("cannot write the playbook file: %w", err)
	}
	c.Printf("Saved the playbook as %s. To use it, add the file to your plan and apply the plan.\n", out)
	return nil
}

func (c *command) playbookExportCmd() *cobra.Command {
	var asCACAO bool
	cmd := &cobra.Command{
		Use: "export NAME --cacao", Short: "Export a playbook as signed OASIS CACAO 2.0", Args: term.Exactly(1),
		Example: "  andon playbooks export jailbreak --cacao > jailbreak.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.exportPlaybook(cmd.Context(), args[0], asCACAO)
		},
	}
	cmd.Flags().BoolVar(&asCACAO, "cacao", false, "export as OASIS CACAO 2.0, signed with the policy signing key (required)")
	return cmd
}

func (c *command) exportPlaybook(ctx context.Context, name string, asCACAO bool) error {
	if !asCACAO {
		return term.Usagef("Add --cacao.", "Specify the export format. OASIS CACAO 2.0 is the only supported format.")
	}
	doc, err := term.Fetch(ctx, c.Command, ops.Call(ops.ExportPlaybook, name))
	if err != nil {
		return err
	}
	if c.Terminal {
		if err := doc.Indent(); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintf(c.Stdout, "%s\n", doc)
	return err
}

// simulationOptions are the flags of andon playbooks simulate.
type simulationOptions struct {
	at, incident string
	vars, choose []string
}

func (c *command) playbookSimulateCmd() *cobra.Command {
	var o simulationOptions
	cmd := &cobra.Command{
		Use: "simulate NAME", Short: "Simulate a playbook without applying anything",
		Long: `See what a playbook would do before you run it. For each step, the simulation shows what would be
applied, who would be affected, who must act, and the earliest and latest finish time. It also lists
steps that Andon would refuse, given the current state and your permissions.

Decision steps use their default option unless you set --choose.`,
		Example: `  andon playbooks simulate jailbreak --var orgs=acme --choose "widen=no" --at 2026-11-29T03:00:00Z`,
		Args:    term.Exactly(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return c.simulatePlaybook(cmd, args[0], o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.at, "at", "", "simulated start time (default: now)")
	f.StringVar(&o.incident, "incident", "", "ID of the incident that the run would belong to")
	f.StringArrayVar(&o.vars, "var", nil, "playbook variable, as NAME=VALUE")
	f.StringArrayVar(&o.choose, "choose", nil, "option to choose in a decision step, STEP=OPTION")
	return cmd
}

func (c *command) simulatePlaybook(cmd *cobra.Command, name string, o simulationOptions) (err error) {
	simulation := api.NewSimulation{Incident: o.incident}
	if o.at != "" {
		simulation.At, err = term.Future("--at", o.at, c.Now())
		if err != nil {
			return err
		}
	}
	simulation.Vars, err = pairs("var", o.vars)
	if err != nil {
		return err
	}
	simulation.Choices, err = pairs("choose", o.choose)
	if err != nil {
		return err
	}
	return term.Run(c.Command, cmd, ops.Send(ops.SimulatePlaybook, simulation, name), c.printSimulation)
}

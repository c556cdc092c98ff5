package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"andon/api"
	"andon/internal/app/history"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/ledger"
)

var (
	readLedger   = words.NewVerb("ledger.read", "ledger", "read")
	exportToFile = exportLedger.With("-f", "ledger.jsonl")
)

const readExample = "andon ledger read ledger.jsonl --public-key ledger.pub"

// whereExport says how to get an export, for term.IfMissing.
var whereExport = term.Textf("To export the audit log, run: %s", exportToFile)

// readOptions are the flags of andon ledger read.
type readOptions struct {
	key       string
	about     string
	assurance assurance
}

func (c *command) ledgerReadCmd() *cobra.Command {
	var o readOptions
	cmd := &cobra.Command{
		Use: "read FILE --public-key FILE", Short: "Verify an audit log export offline and print its entries", Args: term.Exactly(1),
		Long: `Find out who did what, and why, from an export of the audit log. This command needs no control
plane. It prints the entries oldest first, and prints none if the file fails verification. To detect
an outdated or rewritten export, use --checkpoint or --witness, as in "andon ledger verify".

--about takes the ID of a decision, correction, approval request, playbook run, incident, case,
signal, review, appeal or API key. It shows the entries that explain that record: the signals, who
decided and why, who approved, and what changed.

The export of a single incident is printed as raw entries with operator IDs. It does not support
--about, --checkpoint or --witness.`,
		Example: "  " + readExample + "\n  " + readExample + " --about d-1\n  " + readExample + " --checkpoint checkpoint.txt",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.readLedger(cmd, args[0], o) },
	}
	cmd.Flags().StringVar(&o.key, "public-key", "", "`file` with the audit log's public key (required)")
	cmd.Flags().StringVar(&o.about, "about", "", "show only the entries that explain the record with this `ID`, such as d-1 or c-12")
	o.assurance.addFlags(cmd)
	term.MustNotRepeat(cmd, "public-key", "about")
	return cmd
}

func (c *command) readLedger(cmd *cobra.Command, file string, o readOptions) error {
	if o.key == "" {
		return term.Usagef(readLedger.With("ledger.jsonl", "--public-key", "ledger.pub"),
			"--public-key is required to verify an export. Use a copy of ledger.pub from the control plane's data folder.")
	}
	o.assurance.export = file
	h, err := c.readExport(cmd.Context(), o.key, &o.assurance)
	if err != nil {
		return err
	}
	if o.about == "" {
		return c.printHistory(h.All(), h, &o.assurance)
	}
	if h.Extract {
		return term.Usagef(term.Textf("Omit --about, or export the whole audit log: %s", exportToFile),
			"--about needs an export of the whole audit log, but %s contains only one incident.", file)
	}
	entries := h.About(o.about)
	if len(entries) == 0 {
		entries = h.About(strings.ToLower(o.about))
	}
	if run, _, isStep := strings.Cut(strings.ToLower(o.about), "."); len(entries) == 0 && isStep && strings.HasPrefix(run, "r-") && len(h.About(run)) > 0 {
		return fmt.Errorf("there is no entry about %q in %s, because playbook steps are recorded under their run; use --about %s instead", o.about, file, run)
	}
	if len(entries) == 0 {
		return fmt.Errorf("there is no entry about %q in the export %s, which ends at %s; use the ID of a decision, correction, approval request, playbook run, incident, case, signal, review, appeal or API key",
			o.about, file, h.Last.UTC().Format(time.RFC3339))
	}
	return c.printHistory(entries, h, &o.assurance)
}

// readExport reads an export. If it is not sound, it reports that as andon ledger verify does.
func (c *command) readExport(ctx context.Context, key string, a *assurance) (*history.History, error) {
	v, err := ledger.ReadVerifier(key)
	if err != nil {
		return nil, term.IfMissing(err, term.WhereKey)
	}
	o, err := c.readVerifyOptions(a)
	if err != nil {
		return nil, err
	}
	in, err := os.Open(a.export)
	if err != nil {
		return nil, term.IfMissing(fmt.Errorf("cannot read the audit log export: %w", err), whereExport)
	}
	defer in.Close()
	h, err := history.Read(ctx, in, v, o)
	if bad := (*ledger.Fault)(nil); errors.As(err, &bad) {
		if _, failed := in.Seek(0, io.SeekStart); failed == nil {
			return nil, cmp.Or(c.verifyExport(ctx, in, v, a), err)
		}
	}
	if err == nil && h.Extract {
		err = a.refuseForExtract()
	}
	return h, err
}

func (c *command) printHistory(entries []api.LogEntry, h *history.History, a *assurance) error {
	if c.Output == "json" {
		return c.JSON(api.Log{Entries: entries})
	}
	rows := [][]string{{"ENTRY", "TIME (UTC)", "ACTOR", "INCIDENT", "EVENT"}}
	for _, e := range entries {
		rows = append(rows, []string{strconv.FormatUint(e.Seq, 10), e.At.Format(time.DateTime), cmp.Or(e.Name, e.Actor), term.Dash(strings.Join(e.Incidents, " ")), e.Text})
	}
	term.Table(c.Stdout, rows)
	c.Printf("sound: None of these audit log entries has changed since it was signed.\n")
	if h.Extract {
		c.Printf("note: This export covers one incident. To see operator names and check for omitted entries, export the whole audit log.\n")
	} else {
		c.Printf("note: %s.\n", endsAt(h.Last, a.checkpoint != ""))
	}
	return nil
}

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
	"andon/ledger"
)

const readExample = "andon ledger read ledger.jsonl --public-key ledger.pub"

// whereExport says how to get an export, for term.IfMissing.
const whereExport = "to write an export: andon ledger export -f ledger.jsonl"

func (c *command) ledgerReadCmd() *cobra.Command {
	var key, about string
	var a assurance
	cmd := &cobra.Command{
		Use: "read FILE --public-key FILE", Short: "Verify an export offline, and print who did what and why", Args: term.Exactly(1),
		Long: `Verify an export, and print its entries in words, the oldest first. It needs no control plane.
Nothing is printed of a file that is not sound. --checkpoint, --witness and --quorum are those of
"andon ledger verify": they detect an export that is too old or was rewritten.

--about follows a decision, correction, approval or incident back to its reasons: the signals,
the opening of the incident, the decision, who asked and who approved, and the changes of its lists.`,
		Example: "  " + readExample + "\n  " + readExample + " --about d-1\n  " + readExample + " --checkpoint checkpoint.txt",
		RunE: func(cmd *cobra.Command, args []string) error {
			if key == "" {
				return term.Usagef(readExample, "--public-key is missing: give the file ledger.pub of the control plane's data folder")
			}
			a.export = args[0]
			h, err := c.readExport(cmd.Context(), key, &a)
			if err != nil {
				return err
			}
			if about == "" {
				return c.printHistory(h.All(), h, &a)
			}
			if h.Extract {
				return term.Usagef("leave out --about", "%s has only one incident; --about needs the file of andon ledger export", args[0])
			}
			entries := h.About(about)
			if len(entries) == 0 {
				entries = h.About(strings.ToLower(about))
			}
			if run, _, isStep := strings.Cut(strings.ToLower(about), "."); len(entries) == 0 && isStep && strings.HasPrefix(run, "r-") && len(h.About(run)) > 0 {
				return fmt.Errorf("there is no entry about %q in %s: the steps of a playbook run are recorded with the run; give --about %s", about, args[0], run)
			}
			if len(entries) == 0 {
				return fmt.Errorf("there is no entry about %q in %s, which ends at %s; give the id of a decision, correction, approval, run, incident, case, signal, review, appeal or key",
					about, args[0], h.Last.UTC().Format(time.RFC3339))
			}
			return c.printHistory(entries, h, &a)
		},
	}
	cmd.Flags().StringVar(&key, "public-key", "", "`file` of the ledger's public key (required)")
	cmd.Flags().StringVar(&about, "about", "", "only the entries about this `id`, such as d-1 or c-12, and those that explain them")
	a.addFlags(cmd)
	term.MustNotRepeat(cmd, "public-key", "about")
	return cmd
}

// readExport reads an export. If it is not sound, it reports that as andon ledger verify does.
func (c *command) readExport(ctx context.Context, key string, a *assurance) (*history.History, error) {
	v, err := ledger.ReadVerifier(key)
	if err != nil {
		return nil, term.IfMissing(err, term.WhereKey)
	}
	o, err := a.options()
	if err != nil {
		return nil, err
	}
	in, err := os.Open(a.export)
	if err != nil {
		return nil, term.IfMissing(fmt.Errorf("read export: %w", err), whereExport)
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
	rows := [][]string{{"ENTRY", "WHEN (UTC)", "WHO", "INCIDENT", "WHAT"}}
	for _, e := range entries {
		rows = append(rows, []string{strconv.FormatUint(e.Seq, 10), e.At.Format(time.DateTime), cmp.Or(e.Name, e.Actor), term.Dash(strings.Join(e.Incidents, " ")), e.Text})
	}
	term.Table(c.Stdout, rows)
	c.Printf("sound: each of these entries is as it was signed\n")
	if h.Extract {
		c.Printf("note: only the whole ledger has the names of operators, and shows whether an entry was left out\n")
	} else {
		c.Printf("note: %s\n", endsAt(h.Last, a.checkpoint != ""))
	}
	return nil
}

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
	"andon/app/history"
	"andon/cli/term"
	"andon/ledger"
)

const readExample = "andon ledger read ledger.jsonl --public-key ledger.key.pub"

// whereExport says how to get an export, for term.IfMissing.
const whereExport = "to write an export: andon ledger export -f ledger.jsonl"

func (c *command) ledgerReadCmd() *cobra.Command {
	var key, about string
	cmd := &cobra.Command{
		Use: "read FILE --public-key FILE", Short: "Verify an export offline, and print who did what and why", Args: term.Exactly(1),
		Long: `Verify an export, and print its entries in words, the oldest first. It needs no control plane.
Nothing is printed of a file that is not sound.

--about follows a decision, correction, approval or incident back to its reasons: the signals,
the opening of the incident, the decision, who asked and who approved, and the changes of its lists.`,
		Example: "  " + readExample + "\n  " + readExample + " --about d-1",
		RunE: func(cmd *cobra.Command, args []string) error {
			if key == "" {
				return term.Usagef(readExample, "--public-key is missing: give the file ledger.key.pub of the control plane's data folder")
			}
			h, err := c.readExport(cmd.Context(), args[0], key)
			if err != nil {
				return err
			}
			if about == "" {
				return c.printHistory(h.All(), h)
			}
			if h.Extract {
				return term.Usagef("leave out --about", "%s has only one incident; --about needs the file of andon ledger export", args[0])
			}
			entries := h.About(about)
			if len(entries) == 0 {
				entries = h.About(strings.ToLower(about))
			}
			if len(entries) == 0 {
				return fmt.Errorf("there is no entry about %q in %s, which ends at %s; give the id of a decision, correction, approval, run, incident, case, signal, review, appeal or key",
					about, args[0], h.Last.UTC().Format(time.RFC3339))
			}
			return c.printHistory(entries, h)
		},
	}
	cmd.Flags().StringVar(&key, "public-key", "", "`file` of the ledger's public key (required)")
	cmd.Flags().StringVar(&about, "about", "", "only the entries about this `id`, such as d-1 or c-12, and those that explain them")
	return cmd
}

// readExport reads an export. If it is not sound, it reports that as andon ledger verify does.
func (c *command) readExport(ctx context.Context, path, key string) (*history.History, error) {
	v, err := ledger.ReadVerifier(key)
	if err != nil {
		return nil, term.IfMissing(err, term.WhereKey)
	}
	in, err := os.Open(path)
	if err != nil {
		return nil, term.IfMissing(fmt.Errorf("read export: %w", err), whereExport)
	}
	defer in.Close()
	h, err := history.Read(ctx, in, v)
	if bad := (*ledger.Fault)(nil); errors.As(err, &bad) {
		if _, failed := in.Seek(0, io.SeekStart); failed == nil {
			return nil, cmp.Or(c.verifyExport(ctx, in, v, &assurance{export: path}), err)
		}
	}
	return h, err
}

func (c *command) printHistory(entries []api.LogEntry, h *history.History) error {
	if c.Output == "json" {
		return c.JSON(api.Log{Entries: entries})
	}
	rows := [][]string{{"ENTRY", "WHEN (UTC)", "WHO", "WHAT"}}
	for _, e := range entries {
		rows = append(rows, []string{strconv.FormatUint(e.Seq, 10), e.At.Format(time.DateTime), cmp.Or(e.Name, e.Actor), e.Text})
	}
	term.Table(c.Stdout, rows)
	c.Printf("sound: each of these entries is as it was signed\n")
	if h.Extract {
		c.Printf("note: only the whole ledger has the names of operators, and shows whether an entry was left out\n")
	} else {
		c.Printf("note: %s\n", endsAt(h.Last, false))
	}
	return nil
}

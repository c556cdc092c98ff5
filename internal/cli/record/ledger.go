package record

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/mod/sumdb/note"

	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/ledger"
)

func (c *command) ledgerCmd() *cobra.Command {
	return term.Group("ledger", "Verify, export and prove the ledger", c.ledgerVerifyCmd(), c.ledgerReadCmd(), c.ledgerProveCmd(), c.ledgerExportCmd(), c.ledgerWitnessesCmd(), c.ledgerCheckpointCmd(), c.ledgerEraseCmd())
}

func (c *command) ledgerVerifyCmd() *cobra.Command {
	var data, file, key string
	var a assurance
	cmd := &cobra.Command{
		Use: "verify [EXPORT]", Short: "Verify the whole ledger; reports the first bad entry", Args: cobra.MaximumNArgs(1),
		Long: `Verify the whole ledger; the first bad entry is reported. On the control plane's machine it
reads the data folder. With --server, or where there is none, it reads the ledger from the
control plane and checks it here; give the public key that you keep with --public-key.

The ledger alone cannot show that it was replaced by an older copy, or rewritten by
someone who has its key. To detect this, give --checkpoint with a checkpoint that was kept
on another machine: witness/checkpoint in a gateway's data folder, or the output of "andon
ledger checkpoint". Or give the keys of gateways and external witnesses with --witness: at
least --quorum of them must have cosigned. "andon ledger witnesses" lists the keys; keep
the list on another machine.`,
		Example: `  andon ledger verify --data andon-data --checkpoint checkpoint.txt
  andon ledger verify --witness gw-1.key --witness gw-2.key --quorum 2
  andon ledger verify --export record.jsonl --public-key ledger.pub
  andon ledger verify --server https://andon.example.com:7070 --public-key ledger.pub`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				if a.export != "" {
					return term.Usagef("andon ledger verify record.jsonl --public-key ledger.pub", "give one export, with or without --export")
				}
				a.export = args[0]
			}
			if a.export != "" && (file != "" || data != "") {
				return term.Usagef("andon ledger verify --export record.jsonl --public-key ledger.pub", "--export cannot be used with --ledger or --data")
			}
			if a.export == "" && file == "" && c.elsewhere(data) {
				return c.verifyThere(cmd.Context(), key, &a)
			}
			if file == "" && a.export == "" || key == "" {
				dir, err := c.DataDir(data)
				if err != nil {
					return err
				}
				l := config.LayoutOf(dir)
				if _, err := os.Stat(term.FirstKey(l)); err != nil && a.export != "" {
					return term.Usagef(words.Command("ledger", "verify", "--export", a.export, "--public-key", "ledger.pub"), "--public-key is missing: give the file ledger.pub of the control plane's data folder")
				}
				if key == "" {
					key, a.extractKey = term.FirstKey(l), term.CurrentKey(l)
				}
				file = cmp.Or(file, l.Ledger())
			}
			return c.ledgerVerify(cmd.Context(), file, key, &a)
		},
	}
	f := cmd.Flags()
	f.StringVar(&data, "data", "", term.DataHelp)
	f.StringVar(&file, "ledger", "", "ledger file, if it is not in the data folder")
	f.StringVar(&key, "public-key", "", "`file` of the public key (default: that of the data folder)")
	a.addFlags(cmd)
	f.StringVar(&a.checkpoint, "trusted", "", "the same as --checkpoint")
	f.Lookup("trusted").Hidden = true
	f.StringVar(&a.export, "export", "", "verify this `file` from andon ledger export instead of a ledger")
	term.MustNotRepeat(cmd, "data", "ledger", "public-key", "trusted", "export")
	term.MustNotBeEmpty(cmd, "public-key", "trusted", "export")
	return cmd
}

func (c *command) ledgerVerify(ctx context.Context, file, key string, a *assurance) error {
	v, err := ledger.ReadVerifier(key)
	if err != nil {
		return term.IfMissing(err, term.WhereKey)
	}
	if a.export != "" {
		in, err := os.Open(a.export)
		if err != nil {
			return term.IfMissing(fmt.Errorf("read export: %w", err), whereExport)
		}
		defer in.Close()
		return c.verifyExport(ctx, in, v, a)
	}
	o, err := a.options()
	if err != nil {
		return err
	}
	var done func()
	o.Progress, done = c.progress()
	r, err := ledger.Verify(ctx, file, v, o)
	done()
	var bad *ledger.Fault
	if err != nil && !errors.As(err, &bad) {
		return err
	}
	return c.verified(&r, bad)
}

func (c *command) verified(r *ledger.Report, bad *ledger.Fault) error {
	if c.Output == "json" {
		out := struct {
			Sound      bool     `json:"sound"`
			Origin     string   `json:"origin"`
			Size       uint64   `json:"size"`
			Root       string   `json:"root"`
			Checkpoint string   `json:"checkpoint,omitempty"`
			Key        string   `json:"key,omitempty"`
			Personal   int      `json:"personal_values"`
			Erased     int      `json:"erased_values"`
			Cosigned   uint64   `json:"cosigned_entries,omitempty"`
			CosignedBy []string `json:"cosigned_by,omitempty"`
			Entry      *int64   `json:"first_bad_entry,omitempty"`
			Kind       string   `json:"fault,omitempty"`
			Detail     string   `json:"detail,omitempty"`
			Notes      []string `json:"notes,omitempty"`
		}{Sound: bad == nil, Origin: r.Origin, Size: r.Size, Root: r.Root.String(), Checkpoint: string(r.Checkpoint), Key: r.Key, Personal: r.Personal, Erased: r.Erased,
			Cosigned: r.Cosigned, CosignedBy: r.CosignedBy, Notes: r.Notes}
		if bad != nil {
			out.Kind, out.Detail = string(bad.Kind), bad.Detail
			if bad.Entry >= 0 {
				out.Entry = &bad.Entry
			}
		}
		if err := c.JSON(out); err != nil {
			return err
		}
	}
	if bad != nil {
		if c.Output != "json" {
			if bad.Entry >= 0 {
				c.Printf("NOT SOUND: first bad entry %d\n", bad.Entry)
			} else {
				c.Printf("NOT SOUND\n")
			}
			c.Printf("  %s: %s\n", bad.Kind, bad.Detail)
		}
		return term.Exits(term.ExitFailed, bad.Error())
	}
	if c.Output != "json" {
		c.Printf("sound: %s, signed by %s\nroot %s\n", term.Entries(r.Size), r.Key, r.Root)
		if r.Personal+r.Erased > 0 {
			c.Printf("personal values: %d match their commitments, %d were erased\n", r.Personal, r.Erased)
		}
		if len(r.CosignedBy) > 0 {
			c.Printf("%s cosigned by %s\n", term.Entries(r.Cosigned), strings.Join(r.CosignedBy, ", "))
		}
		for _, n := range r.Notes {
			c.Printf("note: %s\n", n)
		}
	}
	return nil
}

func (c *command) ledgerProveCmd() *cobra.Command {
	var data, file string
	cmd := &cobra.Command{
		Use: "prove N -f OUT", Short: "Write the proof that entry N is in the ledger (C2SP tlog-proof)",
		Long: `Write the proof that entry N is in the ledger (C2SP tlog-proof). It comes from the
control plane, or, with --data, from the ledger of a control plane that is not running.`,
		Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			n, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return term.Usagef("andon ledger prove 12 -f 12.tlog-proof", "%q is not the number of an entry", args[0])
			}
			proof, err := c.ledgerProof(cmd.Context(), n, data)
			if err != nil {
				return err
			}
			if file == "" || file == "-" {
				_, err = c.Stdout.Write(proof)
				return err
			}
			if err := os.WriteFile(file, proof, 0o644); err != nil {
				return fmt.Errorf("write proof: %w", err)
			}
			if c.Output == "json" {
				return c.JSON(map[string]any{"entry": n, "file": file})
			}
			c.Printf("entry %d: %s\n", n, file)
			return nil
		},
	}
	cmd.Flags().StringVar(&data, "data", "", "read this data folder offline")
	cmd.Flags().StringVarP(&file, "file", "f", "", "where to write it (default: stdout)")
	return cmd
}

func (c *command) ledgerProof(ctx context.Context, n uint64, data string) ([]byte, error) {
	if data != "" {
		return offlineProof(ctx, n, config.LayoutOf(data))
	}
	return c.FetchBytes(ctx, fmt.Sprintf("/ledger/entries/%d.tlog-proof", n), "proof", 1<<20)
}

// currentSigner opens the ledger's current key, if it is a file in the data folder.
func currentSigner(l config.Layout) (note.Signer, error) {
	v, err := ledger.ReadVerifier(term.CurrentKey(l))
	if err != nil {
		return nil, err
	}
	files := []string{l.LedgerKey()}
	later, _ := os.ReadDir(l.SigningKeys()) // there is none until a key is replaced
	for _, f := range later {
		files = append(files, filepath.Join(l.SigningKeys(), f.Name()))
	}
	for _, file := range files {
		if public, err := ledger.ReadVerifier(file + ".pub"); err == nil && public.KeyHash() == v.KeyHash() {
			signer, _, err := ledger.LoadOrCreateSigner(file, v.Name())
			return signer, err
		}
	}
	return nil, errors.New("the ledger's current key is not a file in the data folder; without --data the running control plane provides the proof")
}

func offlineProof(ctx context.Context, n uint64, l config.Layout) ([]byte, error) {
	signer, err := currentSigner(l)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(l.Ledger()); err != nil { // opening would create an empty ledger
		return nil, fmt.Errorf("open ledger: %w", err)
	}
	log, err := ledger.OpenSQLite(l.Ledger(), signer)
	if errors.Is(err, ledger.ErrInUse) {
		return nil, fmt.Errorf("%w; without --data the running control plane provides the proof", err)
	}
	if err != nil {
		return nil, err
	}
	defer log.Close()
	return log.Proof(ctx, n)
}

func (c *command) ledgerExportCmd() *cobra.Command {
	var data, file string
	var personal bool
	cmd := &cobra.Command{
		Use: "export", Short: "Export the ledger as JSON lines, with its checkpoint at the end", Args: cobra.NoArgs,
		Long: `Export the ledger as JSON lines, with its checkpoint at the end. The separate program
andon-verify verifies such a file with only the public key. With --server, or without a data
folder, the export comes from the control plane. "andon incidents export" has one incident, and
"andon ledger read" prints an export in words.

Personal values (personal notes, typed notices, the texts and contacts of appeals, reports and concerns, the wording
of legal orders, and the addresses of a plan's contacts) are stored beside the entries. They are
exported only with --with-personal, on the control plane's machine; Andon cannot erase them from
exported files.

` + term.ClearTextHelp,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if c.elsewhere(data) {
				if personal {
					return term.Usagef("--data FOLDER, on the control plane's machine", "--with-personal needs the data folder; the control plane does not send personal values")
				}
				return term.SaveEntries(c.Command, file, func(w io.Writer) error { return c.Copy(cmd.Context(), "/ledger/export", w) })
			}
			dir, err := c.DataDir(data)
			if err != nil {
				return err
			}
			path := config.LayoutOf(dir).Ledger()
			return term.SaveEntries(c.Command, file, func(w io.Writer) error {
				return ledger.Export(cmd.Context(), path, w, ledger.ExportOptions{Personal: personal})
			})
		},
	}
	cmd.Flags().StringVar(&data, "data", "", term.DataHelp)
	cmd.Flags().StringVarP(&file, "file", "f", "", "new file to write (default: stdout)")
	cmd.Flags().BoolVar(&personal, "with-personal", false, "include personal values that are not erased")
	return cmd
}

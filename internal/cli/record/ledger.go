package record

import (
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
	"andon/internal/cli/backup"
	"andon/internal/cli/term"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/ledger"
)

var (
	proveEntry   = words.NewVerb("ledger.prove", "ledger", "prove")
	exportLedger = words.NewVerb("ledger.export", "ledger", "export")
)

func (c *command) ledgerCmd() *cobra.Command {
	return term.Group("ledger", "Read, verify and export the audit log", c.ledgerVerifyCmd(), c.ledgerReadCmd(), c.ledgerProveCmd(), c.ledgerExportCmd(), c.ledgerWitnessesCmd(), c.ledgerCheckpointCmd(), c.ledgerPublicKeyCmd(), c.ledgerEraseCmd(), backup.MigrateCommand(c.Command))
}

// verifyOptions are the flags of andon ledger verify.
type verifyOptions struct {
	data      string
	file      string
	key       string
	assurance assurance
}

func (c *command) ledgerVerifyCmd() *cobra.Command {
	var o verifyOptions
	cmd := &cobra.Command{
		Use: "verify [EXPORT]", Short: "Check that the audit log has not been altered", Args: cobra.MaximumNArgs(1),
		Long: `Check that no entry of the audit log was changed or removed, and report the first bad entry.
On the control plane's machine, this reads the data folder, even while Andon runs. With --server,
or without a data folder, it downloads the log and checks it locally. In that case, pass your own
copy of the public key with --public-key. Copy exported files byte for byte, or they will fail.

Signatures alone cannot reveal that someone restored an older copy of the log, or rewrote the log
with its signing key. To detect that, compare the log with something that you stored elsewhere:

  --checkpoint  A signed summary of the log at an earlier time. Use the saved output of
                "andon ledger checkpoint", or gateway/NAME/witness/checkpoint from a gateway.
  --witness     The public keys of the gateways and external servers that cosign the log, from
                "andon ledger witnesses --keys". At least --quorum of them must have cosigned.`,
		Example: `  andon ledger verify --data andon-data --checkpoint checkpoint.txt
  andon ledger verify --witness gw-1.key --witness gw-2.key --quorum 2
  andon ledger verify --export record.jsonl --public-key ledger.pub
  andon ledger verify --server https://andon.example.com:7070 --public-key ledger.pub`,
		RunE: func(cmd *cobra.Command, args []string) error { return c.verifyLedger(cmd, args, o) },
	}
	f := cmd.Flags()
	f.StringVar(&o.data, "data", "", term.DataHelp)
	f.StringVar(&o.file, "ledger", "", "path of the audit log database, if it is not in the data folder")
	f.StringVar(&o.key, "public-key", "", "`file` with the audit log's public key (default: the key in the data folder)")
	o.assurance.addFlags(cmd)
	f.StringVar(&o.assurance.export, "export", "", "exported audit log `file` to verify instead of the database")
	term.MustNotRepeat(cmd, "data", "ledger", "public-key", "export")
	term.MustNotBeEmpty(cmd, "public-key", "export")
	return cmd
}

func (c *command) verifyLedger(cmd *cobra.Command, args []string, o verifyOptions) error {
	if len(args) > 0 {
		if o.assurance.export != "" {
			return term.Usagef(term.VerifyLedger.With("record.jsonl", "--public-key", "ledger.pub"),
				"You can verify only one export at a time. Pass the file as an argument or with --export, but not both.")
		}
		o.assurance.export = args[0]
	}
	if o.assurance.export != "" && (o.file != "" || o.data != "") {
		return term.Usagef(term.VerifyLedger.With("--export", "record.jsonl", "--public-key", "ledger.pub"),
			"You cannot combine --export with --ledger or --data, because each of them selects the audit log to verify.")
	}
	if o.assurance.export == "" && o.file == "" && c.elsewhere(o.data) {
		return c.verifyThere(cmd.Context(), o.key, &o.assurance)
	}
	if o.file == "" && o.assurance.export == "" || o.key == "" {
		dir, err := c.DataDir(o.data)
		if err != nil {
			return err
		}
		l := config.LayoutOf(dir)
		if _, err := os.Stat(term.FirstKey(l)); err != nil && o.assurance.export != "" {
			return term.Usagef(term.VerifyLedger.With("--export", o.assurance.export, "--public-key", "ledger.pub"),
				"--public-key is required to verify an export. Use a copy of ledger.pub from the control plane's data folder.")
		}
		if o.key == "" {
			o.key = term.FirstKey(l)
			o.assurance.extractKey = term.CurrentKey(l)
		}
		if o.file == "" && o.assurance.export == "" {
			return c.useLedger(cmd.Context(), dir, func(path string) error { return c.ledgerVerify(cmd.Context(), path, o.key, &o.assurance) })
		}
	}
	return c.ledgerVerify(cmd.Context(), o.file, o.key, &o.assurance)
}

func (c *command) ledgerVerify(ctx context.Context, file, key string, a *assurance) error {
	v, err := ledger.ReadVerifier(key)
	if err != nil {
		return term.IfMissing(err, term.WhereKey)
	}
	if a.export != "" {
		in, err := os.Open(a.export)
		if err != nil {
			return term.IfMissing(fmt.Errorf("cannot read the audit log export: %w", err), whereExport)
		}
		defer in.Close()
		return c.verifyExport(ctx, in, v, a)
	}
	o, err := c.readVerifyOptions(a)
	if err != nil {
		return err
	}
	var done func()
	o.Progress, done = c.showCheckProgress()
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
				c.Printf("NOT SOUND: The audit log failed verification. The first bad entry is %d.\n", bad.Entry)
			} else {
				c.Printf("NOT SOUND: The audit log failed verification.\n")
			}
			c.Printf("  %s: %s\n", bad.Kind, bad.Detail)
		}
		return term.Exits(term.ExitFailed, bad.Error())
	}
	if c.Output != "json" {
		c.Printf("sound: %s passed verification. The audit log is signed by %s.\nRoot hash: %s\n", term.Entries(r.Size), r.Key, r.Root)
		if r.Personal+r.Erased > 0 {
			c.Printf("Personal data: %s matched the hashes in the audit log, and %d had been erased.\n", words.Plural(int64(r.Personal), "stored value"), r.Erased)
		}
		if len(r.CosignedBy) > 0 {
			c.Printf("These witness servers cosigned the first %s of the audit log: %s.\n", term.Entries(r.Cosigned), strings.Join(r.CosignedBy, ", "))
		}
		for _, n := range r.Notes {
			c.Printf("note: %s.\n", term.Prose(words.Capital(n)))
		}
	}
	return nil
}

func (c *command) ledgerProveCmd() *cobra.Command {
	var data, file string
	cmd := &cobra.Command{
		Use: "prove N -f OUT", Short: "Write a cryptographic proof that an entry is in the audit log",
		Long: `Write a proof that entry N is in the audit log, so that a third party can check the entry without
seeing the rest of the log. The proof has the C2SP tlog-proof format and comes from the control
plane. If the control plane is not running, use --data to read its data folder instead.`,
		Example: "  andon ledger prove 812 -f entry-812.proof",
		Args:    term.Exactly(1),
		RunE:    func(cmd *cobra.Command, args []string) error { return c.proveEntry(cmd, args[0], data, file) },
	}
	cmd.Flags().StringVar(&data, "data", "", "data folder to read if the control plane is not running")
	cmd.Flags().StringVarP(&file, "file", "f", "", "file to write the proof to, replacing any existing file (default: stdout)")
	return cmd
}

func (c *command) proveEntry(cmd *cobra.Command, entry, data, file string) error {
	n, err := strconv.ParseUint(entry, 10, 64)
	if err != nil {
		return term.Usagef(proveEntry.With("12", "-f", "12.tlog-proof"), "%q is not an audit log entry number. Use a whole number, such as 12.", entry)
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
		return fmt.Errorf("cannot write the proof file: %w", err)
	}
	if c.Output == "json" {
		return c.JSON(map[string]any{"entry": n, "file": file})
	}
	c.Printf("Wrote the proof for audit log entry %d to %s.\n", n, file)
	return nil
}

func (c *command) ledgerProof(ctx context.Context, n uint64, data string) ([]byte, error) {
	if data != "" {
		return offlineProof(ctx, n, config.LayoutOf(data))
	}
	request := ops.Call(ops.GetEntry, fmt.Sprintf("%d.tlog-proof", n))
	return c.FetchBytes(ctx, request.Message, "proof", 1<<20)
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
	return nil, errors.New("cannot create the proof offline, because the audit log's signing key is not in the data folder; omit --data to ask the running control plane")
}

func offlineProof(ctx context.Context, n uint64, l config.Layout) ([]byte, error) {
	signer, err := currentSigner(l)
	if err != nil {
		return nil, err
	}
	if _, err := os.Stat(l.Ledger()); err != nil { // opening would create an empty ledger
		return nil, fmt.Errorf("cannot open the audit log: %w", err)
	}
	log, err := ledger.OpenSQLite(l.Ledger(), signer)
	if errors.Is(err, ledger.ErrInUse) {
		return nil, fmt.Errorf("%w; omit --data to get the proof from the running control plane", err)
	}
	if err != nil {
		return nil, err
	}
	defer log.Close()
	return log.Proof(ctx, n)
}

// exportOptions are the flags of andon ledger export.
type exportOptions struct {
	data     string
	file     string
	format   string
	from     uint64
	personal bool
}

func (c *command) ledgerExportCmd() *cobra.Command {
	var o exportOptions
	cmd := &cobra.Command{
		Use: "export", Short: "Export the audit log as a verifiable JSON Lines file", Args: cobra.NoArgs,
		Example: "  andon ledger export -f ledger.jsonl\n  andon ledger export --format ocsf --from 1200",
		Long: `Export the audit log as JSON Lines, followed by a checkpoint that signs all entries. An auditor
can check the file with the standalone program andon-verify and the public key, or print it with
"andon ledger read". With --server, or without a data folder, the export comes from the control
plane. To export a single incident, use "andon incidents export".

With --format ocsf, the control plane exports incidents and corrections as OCSF 1.8.0 events for a
SIEM instead, with redactions applied and without exercises.

Personal data is left out unless you add --with-personal on the control plane's machine. This covers
personal notes, text typed into notices, the text and contacts of appeals, reports and concerns, the
wording of legal orders, and the plan's contact addresses. Andon cannot erase exported data.

` + term.ClearTextHelp,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.exportLedger(cmd, o) },
	}
	cmd.Flags().StringVar(&o.data, "data", "", term.DataHelp)
	cmd.Flags().StringVarP(&o.file, "file", "f", "", "file to create for the export (default: stdout)")
	cmd.Flags().StringVar(&o.format, "format", "", "ocsf for OCSF 1.8.0 events (default: verifiable entries)")
	cmd.Flags().Uint64Var(&o.from, "from", 0, "with --format ocsf, the `number` of the first entry to export")
	cmd.Flags().BoolVar(&o.personal, "with-personal", false, "include personal data that has not been erased")
	return cmd
}

func (c *command) exportLedger(cmd *cobra.Command, o exportOptions) error {
	switch {
	case o.format != "" && o.format != "ocsf":
		return term.Usagef(exportLedger.With("--format", "ocsf"), "%q is not a format of this export. Use ocsf, or omit --format for a verifiable export.", o.format)
	case o.format == "" && cmd.Flags().Changed("from"):
		return term.Misusef(cmd, "--from needs --format ocsf, because a verifiable export has all entries.")
	case o.format != "" && (o.personal || o.data != ""):
		return term.Misusef(cmd, "An OCSF export comes from the running control plane, not from a data folder. Remove --data and --with-personal.")
	case o.format != "":
		request := ops.Call(ops.ExportLedger).With("format", "ocsf").With("from", strconv.FormatUint(o.from, 10))
		return c.Save(o.file, func(w io.Writer) error { return c.Copy(cmd.Context(), request.Message, w) })
	}
	if c.elsewhere(o.data) {
		if o.personal {
			return term.Usagef("Run this command on the control plane's machine, with --data FOLDER.", "--with-personal needs access to the data folder, because the control plane does not export personal data over the network.")
		}
		return term.SaveEntries(c.Command, o.file, func(w io.Writer) error { return c.Copy(cmd.Context(), ops.Call(ops.ExportLedger).Message, w) })
	}
	dir, err := c.DataDir(o.data)
	if err != nil {
		return err
	}
	return c.useLedger(cmd.Context(), dir, func(path string) error {
		return term.SaveEntries(c.Command, o.file, func(w io.Writer) error {
			return ledger.Export(cmd.Context(), path, w, ledger.ExportOptions{Personal: o.personal})
		})
	})
}

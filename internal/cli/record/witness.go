package record

import (
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/bounded"
	"andon/internal/lib/keyfile"
	"andon/internal/lib/textfile"
	"andon/internal/lib/witness"
	"andon/internal/lib/words"
	"andon/internal/ops"
	"andon/ledger"
)

var printCheckpoint = words.NewVerb("ledger.print_checkpoint", "ledger", "checkpoint")

// maxCheckpointFile is the largest checkpoint file that is read, in bytes.
const maxCheckpointFile = 1 << 20

// assurance has the inputs of a verification that do not come from the ledger itself.
type assurance struct {
	checkpoint string // file
	witnesses  []string
	quorum     int
	export     string // file

	extractKey string // file of the key for the export of one incident, if no key was given
}

func (a *assurance) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&a.checkpoint, "checkpoint", "", "`file` with an earlier signed summary of the audit log, which the log must still match")
	f.StringArrayVar(&a.witnesses, "witness", nil, "public `key` of a server that cosigns the audit log, or a file with one key per line (repeatable)")
	f.IntVar(&a.quorum, "quorum", 0, "number of --witness servers that must have cosigned the same state of the log (default 1)")
	term.MustNotRepeat(cmd, "checkpoint")
	term.MustNotBeEmpty(cmd, "checkpoint")
}

// refuseForExtract returns an error if a checkpoint or a witness is given. The export of an incident
// cannot be compared with them.
func (a *assurance) refuseForExtract() error {
	if a.checkpoint == "" && len(a.witnesses) == 0 {
		return nil
	}
	return term.Usagef("Omit --checkpoint and --witness.", "--checkpoint and --witness need an export of the whole audit log, but %s contains only part of it.", a.export)
}

// normalizeCheckpoint undoes what an editor does to a checkpoint that an auditor pastes from a readiness
// report: CRLF line endings, and missing or extra line feeds at either end.
func normalizeCheckpoint(data []byte) []byte {
	text := strings.ReplaceAll(string(data), "\r\n", "\n")
	return []byte(strings.TrimSpace(text) + "\n")
}

// readVerifyOptions reads the checkpoint and the keys that the flags name.
func (c *command) readVerifyOptions(a *assurance) (o ledger.VerifyOptions, err error) {
	if a.checkpoint != "" {
		o.Trusted, err = bounded.ReadFile(a.checkpoint, maxCheckpointFile)
		if err == nil {
			o.Trusted, err = textfile.Decode(o.Trusted)
		}
		if err != nil {
			hint := term.Textf("To get a checkpoint, save the output of: %s", printCheckpoint.With())
			return o, term.IfMissing(fmt.Errorf("cannot read the --checkpoint file: %w", err), hint)
		}
		o.Trusted = normalizeCheckpoint(o.Trusted)
		// Without keys, a well-formed note is only unverified. Its signatures are checked with the ledger.
		if _, err := note.Open(o.Trusted, nil); !errors.As(err, new(*note.UnverifiedNoteError)) {
			return o, fmt.Errorf("nothing was verified, because the --checkpoint file %s is empty or is not a signed audit log checkpoint; "+
				"copy every line of the checkpoint in the readiness report, including the blank line, or use the unchanged output of: %s",
				a.checkpoint, c.Render(term.TextOf(printCheckpoint.With())))
		}
	}
	if a.quorum != 0 && len(a.witnesses) == 0 {
		return o, term.Usagef("Add one key for each server, as in --quorum 2 --witness gw-1.key --witness gw-2.key.", "--quorum requires --witness, with the public keys of the servers that cosign the audit log.")
	}
	if a.quorum < 0 {
		return o, term.Usagef("To require signatures from two servers, use --quorum 2.", "--quorum must be at least 1, but you passed %d.", a.quorum)
	}
	o.Quorum = a.quorum
	for _, text := range a.witnesses {
		keys := []string{text}
		data, err := keyfile.Read(text)
		if err == nil {
			keys = strings.Fields(string(data))
		} else if !errors.Is(err, fs.ErrNotExist) || !strings.Contains(text, "+") {
			return o, fmt.Errorf("cannot read the --witness key file: %w", err)
		}
		if len(keys) == 0 {
			return o, fmt.Errorf("the --witness file %s contains no keys; fill it with the output of: %s",
				text, c.Render(term.TextOf(words.ListWitnesses.With("--keys"))))
		}
		for _, k := range keys {
			v, err := witness.NewVerifier(k)
			if err != nil {
				return o, err
			}
			o.Witnesses = append(o.Witnesses, v)
		}
	}
	return o, nil
}

func (c *command) ledgerWitnessesCmd() *cobra.Command {
	var keys bool
	cmd := &cobra.Command{
		Use: "witnesses", Short: "List the servers that cosign the audit log to detect tampering", Args: cobra.NoArgs,
		Long: `List the audit log's witnesses and how many entries each has cosigned. A witness is a server that
signs the log only after checking that no earlier entry has changed. Every gateway is a witness, and
you can add external C2SP tlog-witness servers in the setting control.witnesses. If a witness has
seen a conflicting version of the log, this command explains what to do.`,
		Example: "  andon ledger witnesses --keys > witnesses.keys",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if keys {
				return term.Run(c.Command, cmd, ops.Call(ops.ListWitnesses), c.printWitnessKeys)
			}
			return term.Run(c.Command, cmd, ops.Call(ops.ListWitnesses), c.printWitnesses)
		},
	}
	cmd.Flags().BoolVar(&keys, "keys", false, "print only the public keys, for use with andon ledger verify --witness")
	return cmd
}

func (c *command) printWitnessKeys(l *api.Witnesses) error {
	for _, w := range l.Witnesses {
		if w.Key != "" {
			c.Printf("%s\n", w.Key)
		}
	}
	return nil
}

func (c *command) printWitnesses(l *api.Witnesses) error {
	forked := c.printForks(l.Forks)
	c.Printf("The audit log has %s.\n", term.Entries(l.Size))
	if len(l.Witnesses) == 0 {
		c.Printf("No server has cosigned the audit log yet. Gateways do so after they connect, and you can add external servers in the setting control.witnesses.\n")
		return forked
	}
	rows := [][]string{{"WITNESS", "KIND", "ENTRIES", "BEHIND", "COSIGNED", "LAST SEEN"}}
	for _, w := range l.Witnesses {
		behind := strconv.FormatUint(w.Behind, 10)
		if w.Size > l.Size {
			behind = fmt.Sprintf("%d ahead", w.Size-l.Size)
		}
		rows = append(rows, []string{w.Name, w.Kind, strconv.FormatUint(w.Size, 10), behind, words.Until(w.At, c.Now()), words.Until(w.Heard, c.Now())})
	}
	term.Table(c.Stdout, rows)
	for _, k := range l.Cosigned {
		if len(k.By) > 1 {
			c.Printf("The first %s of the audit log were cosigned by %d servers.\n", term.Entries(k.Size), len(k.By))
			break
		}
	}
	alarms := 0
	for _, w := range l.Witnesses {
		if w.Alarm != "" {
			alarms++
			c.Printf("ALARM %s: %s\n", w.Name, term.Prose(w.Alarm))
		}
	}
	if alarms > 0 {
		c.Printf("Gateways keep enforcing corrections. To check the audit log for tampering, compare it with a --checkpoint file saved on another machine: %s\n",
			term.VerifyLedger.With("--help"))
		c.Printf("These alerts are expected if you restored a backup. To clear them, stop each listed gateway, delete checkpoint, ledger.pub, alarm.json and forks.json from gateway/NAME/witness in its data folder, and start it. Then run this command again.\n")
		return term.Exits(term.ExitFailed, "a server that cosigns the audit log has seen a conflicting version of the log")
	}
	return forked
}

// printForks prints evidence that the ledger has two histories. It returns an error while a gateway
// still reports one.
func (c *command) printForks(forks []api.LedgerFork) (err error) {
	for _, f := range forks {
		head := "ALARM " + f.Says
		if len(f.SaidBy) == 0 {
			head = "Earlier audit log conflict that no gateway reports anymore: " + f.Says
		} else {
			err = term.Exits(term.ExitFailed, "gateways have seen two conflicting versions of the audit log")
		}
		c.Printf("%s\n  %s\n", head, term.Prose(f.Detail))
		if f.Proven {
			c.Printf("  The conflict is proven, because the audit log's key signed both versions.\n")
		} else {
			c.Printf("  The audit log's key signed both versions, but the current log matches only one of them.\n")
		}
		if f.Entry != nil {
			c.Printf("  The conflict was recorded in audit log entry %d, %s.\n", *f.Entry, words.Until(f.At, c.Now()))
		}
		for _, s := range f.Sides {
			c.Printf("  Gateway %s cosigned this version with key %s:\n    %s\n", s.Gateway, s.Key, term.Lines(strings.ReplaceAll(strings.TrimSpace(s.Note), "\n", "\n    ")))
		}
		if len(f.SaidBy) > 0 {
			c.printForkAdvice(&f)
		}
		c.Printf("\n")
	}
	return err
}

// printForkAdvice says how to end the alarm of a fork that gateways report now.
func (c *command) printForkAdvice(f *api.LedgerFork) {
	if f.RestoredAt.IsZero() {
		c.Printf("  A second control plane may be using the same signing key. Find it and stop it. Gateways keep enforcing corrections.\n")
	} else {
		c.Printf("  The backup restore at %s may explain the conflict, because one version was cosigned before it.\n", f.RestoredAt.UTC().Format("2006-01-02 15:04 UTC"))
		c.Printf("  Make sure that the old control plane is stopped, and clear any gateway alerts below. Gateways keep enforcing corrections.\n")
	}
	c.Printf("  Then, to clear this alert on %s, stop each gateway, delete gateway/NAME/witness/forks.json from its data folder, and start it.\n", strings.Join(f.SaidBy, " and "))
	if f.Entry == nil {
		c.Printf("  Save a copy of forks.json first, because the audit log does not contain this evidence yet.\n")
	}
}

func (c *command) ledgerCheckpointCmd() *cobra.Command {
	var least int
	cmd := &cobra.Command{
		Use: "checkpoint", Short: "Print a signed summary of the audit log, to detect later tampering", Args: cobra.NoArgs,
		Long: `Print a checkpoint: the audit log's size and root hash, signed, in the C2SP tlog-checkpoint format.
Store it on another machine. Later, "andon ledger verify --checkpoint FILE" can use it to detect
that the log was rewritten or replaced with an older copy.`,
		Example: "  andon ledger checkpoint --cosigned 2 > checkpoint.txt",
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.printCheckpoint(cmd, least) },
	}
	cmd.Flags().IntVar(&least, "cosigned", 0, "print the newest checkpoint that at least this many gateways or external servers cosigned")
	return cmd
}

func (c *command) printCheckpoint(cmd *cobra.Command, least int) error {
	request := ops.Call(ops.GetCheckpoint)
	if least != 0 {
		request = request.With("cosigned", strconv.Itoa(least))
	}
	note, err := c.FetchBytes(cmd.Context(), request.Message, "checkpoint", witness.MaxNote)
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return c.JSON(map[string]string{"checkpoint": string(note)})
	}
	_, err = term.Clean(c.Stdout).Write(note)
	return err
}

func (c *command) ledgerEraseCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "erase COMMITMENT --reason TEXT", Short: "Permanently erase one item of personal data from the audit log", Args: term.Exactly(1),
		Long: `Permanently erase one item of personal data, such as a contact address or a personal note. Andon
stores such data outside the audit log's entries. An entry contains only a COMMITMENT, which is a
hash of the data with 64 hex digits, so the log still verifies after the data is overwritten.

A new entry records who erased the data and why. Existing backups, and exports that were made with
--with-personal, still contain the data.`,
		Example: `  andon ledger erase "$COMMITMENT" --reason "request of the person"`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "the person requested erasure"); err != nil {
				return err
			}
			return term.Run(c.Command, cmd, ops.Send(ops.ErasePersonal, api.Lift{Reason: reason}, args[0]), c.printErasure)
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "reason for erasing the data")
	return cmd
}

func (c *command) printErasure(v *api.Erasure) error {
	c.Printf("Permanently erased the personal data. Audit log entry %d records the erasure.\n", v.Entry)
	c.WarnUnlessGone(v.Gone)
	return nil
}

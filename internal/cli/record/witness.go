package record

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/keyfile"
	"andon/internal/lib/witness"
	"andon/ledger"
)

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
	f.StringVar(&a.checkpoint, "checkpoint", "", "`file` with a checkpoint from another machine; the ledger must be consistent with it")
	f.StringArrayVar(&a.witnesses, "witness", nil, "`key` of a witness, or a file with one key per line; repeatable")
	f.IntVar(&a.quorum, "quorum", 0, "number of witnesses that must have cosigned the same checkpoint (default 1)")
	term.MustNotRepeat(cmd, "checkpoint")
	term.MustNotBeEmpty(cmd, "checkpoint")
}

// refuseForExtract returns an error if a checkpoint or a witness is given. The export of an incident
// cannot be compared with them.
func (a *assurance) refuseForExtract() error {
	if a.checkpoint == "" && len(a.witnesses) == 0 {
		return nil
	}
	return term.Usagef("leave out --checkpoint and --witness", "%s is a part of a ledger, which cannot be compared with a checkpoint", a.export)
}

func (a *assurance) options() (o ledger.VerifyOptions, err error) {
	if a.checkpoint != "" {
		if o.Trusted, err = os.ReadFile(a.checkpoint); err != nil {
			return o, term.IfMissing(fmt.Errorf("read checkpoint: %w", err), "it is the saved output of: andon ledger checkpoint")
		}
		// Without keys, a well-formed note is only unverified. Its signatures are checked with the ledger.
		if _, err := note.Open(o.Trusted, nil); !errors.As(err, new(*note.UnverifiedNoteError)) {
			return o, fmt.Errorf("--checkpoint: %s is empty or not a signed checkpoint, so nothing was checked; give the unchanged output of: andon ledger checkpoint", a.checkpoint)
		}
	}
	if a.quorum != 0 && len(a.witnesses) == 0 {
		return o, term.Usagef("--quorum 2 --witness gw-1.key --witness gw-2.key", "a quorum needs the keys of witnesses")
	}
	if a.quorum < 0 {
		return o, term.Usagef("--quorum 2", "--quorum must be at least 1, not %d", a.quorum)
	}
	o.Quorum = a.quorum
	for _, text := range a.witnesses {
		keys := []string{text}
		data, err := keyfile.Read(text)
		if err == nil {
			keys = strings.Fields(string(data))
		} else if !errors.Is(err, fs.ErrNotExist) || !strings.Contains(text, "+") {
			return o, fmt.Errorf("read witness keys: %w", err)
		}
		if len(keys) == 0 {
			return o, fmt.Errorf("read witness keys: %s has none", text)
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

// progress prints the progress of a long check to stderr, starting after two seconds: on a terminal
// it updates one line, else it prints a line every few seconds.
func (c *command) progress() (step func(done, total uint64), end func()) {
	begun, last, wrote := time.Now(), time.Time{}, false
	every := 3 * time.Second
	if c.Interactive {
		every = 200 * time.Millisecond
	}
	step = func(done, total uint64) {
		now := time.Now()
		if c.Output == "json" || now.Sub(begun) < 2*time.Second || now.Sub(last) < every {
			return
		}
		last = now
		text := fmt.Sprintf("%d entries", done)
		if total > 0 {
			text = fmt.Sprintf("%d of %d entries, %d %%", done, total, done*100/total)
		}
		if !c.Interactive {
			fmt.Fprintln(c.Stderr, text)
			return
		}
		wrote = true
		fmt.Fprintf(c.Stderr, "\r%-60s", text)
	}
	return step, func() {
		if wrote {
			fmt.Fprintf(c.Stderr, "\r%-60s\r", "")
		}
	}
}

func (c *command) ledgerWitnessesCmd() *cobra.Command {
	var keys bool
	cmd := &cobra.Command{
		Use: "witnesses", Short: "List the witnesses and which size of the ledger each has cosigned", Args: cobra.NoArgs,
		Example: "  andon ledger witnesses --keys > witnesses.keys",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return term.Show(c.Command, cmd, "/ledger/witnesses", func(l *api.Witnesses) error {
				if keys {
					for _, w := range l.Witnesses {
						if w.Key != "" {
							c.Printf("%s\n", w.Key)
						}
					}
					return nil
				}
				return c.printWitnesses(l)
			})
		},
	}
	cmd.Flags().BoolVar(&keys, "keys", false, "print only their public keys, for andon ledger verify --witness")
	return cmd
}

func (c *command) printWitnesses(l *api.Witnesses) error {
	forked := c.printForks(l.Forks)
	c.Printf("the ledger has %s\n", term.Entries(l.Size))
	if len(l.Witnesses) == 0 {
		c.Printf("no witness has cosigned it yet: gateways do once they have a lease; configure external witnesses in control.witnesses\n")
		return forked
	}
	rows := [][]string{{"WITNESS", "KIND", "ENTRIES", "BEHIND", "COSIGNED", "LAST SEEN"}}
	for _, w := range l.Witnesses {
		behind := strconv.FormatUint(w.Behind, 10)
		if w.Size > l.Size {
			behind = fmt.Sprintf("%d ahead", w.Size-l.Size)
		}
		rows = append(rows, []string{w.Name, w.Kind, strconv.FormatUint(w.Size, 10), behind, term.Until(w.At, c.Now()), term.Until(w.Heard, c.Now())})
	}
	term.Table(c.Stdout, rows)
	for _, k := range l.Cosigned {
		if len(k.By) > 1 {
			c.Printf("largest size that several witnesses cosigned: %s, by %d\n", term.Entries(k.Size), len(k.By))
			break
		}
	}
	alarms := 0
	for _, w := range l.Witnesses {
		if w.Alarm != "" {
			alarms++
			c.Printf("ALARM %s: %s\n", w.Name, w.Alarm)
		}
	}
	if alarms > 0 {
		c.Printf("compare the ledger with a checkpoint from another machine: andon ledger verify --help (--checkpoint). Gateways keep enforcing\n")
		c.Printf("if you restored a backup, and that explains it: stop each of these gateways, remove checkpoint, ledger.pub, alarm.json and forks.json from gateway/NAME/witness in its data folder, and start it. Then run this command again\n")
		return term.Exits(term.ExitFailed, "a witness has seen a ledger that is inconsistent with this one")
	}
	return forked
}

// printForks prints evidence that the ledger has two histories. It returns an error while a gateway
// still reports one.
func (c *command) printForks(forks []api.LedgerFork) (err error) {
	for _, f := range forks {
		head := "ALARM " + f.Says
		if len(f.SaidBy) == 0 {
			head = "recorded earlier, and no longer reported by any gateway: " + f.Says
		} else {
			err = term.Exits(term.ExitFailed, "the ledger shows two histories")
		}
		c.Printf("%s\n  %s\n", head, f.Detail)
		if f.Proven {
			c.Printf("  this is proven: the ledger's key signed both checkpoints\n")
		} else {
			c.Printf("  the ledger's key signed both checkpoints, but this ledger matches only one of them\n")
		}
		if f.Entry != nil {
			c.Printf("  entry %d, %s\n", *f.Entry, term.Until(f.At, c.Now()))
		}
		for _, s := range f.Sides {
			c.Printf("  %s cosigned, with %s:\n    %s\n", s.Gateway, s.Key, term.Lines(strings.ReplaceAll(strings.TrimSpace(s.Note), "\n", "\n    ")))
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
		c.Printf("  find and stop the other copy of the control plane. Gateways keep enforcing. Once this is solved,\n")
	} else {
		c.Printf("  the restore from a backup (%s) can explain it: one of the notes was cosigned before. Make sure that the old\n", f.RestoredAt.UTC().Format("2006-01-02 15:04 UTC"))
		c.Printf("  control plane no longer runs. Gateways keep enforcing. Once no gateway has an alarm of its own below,\n")
	}
	c.Printf("  stop %s, remove gateway/NAME/witness/forks.json from the data folder there, and start again\n", strings.Join(f.SaidBy, " and "))
	if f.Entry == nil {
		c.Printf("  keep a copy of that file: the ledger does not have these notes yet\n")
	}
}

func (c *command) ledgerCheckpointCmd() *cobra.Command {
	var least int
	cmd := &cobra.Command{
		Use: "checkpoint", Short: "Print the signed checkpoint; keep it on another machine (C2SP tlog-checkpoint)", Args: cobra.NoArgs,
		Example: "  andon ledger checkpoint --cosigned 2 > checkpoint.txt",
		RunE: func(cmd *cobra.Command, _ []string) error {
			path := "/ledger/checkpoint"
			if least != 0 {
				path += "?cosigned=" + strconv.Itoa(least)
			}
			note, err := c.FetchBytes(cmd.Context(), path, "checkpoint", witness.MaxNote)
			if err != nil {
				return err
			}
			if c.Output == "json" {
				return c.JSON(map[string]string{"checkpoint": string(note)})
			}
			_, err = term.Clean(c.Stdout).Write(note)
			return err
		},
	}
	cmd.Flags().IntVar(&least, "cosigned", 0, "print the newest checkpoint that at least this many witnesses cosigned")
	return cmd
}

func (c *command) ledgerEraseCmd() *cobra.Command {
	var reason string
	cmd := &cobra.Command{
		Use: "erase COMMITMENT --reason TEXT", Short: "Erase a personal value permanently; the ledger stays valid", Args: term.Exactly(1),
		Long: `Erase a personal value permanently. Names, addresses and notes about people are stored
separately from the ledger entries, which refer to them by a commitment of 64 hex digits.
The value is overwritten and the entry does not change. A new entry records who erased it
and why. This cannot be undone. Backups, and exports with personal values, still have it.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := c.Need(&reason, "--reason", "asked for by the person"); err != nil {
				return err
			}
			return term.Send(c.Command, cmd, http.MethodPost, "/personal/"+url.PathEscape(args[0])+"/erase", map[string]string{"reason": reason}, func(v *api.Erasure) error {
				c.Printf("erased by entry %d; this cannot be undone\n", v.Entry)
				if !v.Gone {
					c.Printf("it stays on the disk until a running read of an older ledger state ends\n")
				}
				return nil
			})
		},
	}
	term.RequireReason(cmd.Flags(), &reason, "why")
	return cmd
}

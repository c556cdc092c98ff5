package record

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/internal/app/config"
	"andon/internal/app/transfer"
	"andon/internal/cli/term"
	"andon/internal/ops"
	"andon/ledger"
)

// elsewhere reports whether the ledger has to be read from the control plane: no data folder is
// given, and --server names another one or this machine has none with a ledger. With only
// ANDON_SERVER set, a ledger here can still be read while its control plane is down; a note says so.
func (c *command) elsewhere(data string) bool {
	if data != "" {
		return false
	}
	other, flag := term.OtherServer(c.Command)
	if flag {
		return true
	}
	dir, err := c.DataDir("")
	if err != nil {
		return false
	}
	if config.LayoutOf(dir).IsNode() {
		conf, err := c.Installation("", dir)
		return other != "" || err != nil || !conf.IsInDatabase() || transfer.CheckVariables(&conf.Control) != nil
	}
	if _, err = os.Stat(config.LayoutOf(dir).Ledger()); err == nil && other != "" {
		fmt.Fprintf(c.Stderr, "note: This command reads the local audit log in %s. To read the log at ANDON_SERVER instead, add --server %s\n", dir, other)
	}
	return errors.Is(err, fs.ErrNotExist)
}

// verifyThere reads the ledger from the control plane and verifies it here.
func (c *command) verifyThere(ctx context.Context, key string, a *assurance) error {
	var v note.Verifier
	var err error
	if key != "" {
		v, err = ledger.ReadVerifier(key)
	} else {
		v, err = c.keyFromThere(ctx)
	}
	if err != nil {
		return term.IfMissing(err, term.WhereKey)
	}
	in, err := c.Download(ctx, ops.Call(ops.ExportLedger).Message)
	if err != nil {
		return err
	}
	defer in.Close()
	if err := c.verifyExport(ctx, in, v, a); err != nil || key != "" || c.Output == "json" {
		return err
	}
	c.Printf("note: The public key came from the same server as the audit log. For an independent check, pass your own copy with --public-key FILE.\n")
	return nil
}

func (c *command) keyFromThere(ctx context.Context) (note.Verifier, error) {
	l, err := term.Fetch(ctx, c.Command, ops.Call(ops.GetLedger))
	if err != nil {
		return nil, err
	}
	v, err := note.NewVerifier(l.Key)
	if err != nil {
		return nil, fmt.Errorf("cannot parse the audit log's public key that the control plane sent: %w", err)
	}
	return v, nil
}

// proofHead begins the files of andon ledger prove.
const proofHead = "c2sp.org/tlog-proof@"

// verifyExport verifies an export of the whole ledger, or of an incident.
func (c *command) verifyExport(ctx context.Context, r io.Reader, v note.Verifier, a *assurance) error {
	o, err := c.readVerifyOptions(a)
	if err != nil {
		return err
	}
	in := bufio.NewReader(r)
	if head, _ := in.Peek(2); string(head) == "\x1f\x8b" && c.Output != "json" {
		defer c.Printf("  %s is compressed with gzip. Decompress it with gunzip, and verify the result.\n", cmp.Or(a.export, "The download"))
	} else if how := converted(in); how != "" && c.Output != "json" {
		defer c.Printf("  %s has %s, so an editor, a shell or a file transfer changed it after the export. Verify an exact copy of the original file.\n", a.export, how)
	}
	if head, _ := in.Peek(len(proofHead)); string(head) == proofHead {
		return term.Usagef(term.Textf("Check the proof with a C2SP tlog-proof verifier, or export the audit log: %s", exportToFile),
			"%s was not verified, because it is a proof for a single entry and not an audit log export.", a.export)
	}
	if ledger.IsExtract(in) {
		if err := a.refuseForExtract(); err != nil {
			return err
		}
		if a.extractKey != "" { // an extract has no changes of keys to follow
			if v, err = ledger.ReadVerifier(a.extractKey); err != nil {
				return err
			}
		}
		return c.verifyExtract(ctx, in, v)
	}
	var done func()
	o.Progress, done = c.showCheckProgress()
	var last time.Time
	o.Each = func(e ledger.Entry) error { last = e.At; return nil }
	report, err := ledger.VerifyExport(ctx, in, v, o)
	done()
	if err == nil && a.export != "" {
		report.Notes = append(report.Notes, endsAt(last, o.Trusted != nil))
	}
	var bad *ledger.Fault
	if err != nil && !errors.As(err, &bad) {
		return err
	}
	if bad != nil {
		bad.Detail += term.KeyAdvice(bad)
	}
	err = c.verified(&report, bad)
	if bad != nil && bad.Kind == ledger.FaultTruncated && c.Output != "json" {
		c.Printf("  %s is incomplete. Copy it again, or create a new export: %s\n", cmp.Or(a.export, "The download"), exportLedger.With("-f", "NEW-FILE"))
	}
	return err
}

// endsAt says what an export whose last entry is of that time does not prove.
func endsAt(last time.Time, withCheckpoint bool) string {
	text := "The export is complete up to its last entry, written at " + last.UTC().Format(time.RFC3339) + ". The audit log may have newer entries"
	if withCheckpoint {
		return text + ", but only from after the --checkpoint file was saved"
	}
	return text + ". To check for those, pass a recent signed summary of the log from another source with --checkpoint"
}

// converted says what shows that a file was saved again as text; "" if nothing does.
func converted(in *bufio.Reader) string {
	head, _ := in.Peek(in.Size()) // a short file has less
	switch {
	case bytes.HasPrefix(head, []byte("\xef\xbb\xbf")), bytes.HasPrefix(head, []byte("\xff\xfe")), bytes.HasPrefix(head, []byte("\xfe\xff")):
		return "a byte-order mark"
	case bytes.Contains(head, []byte("}\r\n")):
		return "CRLF line endings"
	}
	return ""
}

func (c *command) verifyExtract(ctx context.Context, r io.Reader, v note.Verifier) error {
	x, err := ledger.VerifyExtract(ctx, r, v)
	var bad *ledger.Fault
	if err != nil && !errors.As(err, &bad) {
		return err
	}
	if bad != nil {
		bad.Detail += term.KeyAdvice(bad)
	}
	if c.Output == "json" {
		out := map[string]any{"sound": bad == nil, "about": x.About, "about_checked": false, "entries": x.Entries, "size": x.Size}
		if bad != nil {
			out["fault"], out["detail"] = string(bad.Kind), bad.Detail
		}
		if err := c.JSON(out); err != nil {
			return err
		}
	}
	if bad != nil {
		if c.Output != "json" {
			c.Printf("NOT SOUND: %s\n", bad.Error())
		}
		return term.Exits(term.ExitFailed, bad.Error())
	}
	if c.Output != "json" {
		c.Printf("sound: Verified %s from an audit log that has %s and is signed by %s.\n", term.Entries(uint64(x.Entries)), term.Entries(x.Size), v.Name())
		c.Printf("note: The file's header says that the entries are about %q. The header is not signed, so that claim was not checked.\n", x.About)
		c.Printf("note: This export covers one incident. To check for omitted entries, export the whole audit log.\n")
	}
	return nil
}

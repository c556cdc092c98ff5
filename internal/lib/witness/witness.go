// Package witness lets other parties confirm a ledger's history. A witness remembers the newest
// checkpoint that it has seen, requires a proof that each later one only adds entries, and
// cosigns it. So others can detect a ledger that was rolled back or that shows different
// histories to different parties, even if an attacker has the ledger's key.
//
// It implements C2SP: signed-note, tlog-checkpoint, tlog-cosignature (Ed25519, and ML-DSA-44
// for outside witnesses) and tlog-witness.
//
// The package guarantees: a [Keeper] never cosigns a checkpoint without proof that it continues
// the last one it cosigned, not even after a restart. It writes a checkpoint to disk before it
// returns the cosignature. Evidence of two histories is kept until an operator removes it. A
// [Client] trusts an outside witness only as far as its signatures verify.
//
// Values are plain data. Keepers and Clients are not safe for concurrent use.
package witness

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

// MaxNote limits the size of a signed checkpoint with all its cosignatures, in bytes.
const MaxNote = 256 << 10

// Checkpoint is the content of a signed checkpoint.
type Checkpoint struct {
	Origin string    // name of the log
	Size   uint64    // number of entries covered
	Root   tlog.Hash // RFC 6962 tree hash of these entries
}

// Text returns the note's text: origin, size and root, each on a line.
func (c Checkpoint) Text() string {
	return fmt.Sprintf("%s\n%d\n%s\n", c.Origin, c.Size, base64.StdEncoding.EncodeToString(c.Root[:]))
}

// Parse parses the text of a checkpoint without verifying anything. It refuses extension lines,
// since the logs that are witnessed here write none.
func Parse(text string) (Checkpoint, error) {
	f := strings.Split(text, "\n")
	if len(f) != 4 || f[0] == "" || f[3] != "" {
		return Checkpoint{}, errors.New("an audit log checkpoint must have three lines, with the log's name, size and root hash")
	}
	n, err := strconv.ParseInt(f[1], 10, 63)
	if err != nil || n < 0 || strconv.FormatInt(n, 10) != f[1] {
		return Checkpoint{}, fmt.Errorf("the size %.40q in the audit log's checkpoint is not a decimal number without leading zeros", f[1])
	}
	root, err := base64.StdEncoding.Strict().DecodeString(f[2])
	if err != nil || len(root) != tlog.HashSize || strings.Contains(f[2], "\r") { // The decoder skips line breaks.
		return Checkpoint{}, fmt.Errorf("the root hash %.80q in the audit log's checkpoint is not a base64-encoded SHA-256 hash", f[2])
	}
	return Checkpoint{f[0], uint64(n), tlog.Hash(root)}, nil
}

// Open parses a checkpoint and verifies the log's signature. It ignores other signatures.
func Open(signed []byte, log note.Verifier) (Checkpoint, error) {
	if len(signed) > MaxNote {
		return Checkpoint{}, fmt.Errorf("the audit log's checkpoint has %d bytes, but the limit is %d", len(signed), MaxNote)
	}
	n, err := note.Open(signed, note.VerifierList(log))
	if err != nil {
		return Checkpoint{}, fmt.Errorf("cannot verify the audit log's signed checkpoint: %w", err)
	}
	// Accept only one encoding of a signature: package note ignores the spare bits of base64.
	if _, err := base64.StdEncoding.Strict().DecodeString(n.Sigs[0].Base64); err != nil {
		return Checkpoint{}, fmt.Errorf("the audit log's checkpoint has a malformed signature: %w", err)
	}
	c, err := Parse(n.Text)
	if err == nil && c.Origin != log.Name() {
		err = fmt.Errorf("the checkpoint belongs to audit log %.80q, but is signed by %q", c.Origin, log.Name())
	}
	return c, err
}

// Consistent returns an error if proof does not show that the log at b only adds entries to the
// log at a.
func Consistent(a, b Checkpoint, proof tlog.TreeProof) error {
	switch {
	case a.Origin != b.Origin:
		return fmt.Errorf("the audit log is named %q instead of %q", b.Origin, a.Origin)
	case b.Size < a.Size:
		return fmt.Errorf("the audit log shrank from %d entries to %d", a.Size, b.Size)
	case b.Size == a.Size && b.Root != a.Root:
		return fmt.Errorf("the audit log has two conflicting versions with %d entries each", a.Size)
	case b.Size == a.Size || a.Size == 0:
		return nil
	case len(proof) > 64:
		return fmt.Errorf("the audit log's consistency proof has %d hashes, but the limit is 64", len(proof))
	}
	if err := tlog.CheckTree(proof, int64(b.Size), b.Root, int64(a.Size), a.Root); err != nil {
		return fmt.Errorf("the proof does not show that the audit log with %d entries still starts with the same %d entries: %w", b.Size, a.Size, err)
	}
	return nil
}

// Split returns the text and the signature lines of a signed note, without verifying them.
func Split(signed []byte) (text string, lines []string, err error) {
	i := strings.LastIndex(string(signed), "\n\n")
	if i < 0 || len(signed) > MaxNote || signed[len(signed)-1] != '\n' {
		return "", nil, errors.New("an audit log checkpoint must consist of text, an empty line and signatures")
	}
	text = string(signed[:i+1])
	for line := range strings.Lines(string(signed[i+2:])) {
		if !strings.HasPrefix(line, "— ") {
			return "", nil, fmt.Errorf("the line %.80q in the audit log's checkpoint is not a signature", line)
		}
		lines = append(lines, line)
	}
	return text, lines, nil
}

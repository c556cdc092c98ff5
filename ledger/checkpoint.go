package ledger

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"andon/internal/lib/slicesx"
)

// Checkpoint is the content of a signed checkpoint (C2SP tlog-checkpoint).
type Checkpoint struct {
	Origin string    // name of the log and of its key
	Size   uint64    // number of entries covered
	Root   tlog.Hash // RFC 6962 tree hash of those entries
}

// Errors of OpenCheckpoint that Verify distinguishes.
var (
	// ErrOtherKey is wrapped by errors about a checkpoint that another key than the given one has signed.
	ErrOtherKey  = errors.New("the audit log is not signed by the trusted key")
	errSignature = errors.New("the signature does not verify")
)

// text returns the note's text: origin, size and root, each on a line.
func (c Checkpoint) text() string {
	return fmt.Sprintf("%s\n%d\n%s\n", c.Origin, c.Size, base64.StdEncoding.EncodeToString(c.Root[:]))
}

// sign returns the signed note. The signatures of former keys in along are added if they can be
// made, for verifiers that do not know the new key yet.
func (c Checkpoint) sign(s note.Signer, along ...note.Signer) ([]byte, error) {
	msg, err := note.Sign(&note.Note{Text: c.text()}, s)
	if err != nil {
		return nil, fmt.Errorf("cannot sign the audit log's checkpoint: %w", err)
	}
	for _, a := range along {
		if more, err := note.Sign(&note.Note{Text: c.text()}, a); err == nil {
			msg = append(msg, more[len(c.text())+1:]...)
		}
	}
	return msg, nil
}

// signedBy checks the signature by one of our keys. For a local key it signs again, which gives
// the same line.
func (c Checkpoint) signedBy(s note.Signer, signed []byte) error {
	if r, elsewhere := s.(remoteSigner); elsewhere {
		_, err := OpenCheckpoint(signed, r.verifier())
		return err
	}
	again, err := c.sign(s)
	if err != nil {
		return err
	}
	rest, ok := bytes.CutPrefix(signed, []byte(c.text()+"\n"))
	if line := again[len(c.text())+1:]; !ok || !bytes.HasPrefix(rest, line) && !bytes.Contains(rest, append([]byte("\n"), line...)) {
		return fmt.Errorf("the audit log's checkpoint for %d entries is invalid: %w", c.Size, errSignature)
	}
	return nil
}

// OpenCheckpoint verifies a signed checkpoint and returns its content. The origin must be the
// key's name. Signatures by other keys, such as those of witnesses, are ignored. Extension
// lines are refused, since this log writes none.
func OpenCheckpoint(signed []byte, v note.Verifier) (Checkpoint, error) {
	n, err := note.Open(signed, note.VerifierList(v))
	if err != nil {
		var unknown *note.UnverifiedNoteError
		var invalid *note.InvalidSignatureError
		switch {
		case errors.As(err, &unknown):
			return Checkpoint{}, fmt.Errorf("the checkpoint is signed by %s, but the trusted key is %s: %w",
				signers(unknown.Note), keyID(v.Name(), v.KeyHash()), ErrOtherKey)
		case errors.As(err, &invalid):
			return Checkpoint{}, fmt.Errorf("cannot verify the audit log's signed checkpoint: %w", errSignature)
		}
		return Checkpoint{}, fmt.Errorf("cannot verify the audit log's signed checkpoint: %w", err)
	}
	// The base64 of a signature has spare bits that package note ignores. Refuse them, so that
	// each signature has exactly one encoding.
	for _, s := range n.Sigs {
		if _, err := base64.StdEncoding.Strict().DecodeString(s.Base64); err != nil {
			return Checkpoint{}, fmt.Errorf("the audit log's checkpoint has a malformed signature: %w", errSignature)
		}
	}
	c, err := parseCheckpoint(n.Text)
	if err != nil {
		return Checkpoint{}, err
	}
	if c.Origin != v.Name() {
		return Checkpoint{}, fmt.Errorf("the signed checkpoint belongs to audit log %q, not to %q", c.Origin, v.Name())
	}
	return c, nil
}

// parseCheckpoint parses the text of a checkpoint without verifying anything.
func parseCheckpoint(text string) (Checkpoint, error) {
	f := strings.Split(text, "\n")
	if len(f) != 4 || f[0] == "" || f[3] != "" {
		return Checkpoint{}, errors.New("an audit log checkpoint must have three lines, with the log's name, size and root hash")
	}
	size, err := parseDecimal(f[1])
	if err != nil {
		return Checkpoint{}, fmt.Errorf("the audit log's checkpoint has an invalid size: %w", err)
	}
	root, err := parseHash(f[2])
	if err != nil {
		return Checkpoint{}, fmt.Errorf("the audit log's checkpoint has an invalid root hash: %w", err)
	}
	return Checkpoint{Origin: f[0], Size: size, Root: root}, nil
}

// unverified parses a signed checkpoint without checking its signatures, and returns the
// signatures with the names of their keys.
func unverified(signed []byte) (Checkpoint, []note.Signature, error) {
	_, err := note.Open(signed, nil)
	var u *note.UnverifiedNoteError
	if !errors.As(err, &u) {
		return Checkpoint{}, nil, fmt.Errorf("cannot parse the audit log's signed checkpoint: %w", err)
	}
	c, err := parseCheckpoint(u.Note.Text)
	return c, u.Note.UnverifiedSigs, err
}

// parseDecimal parses an ASCII decimal without leading zeros that fits tlog's sizes.
func parseDecimal(s string) (uint64, error) {
	n, err := strconv.ParseInt(s, 10, 63)
	if err != nil || n < 0 || s != strconv.FormatInt(n, 10) {
		return 0, fmt.Errorf("%q is not a decimal number without leading zeros", s)
	}
	return uint64(n), nil
}

// parseHash parses a hash in base64. It accepts only the canonical encoding.
func parseHash(s string) (tlog.Hash, error) {
	b, err := base64.StdEncoding.Strict().DecodeString(s)
	if err != nil || len(b) != tlog.HashSize || len(s) != base64.StdEncoding.EncodedLen(tlog.HashSize) {
		return tlog.Hash{}, fmt.Errorf("%q is not a base64-encoded SHA-256 hash", s)
	}
	return tlog.Hash(b), nil
}

func keyID(name string, hash uint32) string { return fmt.Sprintf("%s+%08x", name, hash) }

func signers(n *note.Note) string {
	ids := slicesx.Map(n.UnverifiedSigs, func(s note.Signature) string { return keyID(s.Name, s.Hash) })
	return strings.Join(ids, ", ")
}

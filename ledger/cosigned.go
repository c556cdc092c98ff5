package ledger

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"
)

// Limits for the cosignatures that are kept.
const (
	MaxCosigned     = 128 // sizes
	maxCosignatures = 64  // on one checkpoint; golang.org/x/mod reads no note with more than 100
	maxNoteBytes    = 64 << 10
)

// signatureLines splits a signed note into text and signature lines. It does not check the
// signatures.
func signatureLines(signed []byte) (text string, lines []string, err error) {
	i := bytes.LastIndex(signed, []byte("\n\n"))
	if i < 0 || len(signed) > maxNoteBytes || !bytes.HasSuffix(signed, []byte("\n")) {
		return "", nil, errors.New("an audit log checkpoint must consist of text, an empty line and signatures")
	}
	for line := range strings.Lines(string(signed[i+2:])) {
		lines = append(lines, line)
	}
	return string(signed[:i+1]), lines, nil
}

// signerOf returns the name and the key hash at the start of a signature line, which identify
// the signer.
func signerOf(line string) string {
	f := strings.SplitN(strings.TrimPrefix(line, "— "), " ", 2)
	if len(f) < 2 || len(f[1]) < 6 {
		return ""
	}
	return f[0] + " " + f[1][:5] // 30 of the 32 bits of the hash
}

// Cosigned keeps a checkpoint with the signatures of others. See Log.Cosigned.
func (l *keeper) Cosigned(ctx context.Context, signed []byte) error {
	if err := l.exclusive(ctx, func(ctx context.Context) error { return l.keepCosigned(ctx, signed) }); err != nil {
		return fmt.Errorf("cannot store a cosigned checkpoint of the audit log: %w", err)
	}
	return nil
}

func (l *keeper) keepCosigned(ctx context.Context, signed []byte) error {
	text, lines, err := signatureLines(signed)
	if err != nil {
		return fmt.Errorf("%w: %w", err, ErrInvalid)
	}
	cp, err := l.ours(signed)
	if err != nil {
		return fmt.Errorf("%w: %w", err, ErrInvalid)
	}
	root, err := l.Root(ctx, cp.Size)
	if err != nil {
		return err
	}
	if root != cp.Root {
		return fmt.Errorf("the signed checkpoint belongs to a conflicting version of the audit log: %w", ErrInvalid)
	}
	var had []byte
	if kept, err := l.store.Cosigned(ctx, cp.Size, cp.Size+1); err != nil {
		return err
	} else if len(kept) > 0 {
		had = kept[0]
	}
	// Newer signatures replace older ones by the same key.
	var all []string
	seen := map[string]bool{}
	_, old, _ := signatureLines(had)
	for _, line := range slices.Concat(lines, old) {
		if who := signerOf(line); who != "" && !seen[who] && len(all) < maxCosignatures {
			seen[who] = true
			all = append(all, line)
		}
	}
	both := []byte(text + "\n" + strings.Join(all, ""))
	if _, err := note.Open(both, note.VerifierList()); !isUnverified(err) {
		return fmt.Errorf("the audit log's checkpoint has a malformed signature line: %w: %w", err, ErrInvalid)
	}
	if bytes.Equal(both, had) {
		return nil
	}
	return l.store.KeepCosigned(ctx, cp.Size, both, MaxCosigned)
}

func isUnverified(err error) bool {
	var u *note.UnverifiedNoteError
	return errors.As(err, &u)
}

// Cosignatures returns the checkpoints that Cosigned keeps. See Log.Cosignatures.
func (l *keeper) Cosignatures(ctx context.Context) ([][]byte, error) {
	if l.closed.Load() {
		return nil, fmt.Errorf("cannot read the audit log's cosigned checkpoints: %w", ErrClosed)
	}
	out, err := l.store.Cosigned(ctx, 0, math.MaxUint64)
	if err != nil {
		return nil, fmt.Errorf("cannot read the audit log's cosigned checkpoints: %w", err)
	}
	return out, nil
}

package ledger

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

// proofHeader is the first line of a C2SP tlog-proof.
const proofHeader = "c2sp.org/tlog-proof@v1\n"

// prove returns the tlog-proof of entry n under a signed checkpoint. It checks the proof first,
// since a proof from damaged hashes would make an honest ledger look forged.
func prove(cp Checkpoint, signed []byte, n uint64, r tlog.HashReader) ([]byte, error) {
	if n >= cp.Size {
		return nil, fmt.Errorf("cannot prove entry %d, because the audit log has only %d entries: %w", n, cp.Size, ErrNotFound)
	}
	path, err := tlog.ProveRecord(int64(cp.Size), int64(n), r)
	if err != nil {
		return nil, fmt.Errorf("cannot create a proof for audit log entry %d: %w", n, err)
	}
	leaf, err := r.ReadHashes([]int64{tlog.StoredHashIndex(0, int64(n))})
	if err != nil {
		return nil, fmt.Errorf("cannot create a proof for audit log entry %d: %w", n, err)
	}
	if err := tlog.CheckRecord(path, int64(cp.Size), cp.Root, int64(n), leaf[0]); err != nil {
		return nil, fmt.Errorf("cannot prove entry %d, because the audit log's stored hashes do not match its signed root hash (%w); to find the damage, run: andon ledger verify", n, err)
	}
	var b bytes.Buffer
	b.WriteString(proofHeader)
	fmt.Fprintf(&b, "index %d\n", n)
	for _, h := range path {
		b.WriteString(base64.StdEncoding.EncodeToString(h[:]))
		b.WriteByte('\n')
	}
	b.WriteByte('\n')
	b.Write(signed)
	return b.Bytes(), nil
}

// Root returns the root at an earlier size. See Log.Root.
func (l *keeper) Root(ctx context.Context, size uint64) (tlog.Hash, error) {
	if l.closed.Load() {
		return tlog.Hash{}, fmt.Errorf("cannot compute the root hash of %d audit log entries: %w", size, ErrClosed)
	}
	if now := l.Size(); size > now {
		return tlog.Hash{}, fmt.Errorf("cannot compute the root hash of %d entries, because the audit log has only %d: %w", size, now, ErrNotFound)
	}
	e, err := loadEdge(size, l.reader(ctx))
	if err != nil {
		return tlog.Hash{}, fmt.Errorf("cannot compute the root hash of %d audit log entries: %w", size, err)
	}
	return e.root(), nil
}

// Consistency returns a consistency proof. See Log.Consistency.
func (l *keeper) Consistency(ctx context.Context, old, new uint64) (tlog.TreeProof, error) {
	if l.closed.Load() {
		return nil, fmt.Errorf("cannot prove that the audit log is append-only: %w", ErrClosed)
	}
	if now := l.Size(); old < 1 || old > new || new > now {
		return nil, fmt.Errorf("cannot prove that the audit log grew from %d to %d entries, because it has %d: %w", old, new, now, ErrNotFound)
	}
	proof, err := tlog.ProveTree(int64(new), int64(old), l.reader(ctx))
	if err != nil {
		return nil, fmt.Errorf("cannot prove that the audit log grew from %d to %d entries: %w", old, new, err)
	}
	return proof, nil
}

// VerifyProof checks that entry, as Entry.Encode or Entry.Leaf returned it, is in the log of
// the trusted key at the position it claims. It needs only its arguments. It refuses a proof
// with an "extra" line, since nothing authenticates that line.
func VerifyProof(entry, proof []byte, v note.Verifier) error {
	e, apart, err := parse(entry)
	if err != nil {
		return fmt.Errorf("cannot verify the proof of the audit log entry: %w", err)
	}
	leaf := entry
	if apart == nil {
		if leaf, _, err = e.Leaf(); err != nil {
			return fmt.Errorf("cannot verify the proof of the audit log entry: %w", err)
		}
	}
	n, path, signed, err := parseProof(proof)
	if err != nil {
		return fmt.Errorf("cannot verify the proof of the audit log entry: %w", err)
	}
	cp, err := OpenCheckpoint(signed, v)
	if err != nil {
		return fmt.Errorf("cannot verify the proof of the audit log entry: %w", err)
	}
	if e.Seq != n {
		return fmt.Errorf("the proof is for audit log entry %d, not for entry %d", n, e.Seq)
	}
	if n >= cp.Size {
		return fmt.Errorf("the proof is for audit log entry %d, but its signature covers only %d entries", n, cp.Size)
	}
	if err := tlog.CheckRecord(path, int64(cp.Size), cp.Root, int64(n), LeafHash(leaf)); err != nil {
		return fmt.Errorf("the proof does not show that entry %d is in the signed audit log: %w", n, err)
	}
	return nil
}

// parseProof splits a tlog-proof into the index, the path from the leaf's sibling to the root's
// child, and the signed checkpoint.
func parseProof(proof []byte) (n uint64, path tlog.RecordProof, signed []byte, err error) {
	head, signed, ok := bytes.Cut(proof, []byte("\n\n"))
	rest, isProof := strings.CutPrefix(string(head)+"\n", proofHeader)
	if !ok || !isProof {
		return 0, nil, nil, fmt.Errorf("a proof file must consist of the header %q, proof lines, an empty line and a signed checkpoint", strings.TrimSpace(proofHeader))
	}
	lines := strings.Split(strings.TrimSuffix(rest, "\n"), "\n")
	if strings.HasPrefix(lines[0], "extra ") {
		return 0, nil, nil, errors.New("the proof file contains extra data that no signature covers")
	}
	index, ok := strings.CutPrefix(lines[0], "index ")
	if !ok {
		return 0, nil, nil, errors.New("the proof file has no index line with the number of the audit log entry")
	}
	if n, err = parseDecimal(index); err != nil {
		return 0, nil, nil, fmt.Errorf("the proof file has an invalid index line: %w", err)
	}
	if len(lines) > 1+64 {
		return 0, nil, nil, errors.New("the proof file exceeds the limit of 64 hashes at line " + strconv.Itoa(len(lines)))
	}
	for _, l := range lines[1:] {
		h, err := parseHash(l)
		if err != nil {
			return 0, nil, nil, fmt.Errorf("the proof file contains an invalid hash: %w", err)
		}
		path = append(path, h)
	}
	return n, path, signed, nil
}

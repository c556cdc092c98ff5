package ledger

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/mod/sumdb/note"
)

// An extract has some entries of a ledger, each with its proof. Its first line says what they are
// about; nothing authenticates that text.
const (
	extractHead = `{"extract":`
	proofHead   = `{"proof":`
)

// Extract writes the entries with these numbers as JSON lines, in order: {"extract": "<about>"},
// then each entry as Entry.Encode returns it, followed by {"proof": "<C2SP tlog-proof>"}.
func Extract(ctx context.Context, l Log, about string, entries []uint64, w io.Writer) error {
	b := bufio.NewWriter(w)
	write := func(line []byte) error {
		_, err := b.Write(append(line, '\n'))
		return err
	}
	err := write(quotedNote(extractHead, []byte(about)))
	for _, n := range slices.Compact(slices.Sorted(slices.Values(entries))) {
		if err != nil {
			break
		}
		err = l.Read(ctx, n, n+1, func(e Entry) error {
			line, err := e.Encode()
			if err != nil {
				return err
			}
			return write(line)
		})
		var proof []byte
		if err == nil {
			proof, err = l.Proof(ctx, n)
		}
		if err == nil {
			err = write(quotedNote(proofHead, proof))
		}
	}
	if err = errors.Join(err, b.Flush()); err != nil {
		return fmt.Errorf("cannot export the selected audit log entries: %w", err)
	}
	return nil
}

// Extracted is what VerifyExtract has found.
type Extracted struct {
	About   string // as the file says; not authenticated
	Entries int
	Size    uint64 // of the largest ledger that a proof is for
}

// IsExtract reports whether a file that Export or Extract wrote is an extract. It does not read
// from r, but may fill its buffer.
func IsExtract(r *bufio.Reader) bool {
	head, err := r.Peek(len(extractHead))
	return err == nil && string(head) == extractHead
}

// VerifyExtract checks what Extract wrote: each entry is in the ledger with this key, unchanged and
// in its place. An extract cannot show that no entry was left out. The error is a *Fault if an
// entry is not what was signed.
func VerifyExtract(ctx context.Context, r io.Reader, v note.Verifier) (Extracted, error) {
	in, out := bufio.NewReaderSize(r, 1<<16), Extracted{}
	line, err := readLine(in)
	if err != nil {
		return out, fault(FaultTruncated, -1, "the export is truncated in its first line")
	}
	about, ok := noteIn(line, extractHead)
	if !ok {
		return out, fault(FaultAltered, -1, "the export's first line is not a valid header that names its subject")
	}
	out.About = string(about)
	for last := int64(-1); ; out.Entries++ {
		if err := ctx.Err(); err != nil {
			return out, fmt.Errorf("cannot verify the exported audit log entries: %w", err)
		}
		entry, err := readLine(in)
		if errors.Is(err, io.EOF) && out.Entries == 0 {
			return out, fault(FaultTruncated, -1, "the export ends after its header, so it has no entry to verify")
		}
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err != nil {
			return out, fault(FaultTruncated, -1, "the export cannot be read after %d entries: %v", out.Entries, err)
		}
		if bytes.HasPrefix(entry, []byte(proofHead)) {
			return out, fault(FaultMissing, -1, "after %d entries, the export has a proof without its entry", out.Entries)
		}
		e, err := Decode(entry)
		if err != nil {
			return out, fault(FaultAltered, last, "the next entry in the export is invalid: %v", err)
		}
		if int64(e.Seq) <= last {
			return out, fault(FaultMoved, int64(e.Seq), "the entry is out of order, because it follows entry %d in the export", last)
		}
		last = int64(e.Seq)
		line, err := readLine(in)
		if err != nil {
			return out, fault(FaultTruncated, last, "the entry's proof is missing from the export")
		}
		proof, ok := noteIn(line, proofHead)
		if !ok {
			return out, fault(FaultAltered, last, "the entry's proof in the export is malformed")
		}
		if err := VerifyProof(entry, proof, v); errors.Is(err, ErrOtherKey) {
			return out, fault(FaultKey, last, "%w", err)
		} else if err != nil {
			return out, fault(FaultAltered, last, "%v", err)
		}
		_, _, signed, _ := parseProof(proof) // VerifyProof has parsed it
		if cp, _, err := unverified(signed); err == nil {
			out.Size = max(out.Size, cp.Size)
		}
	}
}

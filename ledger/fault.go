package ledger

import (
	"errors"
	"fmt"

	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"
)

// FaultKind says what is wrong with a ledger.
type FaultKind string

// The faults that Verify and VerifyExport distinguish.
const (
	FaultAltered    FaultKind = "altered"     // an entry is not the one that was signed
	FaultMissing    FaultKind = "missing"     // an entry was removed
	FaultMoved      FaultKind = "moved"       // an entry is in the place of another
	FaultTruncated  FaultKind = "truncated"   // the last entries are missing
	FaultUnsigned   FaultKind = "unsigned"    // there is more than what was signed
	FaultBody       FaultKind = "body"        // a separately stored body is missing, altered or belongs to no entry
	FaultPersonal   FaultKind = "personal"    // a personal value is altered, missing without an erasure, or belongs to no entry
	FaultHash       FaultKind = "stored hash" // the entries are good, but a stored hash is not
	FaultCheckpoint FaultKind = "checkpoint"  // a checkpoint is altered, missing or different from its copy
	FaultWitness    FaultKind = "witness"     // too few of the given witnesses have cosigned any checkpoint
	FaultKey        FaultKind = "key"         // the checkpoint was signed by another key, or an entry that names one is malformed
	FaultRolledBack FaultKind = "rolled back" // an older state was restored, or the holder of the key has rewritten history
	FaultDatabase   FaultKind = "database"    // the file cannot be read as a ledger
)

// Fault is the first fault found in a ledger. It implements error.
type Fault struct {
	Kind   FaultKind
	Entry  int64  // the first bad entry; -1 if the fault is not in an entry or the entry is unknown
	Detail string // what was found, for operators

	cause error
}

// Unwrap returns the error that led to the fault, if there is one.
func (f *Fault) Unwrap() error { return f.cause }

// Error returns the entry, the kind and the detail.
func (f *Fault) Error() string {
	if f.Entry < 0 {
		return fmt.Sprintf("the audit log failed verification (%s): %s", f.Kind, f.Detail)
	}
	return fmt.Sprintf("audit log entry %d failed verification (%s): %s", f.Entry, f.Kind, f.Detail)
}

func fault(k FaultKind, entry int64, format string, args ...any) *Fault {
	err := fmt.Errorf(format, args...)
	return &Fault{Kind: k, Entry: entry, Detail: err.Error(), cause: errors.Unwrap(err)}
}

// Report is the result of a verification.
type Report struct {
	Origin     string    // the log's name
	Size       uint64    // number of entries that the checkpoint covers
	Root       tlog.Hash // the root that it signs
	Checkpoint []byte    // the signed checkpoint, to be kept elsewhere
	Key        string    // name and hash of the key that signs it: the given one or a successor
	Cosigned   uint64    // number of entries that the quorum of the given witnesses has cosigned
	CosignedBy []string  // names of the witnesses that did
	Fault      *Fault    // nil if every entry is the one that was signed
	Personal   int       // number of personal values that exist and match their commitments
	Erased     int       // number of personal values that an entry erased
	Notes      []string  // what could not be checked
}

// VerifyOptions are optional inputs of a verification. The zero value is valid.
type VerifyOptions struct {
	// Trusted is a signed checkpoint that was kept elsewhere. The ledger must contain the
	// history that it attests, and one of the ledger's keys must have signed it. Without it,
	// the holder of the key can rewrite everything undetected, and so can anyone with an older
	// copy of the folder put that back.
	Trusted []byte

	// Witnesses are the keys whose cosignatures count: those of gateways and outside witnesses.
	// At least Quorum of them (one, if Quorum is 0) must have cosigned the same checkpoint:
	// Trusted, or one that is kept in the ledger. This detects a history that the holder of the
	// ledger's key has rewritten.
	Witnesses []note.Verifier
	Quorum    int

	// Progress is called repeatedly, and at the end, with the number of entries checked and
	// their total. If the ledger is damaged, it is read a second time to find where.
	Progress func(done, total uint64)

	// Each is called by VerifyExport with each entry, in order. An entry is known to be the
	// signed one only when VerifyExport has returned without an error. An error of Each ends the
	// verification.
	Each func(Entry) error
}

func (o *VerifyOptions) progress(done, total uint64) {
	if o.Progress != nil {
		o.Progress(done, total)
	}
}

// watch is a checkpoint from outside the database. The tree must have had its root at its size.
type watch struct {
	Checkpoint
	name string // for messages
}

// check compares the roots if the tree has the size of the checkpoint.
func (w *watch) check(e *edge) *Fault {
	if e.size == w.Size && e.root() != w.Root {
		return fault(FaultRolledBack, -1, "%s is for a different version of the audit log, so at least one of the first %d entries was changed", w.name, w.Size)
	}
	return nil
}

// beyond returns a fault if the ledger ends before the checkpoint's size.
func (w *watch) beyond(size uint64) *Fault {
	if w.Size > size {
		return fault(FaultRolledBack, int64(size), "%s covers %d entries, but the audit log ends after %d, so the log is an older copy", w.name, w.Size, size)
	}
	return nil
}

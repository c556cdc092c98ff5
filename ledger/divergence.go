package ledger

import (
	"errors"

	"golang.org/x/mod/sumdb/note"
)

// errOtherRoot is the cause of the fault of an export whose entries do not match its last checkpoint.
var errOtherRoot = errors.New("the audit log's entries do not match its signed root hash, so at least one was changed")

// divergence finds where the entries of an export stop matching the cosigned checkpoints between
// them. Only the last checkpoint tells the cause: if the entries match that one, a holder of the key
// has rewritten them, and otherwise the file was edited.
type divergence struct {
	agreed   []byte // the last checkpoint that matches, before any that does not
	from, to uint64 // its size, and that of the first one that does not match
	fault    *Fault // of that one
}

// note takes the result of comparing a cosigned checkpoint with the entries before it. It returns
// err, unless that only says that they differ.
func (d *divergence) note(signed []byte, size uint64, err error) error {
	var f *Fault
	differs := errors.As(err, &f) && f.Kind == FaultRolledBack
	switch {
	case err != nil && !differs:
		return err
	case d.fault != nil:
	case differs:
		d.fault, d.to = f, size
	default:
		d.agreed, d.from = signed, size
	}
	return nil
}

// explain returns the first fault of an export of size entries whose verification ended with err.
func (d *divergence) explain(err error, keys *keyHistory, v note.Verifier, size uint64) error {
	var f *Fault
	if errors.As(err, &f) && f.cause == errOtherRoot && size > 0 {
		from, to, lineage := uint64(0), size, keys.from(v)
		if _, err := lineage.kept(d.agreed); err == nil { // a forged one would point away from the edit
			from = d.from
		}
		if d.fault != nil {
			to = d.to
		}
		if from < to {
			return fault(FaultAltered, -1, "%s; the first change is among the entries %d to %d", errOtherRoot, from, to-1)
		}
	}
	if d.fault != nil && (err == nil || f != nil) {
		return d.fault
	}
	return err
}

package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"golang.org/x/mod/sumdb/note"
)

// check refuses options that no ledger can meet.
func (o *VerifyOptions) check() error {
	seen := map[string]bool{}
	for _, w := range o.Witnesses {
		id := keyID(w.Name(), w.KeyHash())
		if seen[id] {
			return fmt.Errorf("the key of witness server %s is given twice; remove the duplicate", id)
		}
		seen[id] = true
	}
	if o.Quorum < 0 || o.Quorum > len(o.Witnesses) {
		return fmt.Errorf("cannot require a quorum of %d signatures from %d witness servers; require 1 to %d, or supply more keys", o.Quorum, len(o.Witnesses), len(o.Witnesses))
	}
	return nil
}

// cosigned reads the checkpoints with cosignatures. A database of an older schema has none.
func (s *scan) cosigned() ([][]byte, error) {
	if version, err := schemaVersion(s.ctx, s.tx); err != nil || version < 3 {
		return nil, err
	}
	return s.tables.cosigned(s.ctx, 0, math.MaxUint64)
}

// history reads these checkpoints and adds a watch for each.
func (s *scan) history() ([][]byte, error) {
	notes, err := s.cosigned()
	if err != nil {
		return nil, err
	}
	for _, signed := range notes {
		cp, err := s.keys.kept(signed)
		if err != nil {
			return nil, fault(FaultCheckpoint, -1, "the audit log has an invalid cosigned checkpoint: %w", err)
		}
		s.watches = append(s.watches, watch{cp, fmt.Sprintf("the cosigned checkpoint of size %d", cp.Size)})
	}
	return notes, nil
}

// cosignedSize finds the largest checkpoint that a quorum of the witnesses has cosigned. All
// checkpoints match the ledger: that was checked before.
func (o *VerifyOptions) cosignedSize(r *Report, cosigned [][]byte, named []note.Verifier) error {
	known := o.cosigners(named)
	var strangers []string
	for _, signed := range append(slices.Clone(cosigned), r.Checkpoint) {
		unknown, err := countersigned(signed, r.Origin, known)
		if err != nil {
			return err
		}
		strangers = append(strangers, unknown...)
	}
	slices.Sort(strangers)
	for _, who := range slices.Compact(strangers) {
		r.Notes = append(r.Notes, fmt.Sprintf("the signatures of witness server %s were not checked, because its public key is not in the audit log and you did not supply it", who))
	}
	if len(o.Witnesses) == 0 {
		return nil
	}
	quorum, most := max(o.Quorum, 1), 0
	if o.Trusted != nil {
		cosigned = append(slices.Clone(cosigned), o.Trusted)
	}
	cosigned = append(cosigned, r.Checkpoint)
	for _, signed := range cosigned {
		n, err := note.Open(bytes.Clone(signed), note.VerifierList(o.Witnesses...))
		if invalid, ok := errors.AsType[*note.InvalidSignatureError](err); ok {
			return fault(FaultWitness, -1, "the signature of witness server %s on the audit log does not verify", keyID(invalid.Name, invalid.Hash))
		}
		if err != nil {
			continue // none of the witnesses has signed it
		}
		cp, err := parseCheckpoint(n.Text)
		if err != nil {
			return fault(FaultCheckpoint, -1, "the audit log has an invalid cosigned checkpoint: %w", err)
		}
		most = max(most, len(n.Sigs))
		if len(n.Sigs) >= quorum && (cp.Size > r.Cosigned || r.CosignedBy == nil) {
			r.Cosigned, r.CosignedBy = cp.Size, nil
			for _, s := range n.Sigs {
				r.CosignedBy = append(r.CosignedBy, s.Name)
			}
			slices.Sort(r.CosignedBy)
		}
	}
	if r.CosignedBy == nil {
		return fault(FaultWitness, -1, "the audit log must be cosigned by %d of the %d witness servers that you named, but at most %d signed the same checkpoint", quorum, len(o.Witnesses), most)
	}
	if r.Cosigned < r.Size {
		r.Notes = append(r.Notes, fmt.Sprintf("witness servers have cosigned the first %d audit log entries, and the last %d have only the control plane's signature", r.Cosigned, r.Size-r.Cosigned))
	}
	return nil
}

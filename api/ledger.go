package api

import (
	"time"
)

// Ledger identifies the ledger of this control plane.
type Ledger struct {
	Entries uint64 `json:"entries"`
	Key     string `json:"key,omitempty"`    // public key, in the form of C2SP signed-note
	Origin  string `json:"origin,omitempty"` // name of the log
	Orders  string `json:"orders_key"`       // public key that orders are signed with
}

// LedgerForkSide is one side of a fork: the checkpoint that one gateway has cosigned.
type LedgerForkSide struct {
	Gateway   string `json:"gateway"`
	Key       string `json:"key"`        // public key of its cosignatures, C2SP tlog-cosignature
	LedgerKey string `json:"ledger_key"` // public key that signed the checkpoint
	Note      string `json:"note"`       // the checkpoint with both signatures
}

// LedgerFork is evidence that the ledger shows two histories.
type LedgerFork struct {
	Says       string           `json:"says"`
	Detail     string           `json:"detail"`               // what the evidence shows
	Proven     bool             `json:"proven"`               // the two notes are a proof by themselves: they have the same size and different roots. false: this ledger contains one of the two histories and not the other
	Entry      *uint64          `json:"entry,omitempty"`      // number of the ledger entry; missing: not recorded yet
	At         time.Time        `json:"at,omitzero"`          // when it was recorded
	SaidBy     []string         `json:"said_by"`              // gateways that report it now; empty: the evidence was removed there
	Sides      []LedgerForkSide `json:"sides"`                // the two sides
	Statements []string         `json:"statements,omitempty"` // signed notes by which the ledger's key was replaced

	RestoredAt time.Time `json:"restored_at,omitzero"` // of the last restore from a backup, if that can explain it: one of the notes was cosigned before
}

// LedgerWitness is a witness of the ledger.
type LedgerWitness struct {
	Name   string    `json:"name"`
	Kind   string    `json:"kind" enum:"gateway,outside"` // gateway or outside
	Key    string    `json:"key,omitempty"`               // public key of its cosignatures, C2SP tlog-cosignature
	Size   uint64    `json:"size"`                        // number of entries up to which it has cosigned
	Behind uint64    `json:"behind"`                      // number of entries since then
	At     time.Time `json:"cosigned_at,omitzero"`        // when it last cosigned, by its own clock
	Heard  time.Time `json:"last_seen_at,omitzero"`       // when it was last in contact; missing: not since the control plane started
	Alarm  string    `json:"alarm,omitempty"`             // how the ledger that it has seen differs from this one, or why it does not cosign
}

// Cosigned is a checkpoint that witnesses have cosigned.
type Cosigned struct {
	Size uint64   `json:"size"`
	By   []string `json:"by"` // names of the witnesses
}

type Witnesses struct {
	Size      uint64          `json:"size"` // number of entries in the ledger
	Witnesses []LedgerWitness `json:"witnesses"`
	Cosigned  []Cosigned      `json:"cosigned"` // the newest first, at most 10
	Forks     []LedgerFork    `json:"forks"`    // evidence that two gateways were shown different histories; those that gateways report now come first
}

// LedgerVerification says what the control plane has found in its own ledger, when it was last asked
// to verify it. It forgets that when it restarts.
type LedgerVerification struct {
	Running *LedgerProgress `json:"running,omitempty"`
	Last    *LedgerVerdict  `json:"last,omitempty"` // the last one that has ended
}

// LedgerProgress says how far a verification is.
type LedgerProgress struct {
	Checked uint64 `json:"checked"` // entries
	Entries uint64 `json:"entries"`
}

// LedgerVerdict is the result of a verification.
type LedgerVerdict struct {
	At       time.Time `json:"at"`    // when it began; later entries were not checked
	Sound    bool      `json:"sound"` // each entry is the one that was signed
	Entries  uint64    `json:"entries"`
	Fault    string    `json:"fault,omitempty"`           // the kind of fault; missing in one that is not sound: it could not be verified
	FirstBad *int64    `json:"first_bad_entry,omitempty"` // missing: the fault is not in an entry
	Detail   string    `json:"detail,omitempty"`          // what was found, or why it could not be verified
}

package entry

import (
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/order"
)

const (
	TypeRecovered = "backup.recovered" // revision
	TypeReserved  = "backup.reserved"
	TypeKeptOn    = "backup.adopted"

	TypeRestoreDismissed = "backup.warning_dismissed" // its body is an api.RestoreDismissal
)

// RecoveredBody has what a gateway held and this ledger had lost.
type RecoveredBody struct {
	Gateway     string                  `json:"gateway"`
	Revision    uint64                  `json:"held_revision"`
	Head        order.Hash              `json:"held_head"`
	IssuedAt    time.Time               `json:"issued_at"`             // of the state that the gateway held
	Corrections []correction.Correction `json:"corrections,omitempty"` // as they are now in force
	Lists       []order.ListRef         `json:"lists,omitempty"`
	Keys        []order.Key             `json:"keys,omitempty"`    // callers' keys that are valid again
	Revoked     []string                `json:"revoked,omitempty"` // ids of callers' keys that are now revoked
	Rotated     []order.Secrets         `json:"rotated,omitempty"` // later secrets of callers' keys
	Emergencies []string                `json:"emergencies,omitempty"`
	Replaces    []Replacement           `json:"replaces,omitempty"`
	Ended       []string                `json:"ended,omitempty"` // corrections of this ledger that were no longer in the gateway's state
	Undone      []api.Undone            `json:"undone,omitempty"`
	Apps        []RecoveredApp          `json:"apps,omitempty"`
}

// RecoveredApp is the registration of an application, as the keys of a gateway show it.
type RecoveredApp struct {
	Name     string   `json:"name"`
	UseCases []string `json:"use_cases,omitempty"` // none: the registration was removed
}

// Says describes the registration; was are the use cases that it replaces.
func (a RecoveredApp) Says(was []string) string {
	is, had := "is not registered", "no registration"
	if len(a.UseCases) > 0 {
		is = "is registered for " + strings.Join(a.UseCases, ", ")
	}
	if len(was) > 0 {
		had = strings.Join(was, ", ")
	}
	return "application " + a.Name + " " + is + ", but the backup had " + had
}

// ReservedBody gives the reason why new ids continue at the next multiple of 100,000.
type ReservedBody struct {
	Reason string `json:"reason"`
}

// KeptOnBody adopts a recovered item: an operator takes responsibility for it.
type KeptOnBody struct {
	ID           string        `json:"id"`
	Reason       string        `json:"reason"`
	Ratification *Ratification `json:"ruling,omitempty"` // ratification that the correction needs
}

// Recovered items are reviewed by an operator. Adopting a correction needs the same
// approvals as creating it, and dropping it the same as lifting it.

const TypeReinstated = "key.reinstated" // revision

// ReinstatedBody makes a caller's key valid again that was recovered as revoked.
type ReinstatedBody struct {
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

const TypeDetached = "incident.detached"

// Recovered corrections apply in addition to those of the backup. Usually the result
// refuses what either of them refuses. But two pins of the same scope, or two allow lists,
// would together refuse every call. In these cases only the later correction stays in
// force, as before the restore.

// Replacement ends a correction of the backup, because it and the recovered correction By
// would together refuse more than either alone.
type Replacement struct {
	ID string `json:"id"`
	By string `json:"by"`
}

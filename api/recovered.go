package api

import (
	"time"

	"andon/order"
)

// Recovered is something that was recovered from a gateway after a restore, and that no
// operator has adopted or dropped yet.
type Recovered struct {
	Kind     string    `json:"kind" enum:"correction,revoked key,list,application"` // correction, revoked key, list, application
	ID       string    `json:"id"`                                                  // c-7, k-3, list:banned, app:reader
	Says     string    `json:"says"`                                                // in words
	Gateway  string    `json:"gateway"`                                             // gateway that had it
	Revision uint64    `json:"revision"`                                            // its revision in the history that was lost
	At       time.Time `json:"at"`                                                  // when it was recovered

	AdoptOnly bool `json:"adopt_only,omitempty"` // it cannot be dropped: it is an application, or a list that was changed since or that the backup lacks
	Ended     bool `json:"ended,omitempty"`      // the backup has this correction, but it had ended later: drop ends it again

	Beside string `json:"beside,omitempty"` // id of the backup's form of this correction, which is in force, too, until it is lifted

	Approval string `json:"approval,omitempty"` // id of an open request that ends or changes it already; while that is open, it cannot be dropped

	StartsAt time.Time `json:"starts_at,omitzero"` // when the correction begins, if it has not begun yet

	Name string        `json:"-"` // name of the list or application
	Was  order.ListRef `json:"-"` // version of the list in the backup
}

// RecoveredList holds what was recovered and waits for an operator, and what gateways keep in
// force although the ledger does not have it yet.
type RecoveredList struct {
	Recovered []*Recovered    `json:"recovered"`
	Kept      []KeptAtGateway `json:"kept"`
	Undone    []Undone        `json:"undone,omitempty"` // changes after the backup that had loosened corrections, and were lost

	RestoredAt time.Time `json:"restored_at,omitzero"` // when the control plane last found that its ledger was restored from a backup; missing: never
	Restored   string    `json:"restored,omitempty"`   // how it found that

	Dismissible bool `json:"dismissible,omitempty"` // the warning about the restore can be dismissed now
	Dismissed   bool `json:"dismissed,omitempty"`   // an operator has dismissed the warning, and nothing new needs review

	NothingNewer bool     `json:"nothing_newer,omitempty"`              // every known gateway has connected, and none had anything newer than the backup: restrictions made since are missing, and keys revoked since are valid again
	Heard        string   `json:"heard,omitempty" enum:"none,some,all"` // after a restore: how many of the gateways have reported their state since the start
	Newer        bool     `json:"newer,omitempty"`                      // a gateway had something newer than the backup
	Awaited      []string `json:"awaited,omitempty"`                    // gateways that have not reported yet

	AccessEnded []string `json:"access_ended,omitempty"` // in words: access to the control plane that had ended since the backup, and was ended again
	AccessLeft  []string `json:"access_left,omitempty"`  // who had lost access since the backup and has it again, such as the last administrator
	AccessKnown bool     `json:"access_known,omitempty"` // the file of revocations was there. Else operators, tokens and gateways may have access that they had lost

	RolesLost []LostRoles `json:"roles_lost,omitempty"` // operators who were given a role after the backup, until their roles are set again

	RevocationsError string `json:"revocations_error,omitempty"` // why the file of revocations cannot be written, also without a restore. Until it can, restoring a backup gives ended access back
}

// RestoreDismissal dismisses the warning about a restored backup.
type RestoreDismissal struct {
	RestoredAt time.Time `json:"restored_at"`      // restored_at of the recovered changes, which identifies the restore that you have checked
	Reason     string    `json:"reason,omitempty"` // what you have checked
}

// LostRoles is an operator who lacks a role since a restore, which never grants one.
type LostRoles struct {
	Name string   `json:"name"`
	Had  []string `json:"had"` // roles before the restore
	Has  []string `json:"has"` // roles now: those of them that the backup has, too
}

type KeptAtGateway struct {
	Gateway     string   `json:"gateway"`
	Corrections []string `json:"corrections"`
}

// A restore undoes changes that loosened a correction after the backup, since nothing may
// loosen automatically. The state of a gateway shows these changes, so that an operator can
// make them again.

// Undone lists changes that had loosened a correction of the backup, and were lost.
type Undone struct {
	ID           string   `json:"id"`                     // id of the correction
	Links        []string `json:"links,omitempty"`        // links that had been removed from a block
	Acknowledged []string `json:"acknowledged,omitempty"` // orgs, and keys as key:k-1, that had acknowledged a use
	Users        []string `json:"users,omitempty"`        // users that had been taken out of the scope
}

// NameRecoverySource says where recovered changes come from. gateway is empty for the control plane's own copy.
func NameRecoverySource(gateway string) string {
	if gateway == "" {
		return "the copy of the policy"
	}
	return "gateway " + gateway
}

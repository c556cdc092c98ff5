package api

import (
	"time"

	"andon/order"
)

// ListEdit adds or removes entries.
type ListEdit struct {
	Entries []string `json:"entries"`
	Reason  string   `json:"reason"`
	StayOff bool     `json:"stay_off,omitzero"` // remove: texts that are loaded later do not bring the entries back; adding them by hand does
}

// ListAsk asks whether entries are on a list.
type ListAsk struct {
	Entries []string `json:"entries"`
}

// ListHas says whether gateways treat an entry as listed.
type ListHas struct {
	Entry  string `json:"entry"`
	Listed bool   `json:"listed"`         // gateways treat it as listed: as it is written, because a listed network contains the address, or because the name behind the pseudonym is listed
	Note   string `json:"note,omitempty"` // why a user who was not found may be on the list all the same
}

type ListAnswer struct {
	Name    string    `json:"name"`
	Entries []ListHas `json:"entries"`
}

// ListLoad says what was read from an uploaded text and what changed. Only the answer to the
// upload has it, since entries are not stored in readable form.
type ListLoad struct {
	Added     int64    `json:"added"`                // number of new entries
	Removed   int64    `json:"removed"`              // number of removed entries
	Kept      int64    `json:"kept,omitzero"`        // number of entries that the text lacks, and that stay because they were added by hand
	Column    string   `json:"column,omitempty"`     // column of the table that was used; missing: each line is an entry
	OrgColumn string   `json:"org_column,omitempty"` // the column that says to which organization each user belongs
	First     string   `json:"first,omitempty"`      // first entry that was read
	Last      string   `json:"last,omitempty"`
	Comments  int      `json:"comments,omitzero"` // number of lines that begin with # and were left out
	Back      []string `json:"back,omitempty"`    // some entries of the text that had been removed by hand
}

// List is a named list, without its entries.
type List struct {
	Name        string      `json:"name"`
	Dimension   string      `json:"dimension" enum:"users,orgs,keys,ips,attributes,tiers"`
	Entries     int64       `json:"entries"`
	Bytes       int64       `json:"bytes"`    // of the content that gateways fetch
	Digest      order.Hash  `json:"digest"`   // digest that identifies this version
	Revision    uint64      `json:"revision"` // revision of the order with its last change
	Since       time.Time   `json:"since"`
	By          string      `json:"by"`                                 // operator who made the last change
	Action      string      `json:"action" enum:"loaded,added,removed"` // the last change
	Reason      string      `json:"reason"`
	Source      string      `json:"source_sha256,omitempty"` // SHA-256 of the uploaded text; missing after entries were added or removed
	Entry       uint64      `json:"entry"`                   // number of the ledger entry
	Changed     *int64      `json:"changed,omitempty"`       // only in the answer to add and remove: number of entries that changed
	Lost        string      `json:"lost,omitempty"`          // why the control plane can no longer read it
	Corrections []string    `json:"corrections"`             // corrections in force that name the list
	Points      []ListPoint `json:"points"`
	Load        *ListLoad   `json:"load,omitempty"`     // only in the answer to an upload: what was read and changed
	Warnings    []Warning   `json:"warnings,omitempty"` // what may be a mistake in a change, and gateways that cannot use its pseudonyms
}

// ListPoint is the state of a list at one gateway.
type ListPoint struct {
	Name    string     `json:"name"`
	State   string     `json:"state" enum:"held,old,loading,lost,unknown"` // held: it uses this version; old: it uses another one until this one is complete; loading: it has none yet, and corrections with the list are not in force there; lost: it can no longer read it, and corrections with the list reach all callers; unknown: it has not reported
	Percent int        `json:"percent,omitempty"`                          // progress of fetching this version
	Digest  order.Hash `json:"digest,omitzero"`                            // digest of the version that it uses
	Stale   bool       `json:"stale,omitempty"`                            // its lease has run out; this is its last report
	Error   string     `json:"error,omitempty"`
}

type ListList struct {
	Revision uint64 `json:"revision"`
	Lists    []List `json:"lists"`
}

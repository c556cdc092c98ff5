package entry

import (
	"andon/order"
)

// Types of entries that change named lists. Both make a revision. The ledger has a list's
// digest, not its entries.
const (
	TypeListPut     = "list.put"
	TypeListRemoved = "list.removed"
)

// ListBody is a new version of a list and how it was made.
type ListBody struct {
	List    order.ListRef `json:"list"`
	Action  string        `json:"action"`            // loaded, added or removed
	Changed int64         `json:"changed,omitempty"` // entries that were added or removed
	Source  string        `json:"source,omitempty"`  // loaded: hex SHA-256 of the text
	Reason  string        `json:"reason"`

	// Missing in entries of the first releases.
	Names    int64    `json:"names,omitempty"`    // number of entries as users see them; List.Entries also counts other forms of user names
	Compared bool     `json:"compared,omitempty"` // its hashes have the same key as those of the version before
	Added    int64    `json:"added,omitempty"`    // loaded: new entries
	Removed  int64    `json:"removed,omitempty"`  // loaded: entries that are gone, if Compared
	ByHand   []string `json:"by_hand,omitempty"`  // added, removed: hashes of the entries, in hex
	StayOff  bool     `json:"stay_off,omitzero"`  // removed: later uploads do not add them again

	// Missing in entries of releases up to f3384aa4.
	KeepsAdded bool              `json:"keeps_added,omitzero"` // loaded: entries that were added by hand have stayed
	Spellings  map[string]string `json:"spellings,omitempty"`  // added: for a hash in ByHand, that of the user's canonical spelling

	PseudonymKey string `json:"pseudonym_key,omitempty"` // if List.Pseudonyms: id of the key that gateways used when the first ones were added

	UsersByOrg map[string]int64 `json:"users_by_org,omitempty"` // loaded from a search: how many of the users each organization has

	HasPairs bool `json:"pairs,omitzero"` // some users are listed only for one organization
}

// ListRemovedBody removes a list.
type ListRemovedBody struct {
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

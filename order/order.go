// Package order defines the messages that gateways obey: the corrections and keys in force, as
// signed, hash-chained revisions.
//
// An [Order] is one step from a revision to the next, a [State] is everything in force at one
// revision, a [Lease] is the control plane's statement that a revision is current, and an
// [Emergency] adds restrictions without control plane and bus. Each is sent as a DSSE envelope
// with an Ed25519 signature over its type and payload, so a message of one type never verifies
// as another. A [Follower] is a gateway's copy, in memory and on disk.
//
// The package guarantees: revisions only increase, each one names the hash of the previous one,
// and a message that does not verify changes nothing. A follower never has fewer corrections
// than the last valid revision that it accepted; if its disk was damaged, it reports that.
//
// Values are plain data. Only a [Follower] and its [Download] have state, and one goroutine owns the follower.
package order

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"andon/correction"
	"andon/internal/lib/slicesx"
)

// Errors of messages. They are wrapped with details; compare them with errors.Is.
var (
	ErrSignature = errors.New("the signature is invalid")                                                   // unknown key, altered, or signed as another type
	ErrUntrusted = errors.New("a key that is not trusted")                                                  // wrapped with ErrSignature: the key may be a successor, see Follower.Follow
	ErrWarrant   = errors.New("the temporary signing key has expired")                                      // wrapped with ErrSignature: the key was warranted for a limited time, or the clock is fast
	ErrMalformed = errors.New("malformed")                                                                  // the signature is valid, but this version cannot read the message
	ErrRollback  = errors.New("the policy is older than the current one or conflicts with it")              // an older revision, or the current one with other content
	ErrMismatch  = errors.New("the update does not follow from the current policy")                         // the chain is broken: resync
	ErrGap       = errors.New("earlier policy updates are missing")                                         // resync; Follower.Offer reports it as a Step
	ErrExpired   = errors.New("the emergency order has expired")                                            // emergency only
	ErrAdopted   = errors.New("the control plane has already recorded and taken over this emergency order") // emergency only
	ErrDuplicate = errors.New("was already received")                                                       // emergency only: no problem
	ErrNotKept   = errors.New("enforced, but could not be stored on disk")                                  // emergency only: Persist tries again
	ErrForged    = errors.New("a different emergency order already has this ID")                            // emergency only
)

// Hash is a SHA-256, in text as 64 lower-case hex digits. The zero Hash is the head of revision
// 0.
type Hash [32]byte

// String returns the hash in hex.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// IsZero reports whether h is the head of revision 0.
func (h Hash) IsZero() bool { return h == Hash{} }

// MarshalText returns the hash in hex.
func (h Hash) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText parses exactly 64 hex digits.
func (h *Hash) UnmarshalText(text []byte) error {
	if len(text) != 2*len(h) {
		return fmt.Errorf("the hash has %d characters instead of %d", len(text), 2*len(h))
	}
	if _, err := hex.Decode(h[:], text); err != nil {
		return fmt.Errorf("cannot parse the hash: %w", err)
	}
	return nil
}

// Key is a caller's key as gateways know it: a hash by which they recognise the secret, and the
// caller's data. The secret itself is not stored.
type Key struct {
	ID         string    `json:"id"`
	Hash       string    `json:"hash"` // hex SHA-256 of the secret
	Org        string    `json:"org,omitempty"`
	User       string    `json:"user,omitempty"`
	Tier       string    `json:"tier,omitempty"`
	Surface    string    `json:"surface,omitempty"`
	Attributes []string  `json:"attributes,omitempty"` // "name=value", sorted
	UseCases   []string  `json:"use_cases,omitempty"`
	ExpiresAt  time.Time `json:"expires_at,omitzero"` // zero: never

	SealedUser string `json:"sealed_user,omitempty"` // the encrypted user ID, if User is its pseudonym; see OpenUser

	Rotation *Rotation `json:"rotation,omitzero"` // nil: the key has its first secret
}

// Order is the step from one revision to the next. Put adds or replaces by id, and Drop removes
// by id. An id occurs at most once in an order. Lists are identified by name.
type Order struct {
	Revision uint64                  `json:"revision"` // from 1
	Prev     Hash                    `json:"prev"`     // head of the previous revision
	IssuedAt time.Time               `json:"issued_at"`
	Put      []correction.Correction `json:"put,omitempty"`
	Drop     []string                `json:"drop,omitempty"`
	PutKeys  []Key                   `json:"put_keys,omitempty"`
	DropKeys []string                `json:"drop_keys,omitempty"`
	Adopted  []string                `json:"adopted,omitempty"` // emergency orders that are in the ledger from now on

	PutLists  []ListRef `json:"put_lists,omitempty"`
	DropLists []string  `json:"drop_lists,omitempty"` // by name

	// These two have no effect, but are part of the hash, so a replay of the ledger must derive them as it always has.
	Pseudonyms bool `json:"pseudonyms,omitzero"`  // see MarkPseudonyms
	DropsSpend bool `json:"drops_spend,omitzero"` // Drop has a spend limit with Correction.SubstituteStops
}

// State is everything in force at one revision. It is signed itself, so that a gateway that
// missed orders does not need them. All lists are sorted by id or name.
type State struct {
	Revision    uint64                   `json:"revision"`
	Head        Hash                     `json:"head"` // of the order that led to it; zero at revision 0
	IssuedAt    time.Time                `json:"issued_at,omitzero"`
	Corrections []*correction.Correction `json:"corrections,omitempty"` // shared between states: never written to
	Keys        []Key                    `json:"keys,omitempty"`
	Adopted     []string                 `json:"adopted,omitempty"` // all emergency orders that were ever adopted
	Lists       []ListRef                `json:"lists,omitempty"`   // by name
}

// Lease is the control plane's answer to a heartbeat: at the time At, this revision was
// current. Gateway and nonce tie it to one heartbeat.
type Lease struct {
	Gateway  string              `json:"gateway"`
	Nonce    string              `json:"nonce"`
	Revision uint64              `json:"revision"`
	Head     Hash                `json:"head"`
	At       time.Time           `json:"at"`
	TTL      correction.Duration `json:"ttl"`

	// Protocol is the control plane's. It is stated only if the heartbeat stated one, because leases are read strictly.
	Protocol int `json:"protocol,omitzero"`

	Checkpoint string `json:"checkpoint,omitempty"` // the ledger's current checkpoint, signed by its own key
	LedgerKey  string `json:"ledger_key,omitempty"` // public key of the checkpoint

	Witnesses map[string]string `json:"witnesses,omitempty"` // witness keys of the gateways that the heartbeat asked for; gateways without one are missing

	// Unwatched names unproven stages that the gateway has to close, since a breach could not be written to the
	// ledger, or counts are lacking. It has only stages that the heartbeat has reported.
	Unwatched []string `json:"unwatched,omitempty"`

	// Retries has a number for each model that operators have retried. A gateway ends its failover of a model when
	// that number changes. Only gateways with Knows.Failover get it.
	Retries map[string]uint64 `json:"retries,omitempty"`

	// Outages names the gateway's models that have an outage.
	Outages []string `json:"outages,omitempty"`

	// Mode repeats ModeObserve. An observing gateway of release 0.7 accepts no lease without it.
	Mode string `json:"mode,omitempty"`

	// ModeRecorded is the Boot of the heartbeat's last ModeChange, once the audit log has all of them. A gateway
	// that reports none never gets it.
	ModeRecorded string `json:"mode_recorded,omitempty"`

	// Withheld says why a new pod must not serve with this revision yet. Only a heartbeat with IsNew gets it.
	Withheld string `json:"withheld,omitempty"`

	// SharesJobs is always set. Without it, a gateway of release 0.7 cancels its background jobs when it leaves.
	SharesJobs bool `json:"shares_jobs,omitzero"`

	// StoresRequests says that the control plane fetches request records for ClickHouse. Only gateways that
	// record requests get it.
	StoresRequests bool `json:"stores_requests,omitzero"`

	// KeepsRawIDs holds back sealed IDs until the gateways of release 0.7, which cannot open them, are upgraded. Only
	// a heartbeat that states a protocol gets it. Without a lease, a gateway seals.
	KeepsRawIDs bool `json:"keeps_raw_ids,omitzero"`

	// Control planes that share a database send these.
	Term  uint64 `json:"term,omitzero"`   // grows with each election of a leader
	Nodes []Node `json:"nodes,omitempty"` // at most MaxNodes: the leader and its standbys
}

// Empty reports whether o changes nothing. Such orders are not issued.
func (o *Order) Empty() bool {
	return len(o.Put)+len(o.Drop)+len(o.PutKeys)+len(o.DropKeys)+len(o.Adopted)+len(o.PutLists)+len(o.DropLists) == 0
}

// Head returns the hash that the next order names as its Prev: the SHA-256 of the canonical
// payload. It does not depend on the signature, so the control plane can compute it from its
// ledger.
func (o *Order) Head() (Hash, error) {
	payload, err := canonical(o)
	if err != nil {
		return Hash{}, fmt.Errorf("cannot hash policy revision %d: %w", o.Revision, err)
	}
	return sha256.Sum256(payload), nil
}

// canonical returns the encoding that is hashed and signed: members in struct order, sorted
// maps, no white space. It must not change, since a restart recomputes heads; a test checks
// that.
func canonical(v any) ([]byte, error) { return json.Marshal(v, json.Deterministic(true)) }

// Apply changes s to the revision that o leads to. head is the hash of o. It returns
// [ErrRollback] for an older or the same revision, [ErrGap] if revisions are missing in
// between, [ErrMismatch] if o does not follow s.Head or drops something that s does not have,
// and [ErrMalformed] if o contradicts itself. On error s is unchanged.
//
// Apply replaces the slices of s and never writes to them, so copies of s stay valid.
func (s *State) Apply(o *Order, head Hash) error {
	switch {
	case o.Revision <= s.Revision:
		return fmt.Errorf("cannot apply policy revision %d on top of revision %d: %w", o.Revision, s.Revision, ErrRollback)
	case o.Revision > s.Revision+1:
		return fmt.Errorf("cannot apply policy revision %d on top of revision %d: %w", o.Revision, s.Revision, ErrGap)
	case head.IsZero():
		return fmt.Errorf("policy revision %d is %w: it has no hash", o.Revision, ErrMalformed)
	case o.Prev != s.Head:
		return fmt.Errorf("policy revision %d builds on hash %.12s, but the current hash is %.12s: %w", o.Revision, o.Prev, s.Head, ErrMismatch)
	}
	put := make([]*correction.Correction, len(o.Put))
	for i := range o.Put {
		c := o.Put[i] // a copy that the caller cannot change
		put[i] = &c
	}
	cs, err := merge(s.Corrections, put, o.Drop, correctionID)
	if err != nil {
		return fmt.Errorf("cannot apply the corrections in policy revision %d: %w", o.Revision, err)
	}
	ks, err := merge(s.Keys, o.PutKeys, o.DropKeys, func(k *Key) string { return k.ID })
	if err != nil {
		return fmt.Errorf("cannot apply the API keys in policy revision %d: %w", o.Revision, err)
	}
	lists, err := mergeLists(s.Lists, o.PutLists, o.DropLists)
	if err != nil {
		return fmt.Errorf("cannot apply the caller lists in policy revision %d: %w", o.Revision, err)
	}
	adopted := s.Adopted
	if slices.Contains(o.Adopted, "") {
		return fmt.Errorf("policy revision %d is %w: it refers to an emergency order with an empty ID", o.Revision, ErrMalformed)
	}
	if len(o.Adopted) > 0 {
		adopted = slices.Concat(s.Adopted, o.Adopted)
		adopted = slicesx.SortUnique(adopted)
	}
	*s = State{Revision: o.Revision, Head: head, IssuedAt: o.IssuedAt, Corrections: cs, Keys: ks, Adopted: adopted, Lists: lists}
	return nil
}

// errDropsUnknown reports that an order removes something that the state does not have.
var errDropsUnknown = fmt.Errorf("%w, because it removes an item that does not exist", ErrMismatch)

// indexChanges returns the items of put by their IDs, and nil for each ID in drop.
func indexChanges[T any](put []T, drop []string, id func(*T) string) (map[string]*T, error) {
	changes := make(map[string]*T, len(put)+len(drop))
	for i := range put {
		k := id(&put[i])
		if k == "" {
			return nil, fmt.Errorf("%w: an item in the policy update has no ID", ErrMalformed)
		}
		if _, twice := changes[k]; twice {
			return nil, fmt.Errorf("%w: %s occurs twice in the policy update", ErrMalformed, k)
		}
		changes[k] = &put[i]
	}
	for _, k := range drop {
		if _, twice := changes[k]; twice {
			return nil, fmt.Errorf("%w: %s occurs twice in the policy update", ErrMalformed, k)
		}
		changes[k] = nil
	}
	return changes, nil
}

// merge returns old, sorted by id, with put added or replaced and drop removed.
func merge[T any](old, put []T, drop []string, id func(*T) string) ([]T, error) {
	if len(put) == 0 && len(drop) == 0 {
		return old, nil
	}
	fresh, err := indexChanges(put, drop, id)
	if err != nil {
		return nil, err
	}
	// Few elements change and many stay, so copy the unchanged ones in runs instead of sorting
	// everything.
	changes := slices.Sorted(maps.Keys(fresh))
	out := make([]T, 0, len(old)+len(put))
	for _, k := range changes {
		n := sort.Search(len(old), func(i int) bool { return id(&old[i]) >= k })
		out, old = append(out, old[:n]...), old[n:]
		there := len(old) > 0 && id(&old[0]) == k
		if there {
			old = old[1:]
		}
		if p := fresh[k]; p != nil {
			out = append(out, *p)
		} else if !there {
			return nil, errDropsUnknown
		}
	}
	if out = append(out, old...); len(out) == 0 {
		return nil, nil // the same as after decoding it
	}
	return out, nil
}

// Check reports whether s is well-formed: sorted, without duplicate or empty ids, and with a
// zero head exactly at revision 0.
func (s *State) Check() error {
	if (s.Revision == 0) != s.Head.IsZero() {
		return fmt.Errorf("policy revision %d cannot have the hash %.12s, so it is %w", s.Revision, s.Head, ErrMalformed)
	}
	if s.Revision == 0 && (len(s.Corrections) > 0 || len(s.Keys) > 0 || len(s.Adopted) > 0 || len(s.Lists) > 0) {
		return fmt.Errorf("policy revision 0 is %w, because it must be empty", ErrMalformed)
	}
	if !ascending(s.Corrections, correctionID) ||
		!ascending(s.Keys, func(k *Key) string { return k.ID }) ||
		!ascending(s.Adopted, func(id *string) string { return *id }) {
		return fmt.Errorf("policy revision %d is %w, because IDs are missing, duplicated or unsorted", s.Revision, ErrMalformed)
	}
	if err := checkLists(s.Lists); err != nil {
		return fmt.Errorf("policy revision %d is invalid: %w", s.Revision, err)
	}
	return nil
}

// correctionID returns "" for null, which no list may contain.
func correctionID(c **correction.Correction) string {
	if *c == nil {
		return ""
	}
	return (*c).ID
}

func ascending[T any](list []T, id func(*T) string) bool {
	last := ""
	for i := range list {
		k := id(&list[i])
		if k <= last {
			return false
		}
		last = k
	}
	return true
}

package order

import (
	"encoding/json/jsontext"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/correction"
)

// A control plane that was restored from a backup has lost its latest orders, but gateways
// still have them. So a gateway that requests the whole state names the revision that it has.
// The control plane answers with the state and a signed [Descent], which says whether that
// state descends from the gateway's. If it does not, the gateway adopts it, and keeps in force
// what is missing in it ([Kept]) until the control plane has taken that over
// ([SubjectForgotten]).

// TypeDescent is the payload type of a Descent.
const TypeDescent = "application/vnd.andon.descent+json"

// Position is a revision in one history. Two histories have different heads at the same
// revision.
type Position struct {
	Revision uint64 `json:"revision"`
	Head     Hash   `json:"head"`
}

// Position returns the state's revision and head.
func (s *State) Position() Position { return Position{s.Revision, s.Head} }

// Descent says whether a state descends from the one that a gateway had when it asked.
type Descent struct {
	Held     Position `json:"held"`     // position that the gateway named
	State    Position `json:"state"`    // position of the state that this was sent with
	Descends bool     `json:"descends"` // the state descends from the gateway's, or has taken over what is missing

	Term     uint64 `json:"term,omitzero"`     // as in Lease
	Protocol int    `json:"protocol,omitzero"` // as in Lease: only if the request stated one

	// If it does not descend: what the control plane itself has done since the gateway's state
	// was issued, so that the gateway does not take it for lost.
	Ended   []correction.Correction `json:"ended,omitempty"`   // lifted or expired, as they were
	Keys    []string                `json:"keys,omitempty"`    // the Key.Identity of each key that was created
	Revoked []string                `json:"revoked,omitempty"` // the same for keys that were revoked
}

// WithDescent returns a signed state as it is sent to a gateway:
// followed by a line with the signed descent, and then the checkpoint, if there is one.
func WithDescent(state, descent, checkpoint []byte) []byte {
	return WithCheckpoint(slices.Concat(state, []byte("\n"), descent), checkpoint)
}

// CutDescent splits the data after a signed state into the signed descent and the checkpoint.
// descent is nil if there is none.
func CutDescent(behind []byte) (descent, checkpoint []byte) {
	if len(behind) == 0 || behind[0] != '{' { // a checkpoint begins with the name of its log
		return nil, behind
	}
	return CutCheckpoint(behind)
}

// OpenDescent verifies and parses a signed descent.
func OpenDescent(data []byte, trust Trust) (Descent, error) {
	d, _, err := open[Descent](data, trust.Control, trust.early())
	return d, err
}

// Held is a state with its proof: the signed state that a gateway last received, and the signed
// orders since. State is missing if there was none.
type Held struct {
	State  jsontext.Value   `json:"state,omitzero"`
	Orders []jsontext.Value `json:"orders,omitempty"`
}

// Empty reports whether there is no proof.
func (h *Held) Empty() bool { return h.State == nil && len(h.Orders) == 0 }

// Open verifies the proof with the keys and returns the state that it leads to.
func (h *Held) Open(keys []PublicKey) (State, error) {
	var s State
	if h.State != nil {
		var err error
		if s, _, err = openState(h.State, keys, time.Time{}); err != nil {
			return State{}, err
		}
	}
	split := splitKeys(s, APIKeys{})
	for _, signed := range h.Orders {
		o, head, _, err := openOrder(signed, keys, time.Time{})
		if err != nil {
			return State{}, err
		}
		if o.Revision <= split.Revision {
			continue // older than the state
		}
		split, err = split.applyOrder(&o, head)
		if err != nil {
			return State{}, err
		}
	}
	return *split.joinKeys(), nil
}

// Kept is what a gateway keeps in force although it is missing in the state that it adopted.
type Kept struct {
	Position
	IssuedAt    time.Time                `json:"issued_at"` // time of the state that it comes from
	Corrections []*correction.Correction `json:"corrections,omitempty"`
	Lists       []ListRef                `json:"lists,omitempty"`   // lists that the corrections name
	Keys        []Key                    `json:"keys,omitempty"`    // callers' keys that are still accepted
	Revoked     []string                 `json:"revoked,omitempty"` // the Key.Identity of each key that is refused, whatever the state says
	Rotated     []Secrets                `json:"rotated,omitempty"` // the secrets that replace earlier ones in the state
	Uses        []KeptUses               `json:"uses,omitempty"`    // callers' keys whose use cases differ in the state
	Held        Held                     `json:"held"`              // the proof, for the control plane
}

// KeptUses holds the use cases that a key had at the gateway. They are the only member of a key
// that changes, with the registration of its application. Neither more nor fewer are stricter in
// general, since corrections both refuse and spare calls by them, so the gateway's stay.
type KeptUses struct {
	Hash     string   `json:"hash"`
	UseCases []string `json:"use_cases,omitempty"`
	Instead  []string `json:"instead,omitempty"` // those of the adopted state; a later change of them applies
}

// Name returns a name for a position in another history. It identifies a Kept, and is in
// [State.Adopted] when the control plane has taken that over.
func (p Position) Name() string {
	return "r" + strconv.FormatUint(p.Revision, 10) + "-" + p.Head.String()[:16]
}

// Empty reports whether nothing is kept.
func (k *Kept) Empty() bool {
	return len(k.Corrections)+len(k.Lists)+len(k.Keys)+len(k.Revoked)+len(k.Rotated)+len(k.Uses) == 0
}

// Since is what a control plane itself has done since a gateway's state was issued, so that it
// is not taken for lost.
type Since struct {
	Ended   []correction.Correction     // lifted or expired, as they were
	IsNew   func(*Key) bool             // a key of its state that was created after the gateway's state was issued
	Revoked func(*Key) bool             // a key that it has revoked since
	List    func(ListRef) (name string) // the new name of a list of the gateway's state
}

// Forgotten returns what held has and now lacks, and what therefore has to stay in force beside
// now, so that both together refuse everything that held refused. A key of now that is neither
// new nor in held was revoked.
//
// If now has a correction in another form, the form of held is kept under the same id; see
// [State.With].
func Forgotten(held, now *State, since Since) Kept {
	k := Kept{Position: held.Position(), IssuedAt: held.IssuedAt}
	others := make(map[string][]*correction.Correction, len(now.Corrections)+len(since.Ended))
	for _, c := range now.Corrections {
		others[c.ID] = append(others[c.ID], c)
	}
	for i := range since.Ended {
		others[since.Ended[i].ID] = append(others[since.Ended[i].ID], &since.Ended[i])
	}
	changed, names := map[string]bool{}, map[string]string{} // lists of held: whether they have other entries now, and their new names
	for i := range held.Lists {
		l := &held.Lists[i]
		at, ok := slices.BinarySearchFunc(now.Lists, l.Name, func(l ListRef, name string) int { return strings.Compare(l.Name, name) })
		changed[l.Name] = !ok || now.Lists[at].Digest != l.Digest
		names[l.Name] = since.List(*l)
	}
	needed := map[string]bool{}
	for _, c := range held.Corrections {
		lists := listsOf(c)
		if !slices.ContainsFunc(lists, func(l string) bool { return changed[l] }) &&
			slices.ContainsFunc(others[c.ID], func(o *correction.Correction) bool { return covers(o, c) }) {
			continue
		}
		// No control plane watches the unproven stage of a correction that it has lost.
		k.Corrections = append(k.Corrections, renamed(c.Keeping(func(cl *correction.Clause) bool { return cl.Proven }), names))
		for _, name := range lists {
			needed[name] = true
		}
	}
	for _, l := range held.Lists {
		if needed[l.Name] {
			l.Name = names[l.Name]
			k.Lists = append(k.Lists, l)
		}
	}
	hashes := make(map[string]*Key, len(held.Keys))
	for i := range held.Keys {
		hashes[held.Keys[i].Identity()] = &held.Keys[i]
	}
	for i := range now.Keys {
		key := &now.Keys[i]
		heldKey := hashes[key.Identity()]
		if heldKey == nil {
			if !since.IsNew(key) {
				k.Revoked = append(k.Revoked, key.Identity())
			}
			continue
		}
		if !slices.Equal(heldKey.UseCases, key.UseCases) {
			k.Uses = append(k.Uses, KeptUses{Hash: key.Identity(), UseCases: heldKey.UseCases, Instead: key.UseCases})
		}
		if heldKey.IsRotatedAfter(key) {
			k.Rotated = append(k.Rotated, Secrets{Hash: heldKey.Hash, Rotation: *heldKey.Rotation})
		}
		delete(hashes, key.Identity())
	}
	for i := range held.Keys {
		if key := &held.Keys[i]; hashes[key.Identity()] != nil && !since.Revoked(key) {
			k.Keys = append(k.Keys, *key)
		}
	}
	return k
}

// maxListName limits the name of a list in a correction, in bytes.
const maxListName = correction.MaxListName

// Suffixed appends a revision to a name and shortens the name so that the result has at most
// most bytes.
func Suffixed(name string, revision uint64, most int) string {
	suffix := "-r" + strconv.FormatUint(revision, 10)
	return name[:min(len(name), most-len(suffix))] + suffix
}

// listsOf returns the lists that a correction names.
func listsOf(c *correction.Correction) []string {
	lists := c.Scope.Lists
	for _, except := range c.Except.Alternatives() {
		lists = slices.Concat(lists, except.Lists)
	}
	return lists
}

// renamed returns c with new names for its lists, or c itself if none of them has one.
func renamed(c *correction.Correction, names map[string]string) *correction.Correction {
	if !slices.ContainsFunc(listsOf(c), func(l string) bool { return names[l] != "" }) {
		return c
	}
	other := func(lists []string) []string {
		out := slices.Clone(lists)
		for i, l := range out {
			if names[l] != "" {
				out[i] = names[l]
			}
		}
		return out
	}
	next := *c
	next.Scope.Lists = other(c.Scope.Lists)
	next.Except = c.Except.MapAlternatives(func(except correction.Scope) (correction.Scope, bool) {
		except.Lists = other(except.Lists)
		return except, true
	})
	return &next
}

// covers reports whether a certainly refuses everything that b refuses: they are equal except
// for texts for operators, a does not end earlier, reaches at least the same users and linked accounts,
// and has no further acknowledgements or clauses, and lacks no cap.
func covers(a, b *correction.Correction) bool {
	if !a.ExpiresAt.IsZero() && (b.ExpiresAt.IsZero() || b.ExpiresAt.After(a.ExpiresAt)) || !within(b.Links, a.Links) || !within(a.Acknowledged, b.Acknowledged) {
		return false
	}
	if len(a.Returned) > len(b.Returned) || len(a.Returned) > 0 && !reflect.DeepEqual(a.Returned, b.Returned[:len(a.Returned)]) {
		return false
	}
	if len(a.Returned) > 0 && slices.ContainsFunc(b.Returned[len(a.Returned):], func(cl correction.Clause) bool { return cl.Cap != nil }) {
		return false // the newest clause sets the cap, also for callers whom a gives back
	}
	if a.UsersTakenOut(b) != nil {
		wider := *b
		wider.Scope.Users = a.Scope.Users
		b = &wider
	}
	plain := func(c *correction.Correction) string {
		p := c.Keeping(func(*correction.Clause) bool { return false }).Without(correction.NoteField)
		p.LegalOrder = c.LegalOrder // the only note that changes the status of a refusal
		p.Links, p.Acknowledged, p.Needs = nil, nil, nil
		p.ReviewBy, p.ExpiresAt, p.AppliedAt = time.Time{}, time.Time{}, time.Time{}
		text, err := canonical(&p)
		if err != nil {
			return fmt.Sprintf("%p", c) // different from all others
		}
		return string(text)
	}
	return plain(a) == plain(b)
}

// within reports whether all elements of part are in all.
func within(part, all []string) bool {
	if len(part) == 0 {
		return true
	}
	has := make(map[string]bool, len(all))
	for _, s := range all {
		has[s] = true
	}
	return !slices.ContainsFunc(part, func(s string) bool { return !has[s] })
}

// With returns s together with what is kept beside it, which is what a gateway enforces. s is
// not changed. If s has another correction with the same id, the kept one gets an id with its
// revision at the end.
func (s *State) With(kept []*Kept) *State {
	if len(kept) == 0 {
		return s
	}
	next := *s
	next.Corrections, next.Lists, next.Keys = slices.Clone(s.Corrections), slices.Clone(s.Lists), slices.Clone(s.Keys)
	ids, lists, keys, refused := map[string]bool{}, map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, c := range s.Corrections {
		ids[c.ID] = true
	}
	for _, l := range s.Lists {
		lists[l.Name] = true
	}
	for _, k := range s.Keys {
		keys[k.Identity()] = true
	}
	uses := map[string]KeptUses{}
	rotated := map[string][]Secrets{}
	for _, k := range kept {
		for _, secrets := range k.Rotated {
			rotated[secrets.Rotation.First] = append(rotated[secrets.Rotation.First], secrets)
		}
		for _, u := range k.Uses {
			uses[u.Hash] = u
		}
		for _, c := range k.Corrections {
			for ids[c.ID] {
				other := *c
				other.ID = Suffixed(c.ID, k.Revision, correction.MaxValueBytes)
				c = &other
			}
			ids[c.ID] = true
			next.Corrections = append(next.Corrections, c)
		}
		for _, l := range k.Lists {
			if !lists[l.Name] {
				lists[l.Name] = true
				next.Lists = append(next.Lists, l)
			}
		}
		for _, key := range k.Keys {
			if !keys[key.Identity()] {
				keys[key.Identity()] = true
				next.Keys = append(next.Keys, key)
			}
		}
		for _, hash := range k.Revoked {
			refused[hash] = true
		}
	}
	for i := range next.Keys {
		for _, secrets := range rotated[next.Keys[i].Identity()] {
			if key := next.Keys[i].WithSecrets(secrets); key.IsRotatedAfter(&next.Keys[i]) {
				next.Keys[i] = key
			}
		}
		if u, ok := uses[next.Keys[i].Identity()]; ok && slices.Equal(next.Keys[i].UseCases, u.Instead) {
			next.Keys[i].UseCases = u.UseCases
		}
	}
	next.Keys = slices.DeleteFunc(next.Keys, func(k Key) bool { return refused[k.Identity()] })
	slices.SortFunc(next.Corrections, func(a, b *correction.Correction) int { return strings.Compare(a.ID, b.ID) })
	slices.SortFunc(next.Lists, func(a, b ListRef) int { return strings.Compare(a.Name, b.Name) })
	return &next
}

// SubjectForgotten is the subject on which a gateway sends what the control plane has lost:
// gateway → control, request [ForgottenRequest] → [ForgottenAnswer].
const SubjectForgotten = "andon.forgotten"

// ForgottenRequest holds a gateway's state, a part of a list that the state names, or the
// erasures that the gateway knows.
type ForgottenRequest struct {
	Gateway string    `json:"gateway"`
	Held    *Held     `json:"held,omitempty"`
	List    *HeldList `json:"list,omitempty"`

	Erased *ErasedSet `json:"erased,omitempty"` // erasures that the gateway knows
}

// HeldList is a part of a list's content, as it is on the gateway's disk.
type HeldList struct {
	Digest Hash   `json:"digest"`
	Offset int64  `json:"offset"`
	Data   []byte `json:"data"`
	Last   bool   `json:"last,omitempty"`
}

// ForgottenAnswer is the answer to a ForgottenRequest.
type ForgottenAnswer struct {
	Taken bool   `json:"taken,omitempty"` // it is in the ledger now, or always was
	Lists []Hash `json:"lists,omitempty"` // contents of lists that the control plane needs first

	Erased *ErasedSet `json:"erased,omitempty"` // erasures that the control plane knows
	Error  string     `json:"error,omitempty"`  // why it was not accepted; the gateway sends it again
}

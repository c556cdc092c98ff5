package order

import (
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"andon/internal/lib/slicesx"
)

// TypeSuccession is the payload type of a Succession.
const TypeSuccession = "application/vnd.andon.succession+json"

// The subjects for changes of the control plane's key. The control plane announces a change on
// the first, and answers requests for all changes on the second. Gateways send such a request
// when they see an unknown key.
const (
	SubjectSuccession  = "andon.succession"  // control → all: Successions
	SubjectSuccessions = "andon.successions" // gateway → control, request "" → Successions
)

// MaxSuccessions limits how many successions are sent, stored and followed at once.
const MaxSuccessions = 1000

// Errors of a succession.
var (
	ErrForked = errors.New("a signing key may have been stolen, because it was rotated to two different keys or reused after it was retired") // the first that was followed stays
)

// Succession states that one key replaces another. Signatures by From count up to Revision and
// not after that. Both keys sign it, so that no one can name a key that they do not hold.
type Succession struct {
	N        uint64    `json:"n"` // from 1: the number in the ledger's chain
	From     PublicKey `json:"from"`
	To       PublicKey `json:"to"`
	Revision uint64    `json:"revision"` // the last revision that From signed
	Head     Hash      `json:"head"`     // the head of that revision
	At       time.Time `json:"at"`
}

// Successions is a list of signed successions, oldest first.
type Successions struct {
	Successions [][]byte `json:"successions"`
}

// SignSuccession returns the signed envelope of a succession.
func SignSuccession(s Succession, from, to Signer) ([]byte, error) {
	if s.From != from.public || s.To != to.public || from.warrant != nil || to.warrant != nil {
		return nil, errors.New("a key rotation must be signed by both the old and the new long-lived key")
	}
	if err := s.check(); err != nil {
		return nil, fmt.Errorf("cannot sign the key rotation: %w", err)
	}
	payload, err := canonical(s)
	if err != nil {
		return nil, fmt.Errorf("cannot sign the key rotation: %w", err)
	}
	return seal(TypeSuccession, payload, nil, from, to)
}

// OpenSuccession verifies a succession with the keys that it names. It does not check whether
// From was trusted: see [Follower.Follow].
func OpenSuccession(data []byte) (s Succession, err error) {
	e, err := readEnvelope(data, TypeSuccession)
	if err == nil && e.Warrant != nil {
		err = errors.New("a temporary signing key cannot sign a key rotation")
	}
	if err != nil {
		return s, fmt.Errorf("cannot verify the key rotation: %w: %w", ErrSignature, err)
	}
	// Parse the payload before verifying, since it names the keys that must have signed. It is
	// not used before both signatures are verified.
	if err := json.Unmarshal(e.Payload, &s, json.RejectUnknownMembers(true)); err != nil {
		return Succession{}, fmt.Errorf("cannot verify the key rotation: %w: %w", ErrMalformed, err)
	}
	if err := s.check(); err != nil {
		return Succession{}, fmt.Errorf("cannot verify the key rotation: %w: %w", ErrMalformed, err)
	}
	for _, k := range []PublicKey{s.From, s.To} {
		if _, err := e.verify([]PublicKey{k}); err != nil {
			return Succession{}, fmt.Errorf("cannot verify the key rotation: %w for key %s: %w", ErrSignature, k.id, err)
		}
	}
	return s, nil
}

func (s *Succession) check() error {
	switch {
	case s.N == 0 || s.From.id == "" || s.To.id == "":
		return errors.New("a key rotation needs a sequence number, the old key and the new key")
	case s.From == s.To:
		return errors.New("a signing key cannot be rotated to itself")
	case (s.Revision == 0) != s.Head.IsZero():
		return fmt.Errorf("the key rotation's policy revision %d and hash %.12s are inconsistent", s.Revision, s.Head)
	}
	return nil
}

// lineage holds the keys that a follower trusts: those that it was given, and their successors.
type lineage struct {
	anchors Trust
	links   []Succession // successions that were followed; their From keys no longer count
	raw     [][]byte     // the same, signed
}

// now returns the keys that count now.
func (l *lineage) now() Trust {
	t := l.anchors
	t.Control = slices.DeleteFunc(l.all(), func(k PublicKey) bool { return l.after(k) != nil })
	return t
}

// all returns the keys that count now or counted earlier.
func (l *lineage) all() []PublicKey {
	keys := slices.Clone(l.anchors.Control)
	for i := range l.links {
		keys = slicesx.AppendUnique(keys, l.links[i].To)
	}
	return keys
}

// after returns the succession that replaced a key; nil if the key still counts.
func (l *lineage) after(k PublicKey) *Succession {
	return slicesx.FindPointer(l.links, func(s *Succession) bool { return s.From == k })
}

// next reports whether a succession can be followed, which it can if From counts now.
func (l *lineage) next(s *Succession) (bool, error) {
	if old := l.after(s.From); old != nil {
		if *old != *s {
			return false, fmt.Errorf("signing key %s was already replaced by %s, but this rotation names %s: %w", s.From.id, old.To.id, s.To.id, ErrForked)
		}
		return false, nil
	}
	if !slices.Contains(l.all(), s.From) {
		return false, nil // from before the given keys, or of another control plane
	}
	if l.after(s.To) != nil {
		return false, fmt.Errorf("signing key %s was retired and cannot be used again: %w", s.To.id, ErrForked)
	}
	if len(l.links) >= MaxSuccessions {
		return false, fmt.Errorf("cannot trust signing key %s, because the limit of %d key rotations has been reached", s.To.id, MaxSuccessions)
	}
	return true, nil
}

// kept refuses stored data that a key signed after it was replaced.
func (l *lineage) kept(by PublicKey, revision uint64, head Hash) error {
	s := l.after(by)
	if s == nil || revision < s.Revision || revision == s.Revision && head == s.Head {
		return nil
	}
	return fmt.Errorf("%w: policy revision %d is signed by key %s, which was retired after revision %d", ErrSignature, revision, by.id, s.Revision)
}

func (l *lineage) keptState(data []byte) (State, PublicKey, error) {
	s, by, err := openState(data, l.all(), time.Time{})
	if err == nil {
		err = l.kept(by, s.Revision, s.Head)
	}
	if err != nil {
		return State{}, PublicKey{}, err
	}
	return s, by, nil
}

func (l *lineage) keptOrder(data []byte) (Order, Hash, PublicKey, error) {
	o, head, by, err := openOrder(data, l.all(), time.Time{})
	if err == nil {
		err = l.kept(by, o.Revision, head)
	}
	if err != nil {
		return Order{}, Hash{}, PublicKey{}, err
	}
	return o, head, by, nil
}

// Trust returns the keys whose signatures count now. It is safe for concurrent use.
func (f *Follower) Trust() Trust { return *f.trust.Load() }

// Keys returns all keys that count now or counted earlier, since their earlier signatures stay
// valid.
func (f *Follower) Keys() []PublicKey { return f.line.all() }

// Follow replaces trusted keys by their successors, as far as data, a signed list of
// [Successions], leads. followed reports whether anything changed. The caller should then
// request a full state and call Persist. Successions that cannot be verified are ignored.
// [ErrForked] means that a key has two successors. [ErrRollback] means that a succession is
// older than the current state, so the control plane has lost a part of its ledger. Successions
// that were followed before stay.
func (f *Follower) Follow(data []byte) (followed bool, err error) {
	var list Successions
	if err := json.Unmarshal(data, &list, json.RejectUnknownMembers(true)); err != nil {
		return false, fmt.Errorf("cannot apply the signing key rotations: %w: %w", ErrMalformed, err)
	}
	if len(list.Successions) > MaxSuccessions {
		return false, fmt.Errorf("the list of key rotations is %w: it has %d entries, but the limit is %d", ErrMalformed, len(list.Successions), MaxSuccessions)
	}
	followed, err = f.follow(list, false)
	if err != nil {
		err = fmt.Errorf("cannot apply the signing key rotations: %w", err)
	}
	return followed, err
}

// follow processes the successions of a list, in any order. Those loaded from disk (kept) were
// compared with the state when they arrived.
func (f *Follower) follow(list Successions, kept bool) (followed bool, err error) {
	var links []Succession
	var signed [][]byte
	for _, raw := range list.Successions {
		s, e := OpenSuccession(raw)
		if e != nil {
			err = errors.Join(err, e)
			continue
		}
		links, signed = append(links, s), append(signed, raw)
	}
	done := make([]bool, len(links))
	for again := true; again; {
		again = false
		for i := range links {
			s := &links[i]
			if done[i] {
				continue
			}
			take, e := f.line.next(s)
			if take && !kept && s.From == f.by && (s.Revision < f.state.Revision || s.Revision == f.state.Revision && s.Head != f.state.Head) {
				take, e = false, fmt.Errorf("signing key %s was retired after policy revision %d, but has signed revision %d, which is active on this gateway: %w", s.From.id, s.Revision, f.state.Revision, ErrRollback)
			}
			if e != nil {
				done[i], err = true, errors.Join(err, e)
			}
			if take {
				f.line.links, f.line.raw = append(f.line.links, *s), append(f.line.raw, slices.Clone(signed[i]))
				done[i], followed, again = true, true, true
			}
		}
	}
	if followed {
		t := f.line.now()
		f.trust.Store(&t)
		f.unkeptLinks = true
	}
	return followed, err
}

// The successions are stored twice, like the state.
const (
	linksFile = "successions.json"
	linksCopy = "successions.copy.json"
)

// loadLinks follows the stored successions again. If the two files differ, it follows both: one
// was written just before the process ended.
func (f *Follower) loadLinks() {
	t := f.line.now()
	f.trust.Store(&t)
	read, good := 0, 0
	for _, name := range []string{linksFile, linksCopy} {
		data, err := os.ReadFile(f.path(name))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		read++
		var list Successions
		if err == nil {
			err = json.Unmarshal(data, &list, json.RejectUnknownMembers(true))
		}
		if err == nil {
			_, err = f.follow(list, true)
		}
		if err != nil {
			f.setAside(name, err)
			continue
		}
		good++
	}
	// If a succession is lost, a withdrawn key would count again.
	f.lost = f.lost || read > 0 && good == 0
	if f.unkeptLinks = read > 0 && good < 2 && len(f.line.links) > 0; f.unkeptLinks {
		w := Write{dir: f.dir, successions: Successions{f.line.raw}}
		err := w.writeSuccessions()
		f.unkeptLinks = err != nil
		if err != nil {
			f.note("cannot rewrite the file of signing key rotations: %w", err)
		}
	}
}

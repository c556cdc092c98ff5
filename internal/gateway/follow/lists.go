package follow

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"andon/correction"
	"andon/internal/domain/effect"
	named "andon/internal/lib/list"
	"andon/order"
)

// listStore holds the content of named lists: in memory, and on disk in files named by their
// digest. An order comes into force at once, except for lists that are not complete here yet:
//
//   - A new list is fetched. Until it is complete, corrections that refer to it are not in
//     force, and heartbeats report that.
//   - A changed list stays in force in its old version until the new one is complete.
//   - If a gateway cannot read a list when it starts, then until the list is fetched every
//     caller counts as listed where the list restricts, and none where it exempts: see
//     correction.Lost.
//
// The agent's goroutine decides which content is in force, and enforces the same order again
// when a list is complete. Another goroutine fetches lists, and waits for the bus and the
// disk.
type listStore struct {
	dir  string
	log  *slog.Logger
	wake chan struct{}

	mu       sync.Mutex
	want     []order.ListRef // of the order in force
	inForce  Lists
	volumes  map[order.Hash]*volume
	progress map[order.Hash]progress // of wanted lists that are not complete
}

// volume is the content of a list in memory.
type volume struct {
	set      *named.Set
	manifest named.Manifest
}

// progress is the state of fetching a list.
type progress struct {
	percent int
	trouble string // why it fails
	lost    bool   // the control plane no longer has the list
}

// Lists is the content of the named lists in force, by name. It is never changed.
type Lists map[string]heldList

// heldList is the content in force under one name; volume is nil if the content is lost.
type heldList struct {
	digest order.Hash
	*volume
}

func newListStore(dir string, log *slog.Logger) *listStore {
	return &listStore{dir: filepath.Join(dir, "lists"), log: log, wake: make(chan struct{}, 1),
		volumes: map[order.Hash]*volume{}, progress: map[order.Hash]progress{}}
}

// open reads the stored lists when the gateway starts.
func (l *listStore) open(refs []order.ListRef) {
	if err := os.MkdirAll(l.dir, 0o700); err != nil {
		l.log.Error("cannot create the folder for caller lists, so lists cannot be fetched or stored", "error", err)
	}
	for _, ref := range refs {
		v, err := l.read(ref, nil)
		if err != nil {
			l.log.Error("cannot read a stored caller list; until it is fetched again, restrictions that use the list apply to everyone, and its exemptions to no one", "list", ref.Name, "error", err)
			continue
		}
		l.volumes[ref.Digest] = v
	}
}

func (l *listStore) path(digest order.Hash) string { return filepath.Join(l.dir, digest.String()) }

// read reads a list from disk, and checks it against the order's digest. If m is given, it
// reads slowly, so that requests are not delayed.
func (l *listStore) read(ref order.ListRef, m named.Manifest) (*volume, error) {
	f, err := os.Open(l.path(ref.Digest))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var in io.Reader = f
	check := &checked{r: f, m: m, sum: sha256.New()}
	if m != nil {
		in = check
	}
	set, err := named.Decode(in)
	if err != nil {
		return nil, err
	}
	v := &volume{set, m}
	if m == nil {
		v.manifest = set.Manifest()
	}
	switch {
	case order.Hash(v.manifest.Digest()) != ref.Digest, m != nil && check.n != len(m):
		return nil, errors.New("the content of the caller list does not match its digest")
	case set.Dimension() != ref.Dimension || int64(set.Len()) != ref.Entries:
		return nil, fmt.Errorf("the caller list has %d %s, but the policy expects %d %s", set.Len(), set.Dimension(), ref.Entries, ref.Dimension)
	}
	return v, nil
}

// checked compares chunks with their hashes while they are read. It sleeps after every 32 KiB,
// so that requests get the processor. Calling runtime.Gosched would not suffice: the kernel
// lets a thread that never sleeps run for milliseconds.
type checked struct {
	r    io.Reader
	m    named.Manifest
	sum  hash.Hash
	n    int // number of verified chunks
	have int // bytes read of the next chunk
}

func (c *checked) Read(p []byte) (int, error) {
	if c.n == len(c.m) {
		return c.r.Read(p) // the end, or excess data
	}
	rest()
	p = p[:min(len(p), littleBytes, c.m[c.n].Size-c.have)]
	n, err := c.r.Read(p)
	c.sum.Write(p[:n])
	if c.have += n; c.have < c.m[c.n].Size {
		return n, err
	}
	if [sha256.Size]byte(c.sum.Sum(nil)) != c.m[c.n].Hash {
		return n, fmt.Errorf("chunk %d of the caller list does not match its hash", c.n)
	}
	c.sum.Reset()
	c.have = 0
	c.n++
	return n, err
}

// littleBytes is how much is processed between two pauses.
const littleBytes = 32 << 10

func rest() { time.Sleep(1600 * time.Microsecond) }

// resolve returns the content to enforce for each list in refs. before is what is in force
// now; nil at the start.
func (l *listStore) resolve(refs []order.ListRef, before *InForce) Lists {
	l.mu.Lock()
	defer l.mu.Unlock()
	held := make(Lists, len(refs))
	for _, ref := range refs {
		if v := l.volumes[ref.Digest]; v != nil {
			held[ref.Name] = heldList{ref.Digest, v}
			continue
		}
		var old heldList
		had := false
		if before != nil {
			old, had = before.Lists[ref.Name]
		}
		switch {
		case had && (old.volume == nil || old.set.Dimension() == ref.Dimension):
			held[ref.Name] = old
		case before == nil, l.progress[ref.Digest].lost:
			held[ref.Name] = heldList{}
		}
	}
	return held
}

// Policy returns the lists for compiling a policy; nil if there are none.
func (held Lists) Policy() correction.Lists {
	if len(held) == 0 {
		return nil
	}
	out := make(correction.Lists, len(held))
	for name, h := range held {
		if out[name] = correction.Lost; h.volume != nil {
			out[name] = h.set
		}
	}
	return out
}

// LacksCurrent reports whether a correction uses one of a policy's lists whose current content is not held.
func (held Lists) LacksCurrent(c *correction.Correction, refs []order.ListRef) bool {
	return slices.ContainsFunc(refs, func(ref order.ListRef) bool {
		return !held.isCurrent(ref) && slices.Contains(effect.ListNames(c), ref.Name)
	})
}

func (held Lists) isCurrent(ref order.ListRef) bool {
	return held[ref.Name].volume != nil && held[ref.Name].digest == ref.Digest
}

// LacksAny reports whether a list that a correction names is lost or has not arrived yet.
func (held Lists) LacksAny(c *correction.Correction) bool {
	return slices.ContainsFunc(effect.ListNames(c), func(name string) bool { return held[name].volume == nil })
}

// wanted sets the lists of the order in force. Incomplete ones are fetched, and those that are
// no longer needed are removed from memory.
func (l *listStore) wanted(refs []order.ListRef, held Lists) {
	l.mu.Lock()
	l.want, l.inForce = refs, held
	needed := map[order.Hash]bool{}
	for _, ref := range refs {
		needed[ref.Digest] = true
	}
	maps.DeleteFunc(l.progress, func(d order.Hash, _ progress) bool { return !needed[d] })
	for _, h := range held {
		needed[h.digest] = true
	}
	maps.DeleteFunc(l.volumes, func(d order.Hash, _ *volume) bool { return !needed[d] })
	l.mu.Unlock()
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// report returns what the next heartbeat reports about lists.
func (l *listStore) report(held Lists) map[string]order.ListHeld {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.want) == 0 {
		return nil
	}
	out := make(map[string]order.ListHeld, len(l.want))
	for _, ref := range l.want {
		var r order.ListHeld
		if h, ok := held[ref.Name]; ok {
			r.Digest, r.Lost = h.digest, h.volume == nil
		}
		if r.Digest != ref.Digest {
			p := l.progress[ref.Digest]
			r.Loading, r.Percent, r.Error = ref.Digest, p.percent, p.trouble
		}
		out[ref.Name] = r
	}
	return out
}

// sameLists reports whether both hold the same content under the same names.
func sameLists(a, b Lists) bool { return maps.Equal(a, b) }

// tidy deletes the files of lists that are no longer needed.
func (l *listStore) tidy(needed map[order.Hash]bool) {
	entries, err := os.ReadDir(l.dir)
	if err != nil {
		l.log.Warn("cannot delete unused caller lists from disk", "error", err)
		return
	}
	keep := map[string]bool{}
	for d := range needed {
		keep[d.String()] = true
	}
	for _, e := range entries {
		if keep[e.Name()] {
			continue
		}
		if err := os.RemoveAll(filepath.Join(l.dir, e.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
			l.log.Warn("cannot delete an unused caller list from disk", "error", err)
		}
	}
}

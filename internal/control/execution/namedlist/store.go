package namedlist

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"sync"

	named "andon/internal/lib/list"
	"andon/internal/lib/store"
	"andon/order"
)

// contents has the contents of named lists, each version under its digest:
//
//	DIGEST           the chunks, one after the other
//	DIGEST.manifest  their hashes; the digest is the manifest's hash
//
// Both are durable before the ledger refers to them, and deleted once it no longer does.
// Files left behind by a crash are deleted at the next start. The disk is not trusted:
// a whole chunk is verified before it is sent, and a gateway verifies the pieces that it gets.
type contents struct {
	Files store.Store   // nil: named lists are disabled
	Turn  chan struct{} // held by the one command that changes lists

	reading sync.Mutex // held while a list is read to check single entries

	mu      sync.RWMutex
	volumes map[order.Hash]*content
}

// content is one version of a list.
type content struct {
	encoded  []byte // the manifest
	manifest named.Manifest
	offsets  []int64
	lost     error // why it cannot be read; nil: it can

	pseudonyms pseudonyms // kept only in memory
}

const (
	ManifestSuffix = ".manifest"
)

func newStore(files store.Store) *contents {
	return &contents{Files: files, Turn: make(chan struct{}, 1), volumes: map[order.Hash]*content{}}
}

// open loads the manifests of lists, and deletes all other files. It returns an error if
// the folder cannot be used.
func (s *contents) open(lists []order.ListRef) error {
	if s.Files == nil {
		for _, l := range lists {
			s.volumes[l.Digest] = &content{lost: errors.New("no folder for lists is configured")}
		}
		return nil
	}
	if err := store.EnsureFolder(s.Files); err != nil {
		return fmt.Errorf("cannot create the folder for caller lists: %w", err)
	}
	names := make([]string, len(lists))
	for i, l := range lists {
		names[i] = l.Digest.String() + ManifestSuffix
	}
	manifests, failed := store.ReadIntact(s.Files, names)
	files, err := s.Files.List("")
	if err = cmp.Or(failed, err); err != nil {
		return fmt.Errorf("cannot read the caller lists: %w", err)
	}
	sizes := map[string]int64{}
	for _, f := range files {
		sizes[f.Name] = f.Size
	}
	for i, l := range lists {
		s.volumes[l.Digest] = parseContent(l, manifests[names[i]], sizes[l.Digest.String()])
	}
	return s.clear(lists)
}

// parseContent parses a manifest, and checks the size of its content.
func parseContent(l order.ListRef, data []byte, size int64) *content {
	if data == nil {
		return &content{lost: errors.New("the list's manifest file is missing or unreadable")}
	}
	m, err := named.ParseManifest(data, named.Digest(l.Digest))
	if err != nil {
		return &content{lost: err}
	}
	v := newContent(m)
	if size != m.Size() {
		v.lost = fmt.Errorf("the list file has %d bytes instead of the expected %d", size, m.Size())
	}
	return v
}

func newContent(m named.Manifest) *content {
	v := &content{encoded: m.Encode(), manifest: m}
	at := int64(0)
	for _, c := range m {
		v.offsets = append(v.offsets, at)
		at += int64(c.Size)
	}
	return v
}

// clear deletes all contents except those of lists. Callers that change lists hold Turn.
func (s *contents) clear(lists []order.ListRef) error {
	if s.Files == nil {
		return nil
	}
	keep := map[string]bool{}
	for _, l := range lists {
		keep[l.Digest.String()] = true
	}
	s.mu.Lock()
	for d := range s.volumes {
		if !keep[d.String()] {
			delete(s.volumes, d)
		}
	}
	s.mu.Unlock()
	entries, err := s.Files.List("")
	if err != nil {
		return fmt.Errorf("cannot delete unused list files: %w", err)
	}
	var errs []error
	for _, e := range entries {
		if !keep[strings.TrimSuffix(e.Name, ManifestSuffix)] && !strings.HasSuffix(e.Name, namesSuffix) {
			errs = append(errs, s.Files.Remove(e.Name))
		}
	}
	return errors.Join(errs...)
}

// Put stores a set durably, and returns its reference without a name.
func (s *contents) Put(set *named.Set) (order.ListRef, error) {
	v := newContent(set.Manifest())
	digest := order.Hash(v.manifest.Digest())
	if s.Files == nil {
		return order.ListRef{}, errors.New("cannot store the list, because no folder for lists is configured")
	}
	_, err := s.set(digest) // Intact content may be in use, so it is not written again.
	if err != nil && !store.IsUnavailable(err) {
		err = store.WriteLarge(s.Files, digest.String(), set)
	}
	if err == nil {
		err = s.Files.Write(digest.String()+ManifestSuffix, v.encoded)
	}
	if err != nil {
		return order.ListRef{}, fmt.Errorf("cannot store the list: %w", err)
	}
	s.mu.Lock()
	s.volumes[digest] = v
	s.mu.Unlock()
	return order.ListRef{Dimension: set.Dimension(), Digest: digest, Entries: int64(set.Len()), Bytes: v.manifest.Size()}, nil
}

// Lost returns why a list's content cannot be read; nil if there is no known problem.
func (s *contents) Lost(digest order.Hash) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	v := s.volumes[digest]
	if v == nil {
		return fs.ErrNotExist
	}
	return v.lost
}

// answer returns the answer to a gateway's request for a part of a list. err is set if this
// detects that the content is lost, or if the store cannot be reached, in which case there is no answer.
func (s *contents) answer(q order.ListRequest) (data []byte, err error) {
	s.mu.RLock()
	v := s.volumes[q.Digest]
	s.mu.RUnlock()
	switch {
	case v == nil, q.Chunk < 0 || v.lost == nil && q.Chunk > len(v.manifest):
		return []byte{byte(order.ListUnknown)}, nil
	case v.lost != nil:
		return []byte{byte(order.ListLost)}, nil
	case q.Chunk == 0:
		return append([]byte{byte(order.ListPart)}, v.encoded...), nil
	}
	c := v.manifest[q.Chunk-1]
	from, size := 0, c.Size
	if q.Length > 0 {
		from = min(max(q.Offset, 0), c.Size)
		size = min(q.Length, c.Size-from)
	}
	part, err := s.Files.ReadRange(q.Digest.String(), v.offsets[q.Chunk-1]+int64(from), int64(size))
	if store.IsUnavailable(err) {
		return nil, err
	}
	if err == nil && len(part) < size {
		err = io.ErrUnexpectedEOF
	}
	if err == nil && size == c.Size && sha256.Sum256(part) != c.Hash { // a gateway that gets wrong pieces asks for the whole
		err = fmt.Errorf("chunk %d of the list file is damaged", q.Chunk)
	}
	if err == nil {
		return append([]byte{byte(order.ListPart)}, part...), nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.volumes[q.Digest] != v { // deleted while it was read
		return []byte{byte(order.ListUnknown)}, nil
	}
	s.volumes[q.Digest] = &content{lost: err}
	return []byte{byte(order.ListLost)}, err
}

// set reads the whole content of a list.
func (s *contents) set(digest order.Hash) (*named.Set, error) {
	if err := s.Lost(digest); err != nil {
		return nil, fmt.Errorf("%w: %w", store.ErrDamaged, err)
	}
	return s.ReadSet(digest.String(), digest)
}

// ReadSet reads the content of a list from a file, and verifies it.
func (s *contents) ReadSet(name string, digest order.Hash) (*named.Set, error) {
	set, err := store.ReadLarge(s.Files, name, named.Decode)
	if err == nil && order.Hash(set.Manifest().Digest()) != digest {
		err = fmt.Errorf("%w: the list does not match its checksum", store.ErrDamaged)
	}
	if err != nil {
		return nil, err
	}
	return set, nil
}

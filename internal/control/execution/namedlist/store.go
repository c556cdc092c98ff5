package namedlist

import (
	"bufio"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"andon/internal/lib/durable"
	named "andon/internal/lib/list"
	"andon/order"
)

// store has the contents of named lists, each version under its digest:
//
//	DIGEST           the chunks, one after the other
//	DIGEST.manifest  their hashes; the digest is the manifest's hash
//
// Both are durable before the ledger refers to them, and deleted once it no longer does.
// Files left behind by a crash are deleted at the next start. The disk is not trusted:
// a whole chunk is verified before it is sent, and a gateway verifies the pieces that it gets.
type store struct {
	Dir  string        // "": named lists are disabled
	Turn chan struct{} // held by the one command that changes lists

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

func newStore(dir string) *store {
	return &store{Dir: dir, Turn: make(chan struct{}, 1), volumes: map[order.Hash]*content{}}
}

func (s *store) Path(digest order.Hash) string { return filepath.Join(s.Dir, digest.String()) }

// open loads the manifests of lists, and deletes all other files. It returns an error if
// the folder cannot be used.
func (s *store) open(lists []order.ListRef) error {
	if s.Dir == "" {
		for _, l := range lists {
			s.volumes[l.Digest] = &content{lost: errors.New("no folder for lists is configured")}
		}
		return nil
	}
	if err := os.MkdirAll(s.Dir, 0o700); err != nil {
		return fmt.Errorf("cannot create the folder for caller lists: %w", err)
	}
	for _, l := range lists {
		s.volumes[l.Digest] = s.load(l)
	}
	return s.clear(lists)
}

// load reads a manifest, and checks the size of its content.
func (s *store) load(l order.ListRef) *content {
	data, err := os.ReadFile(s.Path(l.Digest) + ManifestSuffix)
	if err != nil {
		return &content{lost: err}
	}
	m, err := named.ParseManifest(data, named.Digest(l.Digest))
	if err != nil {
		return &content{lost: err}
	}
	v := newContent(m)
	info, err := os.Stat(s.Path(l.Digest))
	if err == nil && info.Size() != m.Size() {
		err = fmt.Errorf("the list file has %d bytes instead of the expected %d", info.Size(), m.Size())
	}
	v.lost = err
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
func (s *store) clear(lists []order.ListRef) error {
	if s.Dir == "" {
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
	entries, err := os.ReadDir(s.Dir)
	if err != nil {
		return fmt.Errorf("cannot delete unused list files: %w", err)
	}
	var errs []error
	for _, e := range entries {
		if !keep[strings.TrimSuffix(e.Name(), ManifestSuffix)] && !strings.HasSuffix(e.Name(), namesSuffix) {
			errs = append(errs, os.RemoveAll(filepath.Join(s.Dir, e.Name())))
		}
	}
	return errors.Join(errs...)
}

// Put stores a set durably, and returns its reference without a name.
func (s *store) Put(set *named.Set) (order.ListRef, error) {
	v := newContent(set.Manifest())
	digest := order.Hash(v.manifest.Digest())
	if s.Dir == "" {
		return order.ListRef{}, errors.New("cannot store the list, because no folder for lists is configured")
	}
	err := s.write(digest.String(), func(w io.Writer) error {
		_, err := set.WriteTo(w)
		return err
	})
	if err == nil {
		err = s.write(digest.String()+ManifestSuffix, func(w io.Writer) error {
			_, err := w.Write(v.encoded)
			return err
		})
	}
	if err != nil {
		return order.ListRef{}, fmt.Errorf("cannot store the list: %w", err)
	}
	s.mu.Lock()
	s.volumes[digest] = v
	s.mu.Unlock()
	return order.ListRef{Dimension: set.Dimension(), Digest: digest, Entries: int64(set.Len()), Bytes: v.manifest.Size()}, nil
}

// write creates a file durably. On error there is no file of that name.
func (s *store) write(name string, content func(io.Writer) error) error {
	path := filepath.Join(s.Dir, name)
	f, err := durable.Create(path, 0o600)
	if err != nil {
		return err
	}
	defer f.Discard()
	b := bufio.NewWriterSize(f, 256<<10)
	if err := errors.Join(content(b), b.Flush()); err != nil {
		return err
	}
	return f.Commit()
}

// Lost returns why a list's content cannot be read; nil if there is no known problem.
func (s *store) Lost(digest order.Hash) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	v := s.volumes[digest]
	if v == nil {
		return fs.ErrNotExist
	}
	return v.lost
}

// answer returns the answer to a gateway's request for a part of a list. err is set if this
// detects that the content is lost.
func (s *store) answer(q order.ListRequest) (data []byte, err error) {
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
	data = make([]byte, 1+size)
	data[0] = byte(order.ListPart)
	f, err := os.Open(s.Path(q.Digest))
	if err == nil {
		_, err = f.ReadAt(data[1:], v.offsets[q.Chunk-1]+int64(from))
		f.Close()
	}
	if err == nil && size == c.Size && sha256.Sum256(data[1:]) != c.Hash { // a gateway that gets wrong pieces asks for the whole
		err = fmt.Errorf("chunk %d of the list file is damaged", q.Chunk)
	}
	if err == nil {
		return data, nil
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
func (s *store) set(digest order.Hash) (*named.Set, error) {
	if err := s.Lost(digest); err != nil {
		return nil, err
	}
	f, err := os.Open(s.Path(digest))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	set, err := named.Decode(f)
	if err == nil && order.Hash(set.Manifest().Digest()) != digest {
		err = errors.New("the list file does not match its checksum")
	}
	if err != nil {
		return nil, err
	}
	return set, nil
}

package postgres

import (
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"fmt"
	"math"
	"sync"

	"andon/internal/lib/store"
)

const (
	pieceSize = 256 << 10 // One transaction writes at most this much of a file.
	pageSize  = 8 << 20   // One query reads about this much of a file.
)

// fileStore implements store.Store.
type fileStore struct {
	source
	lane    *lane      // It is nil if the store is read-only.
	naming  sync.Mutex // It keeps a file from being changed between the two steps of an append.
	cleaned sync.Once
}

// version is the content of a file between two calls of Write.
type version struct {
	ID, Name string
	Size     int64
}

func (f *fileStore) deriveCipher(v version) cipher.AEAD {
	return f.db.sealer.deriveCipher("file", v.Name+"\x00"+v.ID)
}

// formatLabel returns the authenticated data of a piece or a size.
func formatLabel(kind string, n int64) []byte { return fmt.Append(nil, kind, n) }

// writePiece adds data to the end of a version. With publish, the version replaces the file of its name.
func (f *fileStore) writePiece(v *version, data []byte, publish bool) error {
	aead, size := f.deriveCipher(*v), v.Size+int64(len(data))
	err := f.lane.write(func(s *script) {
		var name *string
		if publish {
			name = &v.Name
			s.add("DELETE FROM andon_file WHERE name = ? AND id <> ?", v.Name, v.ID)
		}
		s.add(`INSERT INTO andon_file VALUES (?, ?, ?, ?, now())
			ON CONFLICT (id) DO UPDATE SET name = excluded.name, size = excluded.size, size_check = excluded.size_check, modified = now()`,
			v.ID, name, size, aead.Seal(nil, nil, nil, formatLabel("size", size)))
		if len(data) > 0 {
			s.add("INSERT INTO andon_piece VALUES (?, ?, ?)", v.ID, v.Size, aead.Seal(nil, nil, data, formatLabel("piece", v.Size)))
		}
	})
	if err != nil {
		return fmt.Errorf("cannot write %s: %w", v.Name, err)
	}
	v.Size = size
	return nil
}

func (f *fileStore) Write(name string, data []byte) (err error) {
	if err := store.CheckName(name); err != nil {
		return err
	}
	// Unfinished versions only take up space, so a failure to remove them is left to the next term.
	f.cleaned.Do(func() { _ = f.deleteWhere("name IS NULL") })
	v := version{ID: rand.Text(), Name: name}
	defer func() {
		if err != nil && v.Size > 0 {
			_ = f.deleteWhere("name IS NULL AND id = ?", v.ID)
		}
	}()
	for ; len(data) > pieceSize; data = data[pieceSize:] {
		if err := f.writePiece(&v, data[:pieceSize], false); err != nil {
			return err
		}
	}
	f.naming.Lock()
	defer f.naming.Unlock()
	return f.writePiece(&v, data, true)
}

func (f *fileStore) Append(name string, data []byte) (int64, error) {
	if err := store.CheckName(name); err != nil {
		return 0, err
	}
	f.naming.Lock()
	defer f.naming.Unlock()
	v, err := queryRow[version](f.lifetime, f.source, store.ErrNotFound, "SELECT id, name, size FROM andon_file WHERE name = $1", name)
	if errors.Is(err, store.ErrNotFound) {
		v, err = version{ID: rand.Text(), Name: name}, nil
	}
	for ; err == nil && len(data) > pieceSize; data = data[pieceSize:] {
		err = f.writePiece(&v, data[:pieceSize], true)
	}
	if err == nil {
		err = f.writePiece(&v, data, true)
	}
	return v.Size, err
}

func (f *fileStore) Remove(name string) error {
	if err := store.CheckName(name); err != nil {
		return err
	}
	f.naming.Lock()
	defer f.naming.Unlock()
	return f.deleteWhere("name = ?", name)
}

func (f *fileStore) deleteWhere(condition string, args ...any) error {
	return f.lane.write(func(s *script) { s.add("DELETE FROM andon_file WHERE "+condition, args...) })
}

func (f *fileStore) List(prefix string) ([]store.Info, error) {
	return queryRows[store.Info](f.lifetime, f.source, "SELECT name, size, modified FROM andon_file WHERE name >= $1 AND starts_with(name, $1) ORDER BY name", prefix)
}

func (f *fileStore) Read(name string) ([]byte, error) { return f.ReadRange(name, 0, math.MaxInt64) }

func (f *fileStore) ReadRange(name string, offset, length int64) ([]byte, error) {
	if offset < 0 || length < 0 {
		return nil, fmt.Errorf("cannot read %s at a negative offset or length", name)
	}
	end := offset + min(length, math.MaxInt64-offset)
	var read *excerpt
	for from, restarts := offset, 0; restarts < 5; {
		pages, err := f.readExcerpts([]string{name}, from, from+min(end-from, pageSize))
		switch page := pages[name]; {
		case err != nil:
			return nil, err
		case page == nil:
			return nil, fmt.Errorf("cannot read %s: %w", name, store.ErrNotFound)
		case read == nil:
			read = page
		case page.ID != read.ID || page.Size < read.Size:
			read, from, restarts = nil, offset, restarts+1
			continue
		default:
			read.data = append(read.data, page.data...)
		}
		if from = offset + int64(len(read.data)); from >= min(end, read.Size) {
			return read.data, nil
		}
	}
	return nil, fmt.Errorf("cannot read %s, because it keeps being replaced; try again", name)
}

func (f *fileStore) ReadMany(names []string) (map[string][]byte, error) {
	excerpts, err := f.readExcerpts(names, 0, math.MaxInt64)
	files := make(map[string][]byte, len(excerpts))
	for name, e := range excerpts {
		files[name] = e.data
	}
	return files, err
}

// excerpt is a range of bytes from one version of a file.
type excerpt struct {
	version
	data []byte
}

// readExcerpts reads the bytes between from and to of each file that exists, in one query.
func (f *fileStore) readExcerpts(names []string, from, to int64) (map[string]*excerpt, error) {
	for _, name := range names {
		if err := store.CheckName(name); err != nil {
			return nil, err
		}
	}
	type row struct {
		ID, Name    string
		Size, Start int64
		SizeCheck   []byte
		Pieces      [][]byte
	}
	rows, err := queryRows[row](f.lifetime, f.source, `
		SELECT id, name, size, first, size_check, ARRAY(SELECT sealed FROM andon_piece WHERE file = id AND start >= first AND start < $3 ORDER BY start)
		FROM andon_file, LATERAL (SELECT coalesce(max(start), 0) FROM andon_piece WHERE file = id AND start <= $2) AS p (first)
		WHERE name = ANY ($1)`, names, from, to)
	if err != nil {
		return nil, err
	}
	excerpts := make(map[string]*excerpt, len(rows))
	for _, r := range rows {
		v := version{r.ID, r.Name, r.Size}
		aead, data := f.deriveCipher(v), []byte{}
		_, err := aead.Open(nil, nil, r.SizeCheck, formatLabel("size", r.Size))
		for i := 0; i < len(r.Pieces) && err == nil; i++ {
			var piece []byte
			piece, err = aead.Open(nil, nil, r.Pieces[i], formatLabel("piece", r.Start+int64(len(data))))
			data = append(data, piece...)
		}
		low, high := min(from, r.Size)-r.Start, min(to, r.Size)-r.Start
		if err != nil || low < 0 || high > int64(len(data)) {
			return nil, fmt.Errorf("cannot decrypt %s: %w; restore the database from a backup", r.Name, store.ErrDamaged)
		}
		excerpts[r.Name] = &excerpt{v, data[low:high]}
	}
	return excerpts, nil
}

package store

import (
	"bufio"
	"cmp"
	"fmt"
	"io"

	"andon/internal/lib/durable"
)

// pieceBytes is how much of a large file one call carries, so that no call keeps the store busy for long.
const pieceBytes = 1 << 20

// WriteLarge writes a file without holding it in memory. This is atomic only in a Dir, so nothing may depend on the
// file until WriteLarge has returned.
func WriteLarge(s Store, name string, content io.WriterTo) error {
	writeTo := func(w io.Writer) error {
		buffer := bufio.NewWriterSize(w, pieceBytes)
		_, err := content.WriteTo(buffer)
		return cmp.Or(err, buffer.Flush())
	}
	if d, ok := s.(Dir); ok {
		return d.createFile(name, writeTo, (*durable.File).Commit)
	}
	if err := s.Write(name, nil); err != nil {
		return err
	}
	return writeTo(&stream{files: s, name: name})
}

// ReadLarge decodes a file without holding it in memory. If decode rejects the content, the error is ErrDamaged.
func ReadLarge[T any](s Store, name string, decode func(io.Reader) (T, error)) (T, error) {
	in := &stream{files: s, name: name}
	v, err := decode(bufio.NewReaderSize(in, pieceBytes))
	if err != nil {
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return v, cmp.Or(in.failed, err)
}

// stream reads or writes a file in pieces.
type stream struct {
	files  Store
	name   string
	offset int64
	failed error
}

func (s *stream) Write(data []byte) (int, error) {
	if _, err := s.files.Append(s.name, data); err != nil {
		return 0, err
	}
	return len(data), nil
}

func (s *stream) Read(into []byte) (int, error) {
	data, err := s.files.ReadRange(s.name, s.offset, int64(len(into)))
	s.offset, s.failed = s.offset+int64(len(data)), cmp.Or(s.failed, err)
	if err == nil && len(data) < len(into) {
		err = io.EOF
	}
	return copy(into, data), err
}

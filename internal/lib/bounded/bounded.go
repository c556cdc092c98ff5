// Package bounded reads files and standard input up to a size limit, so that a wrong file gives an
// error instead of exhausting the memory.
package bounded

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
)

// TooLargeError says that an input exceeds its size limit.
type TooLargeError struct {
	Name  string // of the file, or "standard input"
	Limit int    // in bytes
}

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("%s is larger than the limit of %s; check that it is the right file", e.Name, FormatLimit(e.Limit))
}

// FormatLimit formats a size in the largest unit that divides it.
func FormatLimit(bytes int) string {
	switch {
	case bytes%(1<<20) == 0:
		return strconv.Itoa(bytes>>20) + " MiB"
	case bytes%(1<<10) == 0:
		return strconv.Itoa(bytes>>10) + " KiB"
	}
	return strconv.Itoa(bytes) + " bytes"
}

// IsTooLarge reports whether err wraps a [*TooLargeError].
func IsTooLarge(err error) bool {
	_, ok := errors.AsType[*TooLargeError](err)
	return ok
}

// ReadAll reads an input of at most limit bytes, and does not decode it. It never truncates: a
// larger input gives a [*TooLargeError] with the name, and is not read to its end.
func ReadAll(name string, r io.Reader, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err != nil {
		return nil, err
	}
	if len(data) > limit {
		return nil, &TooLargeError{Name: name, Limit: limit}
	}
	return data, nil
}

// ReadFile is [ReadAll] for a file, which may be a pipe. It reads nothing of a regular file that is too large.
func ReadFile(name string, limit int) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err == nil && info.Mode().IsRegular() && info.Size() > int64(limit) {
		return nil, &TooLargeError{Name: name, Limit: limit}
	}
	return ReadAll(name, file, limit)
}

// ReadInput is [ReadFile] for a command's argument, in which "-" stands for standard input.
func ReadInput(name string, stdin io.Reader, limit int) ([]byte, error) {
	if name == "-" {
		return ReadAll("standard input", stdin, limit)
	}
	return ReadFile(name, limit)
}

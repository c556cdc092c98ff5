// Package keyfile reads files with a key, a certificate or a token as editors save them: with or without a
// byte-order mark, in UTF-8 or UTF-16.
package keyfile

import (
	"fmt"
	"log/slog"
	"sync/atomic"

	"andon/internal/lib/bounded"
	"andon/internal/lib/textfile"
)

// Log gets the warnings of CheckPrivate. Until a server sets it, they go to the default logger.
var Log atomic.Pointer[slog.Logger]

// MaxSize is the largest file that Read accepts, in bytes. It leaves room for a bundle of certificates.
const MaxSize = 16 << 20

// Read returns the text of a file in UTF-8. No error contains a part of the file.
func Read(path string) ([]byte, error) {
	data, err := bounded.ReadFile(path, MaxSize)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s, %w", path, err)
	}
	return text, nil
}

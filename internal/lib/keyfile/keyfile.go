// Package keyfile reads files with a key, a certificate or a token as editors save them: with or without a
// byte-order mark, in UTF-8 or UTF-16.
package keyfile

import (
	"log/slog"
	"sync/atomic"

	"andon/internal/lib/bounded"
	"andon/internal/lib/textfile"
)

// Log gets the warnings of CheckPrivate. Until a server sets it, they go to the default logger.
var Log atomic.Pointer[slog.Logger]

// MaxSize is the largest file that Read accepts, in bytes. It leaves room for a bundle of certificates.
const MaxSize = 16 << 20

// Read returns the text of a file in UTF-8. A file that is not text is returned unchanged, so that no error
// shows a byte of a secret; its parser then refuses it.
func Read(path string) ([]byte, error) {
	data, err := bounded.ReadFile(path, MaxSize)
	if err != nil {
		return nil, err
	}
	return Decode(data), nil
}

// Decode is Read for content that was read already.
func Decode(data []byte) []byte {
	if text, err := textfile.Decode(data); err == nil {
		return text
	}
	return data
}

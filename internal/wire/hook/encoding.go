package hook

import (
	"bytes"
	"io"

	"andon/internal/lib/textfile"
)

// convertToUTF8 returns a check in UTF-8, without a byte order mark. On Windows, Cursor and PowerShell send such a
// mark, and PowerShell may also send UTF-16.
func convertToUTF8(body []byte) []byte {
	if bytes.HasPrefix(body, []byte("{")) {
		return body // A check can be large, so do not copy it.
	}
	text, _ := io.ReadAll(textfile.NewLenientReader(bytes.NewReader(body))) // Reading from memory cannot fail.
	return bytes.TrimLeft(text, "\uFEFF")                                   // Each program in a pipeline may add a mark.
}

package scan

import "bytes"

// AppendText decodes a string that a Scanner has accepted, and appends it. quoted includes the
// quotes.
func AppendText(dst, quoted []byte) []byte {
	inside := quoted[1 : len(quoted)-1]
	if bytes.IndexByte(inside, '\\') < 0 {
		return append(dst, inside...)
	}
	return unescape(dst, inside)
}

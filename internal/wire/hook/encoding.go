package hook

import (
	"bytes"
	"encoding/binary"
	"unicode/utf16"
)

const byteOrderMark = "\uFEFF"

// convertToUTF8 returns a check in UTF-8, without a byte order mark. On Windows, Cursor and PowerShell send such a
// mark, and PowerShell may also send UTF-16.
func convertToUTF8(body []byte) []byte {
	order := findUTF16Order(body)
	if order != nil {
		units := make([]uint16, len(body)/2)
		for i := range units {
			units[i] = order.Uint16(body[2*i:])
		}
		body = []byte(string(utf16.Decode(units)))
	}
	return bytes.TrimLeft(body, byteOrderMark) // Each program in a pipeline may add one.
}

// findUTF16Order returns the byte order of JSON in UTF-16, or nil for any other text. JSON begins with an ASCII
// character, so a zero byte shows the order if there is no mark.
func findUTF16Order(body []byte) binary.ByteOrder {
	switch {
	case len(body) < 2 || len(body)%2 != 0:
		return nil
	case body[0] == 0xFF && body[1] == 0xFE, body[1] == 0:
		return binary.LittleEndian
	case body[0] == 0xFE && body[1] == 0xFF, body[0] == 0:
		return binary.BigEndian
	}
	return nil
}

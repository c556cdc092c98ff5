package wire

import (
	"bytes"
	"strings"
)

// Trouble is what an answer, an error or an event says has gone wrong at the provider.
type Trouble struct {
	Refusal string // why the model or the provider's filter refused, in the provider's terms and lower case; "": it did not
	Failed  bool   // it has an error that is neither a refusal nor the caller's fault
	Invalid bool   // it has an error that is the caller's fault
}

// Unspecified is the Refusal of a model that refuses without giving a category.
const Unspecified = "refusal"

// Refuse sets t.Refusal to a copy of the first category that is not empty.
func (t *Trouble) Refuse(categories ...string) {
	for _, c := range categories {
		if c != "" {
			t.Refusal = strings.Clone(strings.ToLower(c))
			return
		}
	}
}

// HasString reports whether data contains a JSON string, which is given with its quotes. A search stops wherever its
// first byte occurs, and JSON is full of quotes. So it first looks for the end of the string alone.
func HasString(data []byte, quoted string) bool {
	end := quoted[len(quoted)-len(`ab"`):]
	return bytes.Contains(data, []byte(end)) && bytes.Contains(data, []byte(quoted))
}

// Unusual reports whether data has end, the end of a JSON string, at a place where none of the usual
// values follows. It does not parse, and is fastest if end begins with a rare letter.
func Unusual(data []byte, end string, usual ...string) bool {
	for {
		_, after, found := bytes.Cut(data, []byte(end))
		if !found {
			return false
		}
		data = bytes.TrimLeft(after, ": \t\r\n")
		known := false
		for _, value := range usual {
			known = known || len(data) >= len(value) && string(data[:len(value)]) == value
		}
		if !known {
			return true
		}
	}
}

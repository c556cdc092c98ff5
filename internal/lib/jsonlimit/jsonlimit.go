// Package jsonlimit refuses JSON that has too many values, before it is decoded.
//
// A limit in bytes does not bound memory, because the three bytes "{}," can become a Go value of a kilobyte.
//
// Guarantees:
//   - Input that is too short to exceed a limit is not read at all, so ordinary requests take no second pass.
//   - Counting allocates nothing, takes linear time, and stops at the limit.
//   - It does not validate. The count is exact up to the first syntax error, where a decoder stops too.
package jsonlimit

import (
	"bytes"
	"fmt"

	"andon/internal/lib/words"
)

// Limit bounds the values in one JSON text. Every object, list, string, number, boolean and null is a value.
type Limit struct {
	values  int
	objects int // 0: objects count only as values
	depth   int // values that are nested more deeply are not counted; 0: all are

	allowsNumberLists bool // numbers in lists are not counted
}

var (
	// Document is for input that is decoded completely, such as a command or a hook's check.
	Document = Limit{values: 500_000, objects: 100_000}

	// Batch is for a list of documents, which may be a member of an object. Check each document before decoding it.
	Batch = Limit{values: 500_000, depth: 2}

	// ModelRequest is for a request to a model, whose token IDs and tensors the gateway does not decode.
	ModelRequest = Limit{values: 500_000, allowsNumberLists: true}
)

// Error says which limit an input exceeds.
type Error struct {
	limit int
	unit  string
}

// Error returns a phrase that can follow "has", such as "more than 500,000 JSON values".
func (e *Error) Error() string {
	return fmt.Sprintf("more than %s JSON %s", words.Number(int64(e.limit)), e.unit)
}

// Check returns an [*Error] if data exceeds the limit.
func (l Limit) Check(data []byte) error {
	// With its comma or its brackets, a value takes at least two bytes, and an object three.
	mayHaveTooManyValues := len(data) > 2*l.values
	mayHaveTooManyObjects := l.objects > 0 && len(data) >= 3*l.objects
	if !mayHaveTooManyValues && !mayHaveTooManyObjects {
		return nil
	}
	return l.count(data)
}

// count counts a member of an object at its name, so that it does not have to tell names from other strings.
func (l Limit) count(data []byte) error {
	var values, objects, depth int
	previous := byte(',') // the last byte that is no whitespace
	for i := 0; i < len(data); i++ {
		c := data[i]
		if c <= ' ' {
			continue
		}
		if l.depth == 0 || depth <= l.depth {
			beginsItem := (previous == ',' || previous == '[' || previous == '{') && c != ']' && c != '}'
			isNumber := c == '-' || '0' <= c && c <= '9'
			if beginsItem && !(isNumber && l.allowsNumberLists) {
				values++
			}
			if c == '{' || beginsItem && c == 'n' { // In a list of objects, null is decoded like {}.
				objects++
			}
		}
		if values > l.values {
			return &Error{limit: l.values, unit: "values"}
		}
		if l.objects > 0 && objects > l.objects {
			return &Error{limit: l.objects, unit: "objects"}
		}
		switch c {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			i = findClosingQuote(data, i)
		}
		previous = c
	}
	return nil
}

// findClosingQuote returns the offset of the quote that ends the string at data[open], or len(data) if there is none.
func findClosingQuote(data []byte, open int) int {
	for i := open; ; {
		distance := bytes.IndexByte(data[i+1:], '"')
		if distance < 0 {
			return len(data)
		}
		i += 1 + distance
		backslashes := 0
		for data[i-1-backslashes] == '\\' {
			backslashes++
		}
		if backslashes%2 == 0 {
			return i
		}
	}
}

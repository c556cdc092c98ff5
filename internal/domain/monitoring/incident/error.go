package incident

import (
	"fmt"
	"strings"

	"andon/correction"
	"andon/internal/lib/field"
	"andon/internal/lib/words"
)

// The codes of an Error.
const (
	CodeField    = "invalid_field" // a value is not allowed there
	CodeNotFound = "not_found"     // something that was named does not exist
	CodeState    = "out_of_order"  // not possible now: an earlier step is missing
	CodeFull     = "incident_full" // a limit is reached
)

// Error says what is wrong with an event, in which field, and what is allowed.
type Error struct {
	Code    string
	Field   string   // field of the event: "step.to"; "" for the whole event
	Detail  string   // quotes at most 64 bytes of the input
	Allowed []string // the allowed values, or the missing steps
	Hint    string   // what to do
	Value   string   // the rejected value, if it is not among Allowed
}

// Error returns "field: detail; allowed: a, b".
func (e *Error) Error() string {
	return (&correction.FieldError{Field: e.Field, Detail: e.Detail, Allowed: e.Allowed}).Error()
}

// WithValue sets the rejected value, so that a similar allowed one can be suggested.
func (e *Error) WithValue(value string) *Error {
	e.Value = value
	return e
}

func wrong(field, detail string, allowed ...string) *Error {
	return &Error{Code: CodeField, Field: field, Detail: detail, Allowed: allowed}
}

func notFound(what, id string) *Error {
	return &Error{Code: CodeNotFound, Detail: DescribeMissing(what, id)}
}

// DescribeMissing returns the message for an ID that names no record of a kind, or none that the reader may see.
func DescribeMissing(kind, id string) string {
	return "There is no " + kind + " " + words.QuoteInput(id) + ". Check the ID."
}

// refuseClosed returns the error for a change to a closed incident.
func refuseClosed(field, id string) *Error {
	return &Error{Code: CodeState, Field: field, Detail: "Incident " + id + " is closed, so it cannot be changed.", Hint: "Reopen the incident first: andon incidents reopen " + id}
}

// Limits of texts, in bytes.
const (
	MaxTitle  = 200
	MaxName   = 200  // of sources, types, subjects
	MaxReason = 4096 // of reasons and similar texts
	MaxText   = 64 << 10
)

// line checks a required text of one line.
func line(field, s string, limit int) error {
	if s == "" {
		return wrong(field, "This field is required.")
	}
	return optional(field, s, limit)
}

// optional checks an optional text of one line.
func optional(name, s string, limit int) error {
	if detail := field.Name(s, limit); detail != "" {
		return wrong(name, detail)
	}
	return nil
}

// text checks a required text of several lines.
func text(name, s string, limit int) error {
	if strings.TrimSpace(s) == "" {
		return wrong(name, "This field is required, because it is recorded in the audit log.")
	}
	if detail := field.Size(s, limit); detail != "" {
		return wrong(name, detail)
	}
	return nil
}

// lines checks a list of texts, each of one line.
func lines(field string, list []string, most, limit int) error {
	if len(list) > most {
		return wrong(field, fmt.Sprintf("The list has %d values, but the limit is %d.", len(list), most))
	}
	seen := map[string]bool{}
	for i, s := range list {
		at := fmt.Sprintf("%s[%d]", field, i)
		if err := line(at, s, limit); err != nil {
			return err
		}
		if seen[s] {
			return wrong(at, words.QuoteInput(s)+" is listed twice. Remove the duplicate.")
		}
		seen[s] = true
	}
	return nil
}

// oneOf checks that s is one of the allowed values.
func oneOf[S ~string](field string, s S, allowed []S) error {
	names := make([]string, len(allowed))
	for i, a := range allowed {
		if a == s {
			return nil
		}
		names[i] = string(a)
	}
	if s == "" {
		return wrong(field, "This field is required.", names...)
	}
	return wrong(field, words.QuoteInput(string(s))+" is not a valid value.", names...).WithValue(string(s))
}

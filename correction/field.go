package correction

import (
	"slices"
	"strings"

	"andon/internal/lib/words"
)

// FieldError says which field of a correction is wrong, why, and what is allowed instead.
// Trying the same input again never helps.
type FieldError struct {
	Field   string   // path from the correction: "params.limit", "scope.ips[3]"; "" means the whole correction
	Detail  string   // what is wrong and what to do; quotes at most 64 bytes of the input
	Allowed []string // the allowed values; nil if there is no fixed set
	Value   string   // the rejected value, if it is not among Allowed
	Code    string   // invalid_json or unknown_field if the structure is wrong; "" if only the meaning is
}

// Error returns "field: Detail. Allowed values: a, b".
// Error returns "field: detail; allowed: a, b".
func (e *FieldError) Error() string {
	var b strings.Builder
	if e.Field != "" {
		b.WriteString(e.Field)
		b.WriteString(": ")
	}
	b.WriteString(e.Detail)
	if len(e.Allowed) > 0 {
		b.WriteString(" Allowed values: ")
		b.WriteString(strings.Join(e.Allowed, ", "))
	}
	return b.String()
}

func wrong(field, detail string, allowed ...string) *FieldError {
	return &FieldError{Field: field, Detail: detail, Allowed: allowed}
}

// oneOf checks that got is one of the allowed values. what names the field in messages:
// "metric".
func oneOf(field, what, got string, allowed []string) *FieldError {
	if slices.Contains(allowed, got) {
		return nil
	}
	if got == "" {
		return wrong(field, "The "+what+" is missing.", allowed...)
	}
	return &FieldError{Field: field, Detail: words.QuoteInput(got) + " is not a valid " + what + ".", Allowed: allowed, Value: got}
}

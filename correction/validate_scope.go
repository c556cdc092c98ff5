package correction

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"andon/internal/lib/field"
)

// check validates one scope; field is "scope" or "except". bounded also checks the number of
// values.
func (s *Scope) check(field string, bounded bool) *FieldError {
	given := s.When != ""
	for i, l := range s.lists() {
		d, values := &dimensions[i], *l
		if values == nil {
			continue
		}
		given = true
		if len(values) == 0 {
			return wrong(field+"."+d.name, "is an empty list, which matches no request; give a value, or leave it out to match all")
		}
		if bounded && len(values) > MaxValues {
			return wrong(field+"."+d.name, fmt.Sprintf("has %d values, at most %d; longer ones are a named list", len(values), MaxValues))
		}
		for j, v := range values {
			if err := checkValue("", d.dim, v); err != nil {
				err.Field = fmt.Sprintf("%s.%s[%d]", field, d.name, j)
				return err
			}
		}
	}
	if s.Lists != nil {
		given = true
		if err := s.checkLists(field+".lists", bounded); err != nil {
			return err
		}
	}
	if s.Or != nil {
		switch {
		case field == "scope":
			return wrong(field+".or", "is for an except alone; make a correction for each scope")
		case len(s.Or) == 0:
			return wrong(field+".or", "is an empty list; leave it out")
		case bounded && len(s.Or) > MaxOr:
			return wrong(field+".or", fmt.Sprintf("has %d scopes; at most %d", len(s.Or), MaxOr))
		}
	}
	if s.Unknown != "" {
		if err := s.checkUnknown(field); err != nil {
			return err
		}
	}
	if s.All && given {
		return wrong(field+".all", "cannot be combined with conditions; give one or the other")
	}
	if !s.All && !given {
		return wrong(field, `no condition is given; write {"all": true} to reach everything`, scopeNames...)
	}
	if s.When != "" {
		if _, err := compileWhen(s.When); err != nil {
			return &FieldError{Field: field + ".when", Detail: err.Error(), Allowed: whenNames}
		}
	}
	return nil
}

// scopeNames are the names of the conditions that a scope can have.
var scopeNames = append(AllDims.names(), "when", "all")

// unknownNames are the dimensions for which a request may have no value.
var unknownNames = func() []string {
	var names []string
	for _, d := range dimensionTable {
		if d.unknown {
			names = append(names, d.name)
		}
	}
	return names
}()

func (s *Scope) checkLists(field string, bounded bool) *FieldError {
	if len(s.Lists) == 0 {
		return wrong(field, "is an empty list; name a list, or leave it out")
	}
	if bounded && len(s.Lists) > MaxScopeLists {
		return wrong(field, fmt.Sprintf("names %d lists; at most %d", len(s.Lists), MaxScopeLists))
	}
	for i, name := range s.Lists {
		if !isListName(name) {
			return wrong(fmt.Sprintf("%s[%d]", field, i), quote(name)+" is not a name of a list; give 1 to 64 of a-z, 0-9, dot, underscore and hyphen")
		}
	}
	return nil
}

func isListName(s string) bool {
	for i := range len(s) {
		if c := s[i]; (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '.' && c != '_' && c != '-' {
			return false
		}
	}
	return s != "" && len(s) <= MaxListName
}

// checkUnknown checks the rule for unknown values.
func (s *Scope) checkUnknown(field string) *FieldError {
	if field != "scope" {
		return wrong(field+".unknown", "an except never spares what is unknown; leave it out")
	}
	if err := oneOf(field+".unknown", "rule", s.Unknown, unknowns); err != nil {
		return err
	}
	for i, l := range s.lists() {
		if dimensions[i].unknown && len(*l) > 0 {
			return nil
		}
	}
	if len(s.Lists) > 0 {
		return nil
	}
	return wrong(field+".unknown", "says what to do with unknown values, but no dimension is given that can be unknown", unknownNames...)
}

// checkValue checks one value of a dimension.
func checkValue(path string, d dim, v string) *FieldError {
	switch {
	case v == "":
		return wrong(path, "is an empty text; an unknown value cannot be listed")
	case len(v) > MaxValueBytes:
		return wrong(path, fmt.Sprintf("has %d bytes; at most %d", len(v), MaxValueBytes))
	case !utf8.ValidString(v):
		return wrong(path, "is not valid UTF-8")
	}
	switch d {
	case dimIP:
		if _, err := field.ParsePrefix(v); err != nil {
			return wrong(path, err.Error())
		}
	case dimCountry:
		if country(v) == "" {
			return wrong(path, quote(v)+` is not an ISO 3166-1 alpha-2 code; write for example "DE"`)
		}
	case dimAttribute:
		if name, value, _ := strings.Cut(v, "="); name == "" || value == "" {
			return wrong(path, quote(v)+` is not of the form "name=value"`)
		}
	case dimNode, dimUseCase:
		if strings.HasPrefix(v, "/") || strings.HasSuffix(v, "/") || strings.Contains(v, "//") {
			return wrong(path, quote(v)+` has an empty segment; write "a" or "a/b"`)
		}
		if strings.Count(v, "/") >= MaxUseCaseDepth {
			return wrong(path, fmt.Sprintf("has more than %d segments", MaxUseCaseDepth))
		}
	}
	return nil
}

package console

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"andon/api/client"
)

// incidentForm is a form that was sent and could not be accepted. Its zero value is none. A page
// with several forms shows it again with what was written, so that nothing is lost.
type incidentForm struct {
	Act    string // which form
	Values url.Values
	Wrong  string // why it was not accepted
}

// Is reports whether it is the form for an act.
func (f incidentForm) Is(act string) bool { return f.Act == act && act != "" }

// Kept returns what was written into a field of the form for an act.
func (f incidentForm) Kept(act, name string) string {
	if f.Is(act) {
		return f.Values.Get(name)
	}
	return ""
}

// field is a field of a form.
type field struct {
	ID, Name, Label, Value string
	Options                []string // to choose from; nil: a text
	Need                   bool
}

// Exact reports whether the field takes names or ids, which a phone must not capitalise or correct.
func (x field) Exact() bool {
	switch x.Name {
	case "corrections", "evidence", "into", "name", "need_operators", "need_roles", "need_teams", "of", "operator", "owner", "user":
		return true
	}
	return false
}

// Field returns a field of the form for an act. now is its value, unless the form was sent.
func (f incidentForm) Field(act, name, label, now string, options ...[]string) field {
	x := field{ID: act + "-" + name, Name: name, Label: label, Value: now}
	if f.Is(act) {
		x.Value = f.Values.Get(name)
	}
	for _, some := range options {
		x.Options = append(x.Options, some...)
	}
	return x
}

// Must returns the field as one that has to be filled in.
func (x field) Must() field {
	x.Need = true
	return x
}

// correctable returns the problem of a command that can succeed if its form is changed; nil for
// any other result.
func correctable(err error) *client.Problem {
	var p *client.Problem
	if errors.As(err, &p) && (p.Status == http.StatusBadRequest || p.Status == http.StatusConflict || p.Status == http.StatusUnprocessableEntity) {
		return p
	}
	return nil
}

// explained says what is wrong, and what is possible instead.
func explained(p *client.Problem) string {
	text := sentence(p.Error())
	if len(p.Allowed) == 0 {
		return text
	}
	before := " Allowed values: "
	if p.Status == http.StatusConflict && !slices.Contains([]string{"to", "operator"}, p.Field) { // what has to be done first; those fields list values
		before = " Do this first: "
	}
	return text + before + sentence(strings.Join(p.Allowed, "; "))
}

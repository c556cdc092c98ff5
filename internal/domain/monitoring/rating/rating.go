// Package rating reads the ratings that applications and operators send.
package rating

import (
	"fmt"
	"regexp"
	"strings"

	"andon/internal/domain/monitoring/mark"
	"andon/internal/lib/words"
)

// Limits of one request.
const (
	MaxBatch     = 1000
	MaxBodyBytes = 512 << 10
	maxIDBytes   = 256
)

// The values of a rating.
const (
	Good = "good"
	Bad  = "bad"
)

// Rating is a verdict on one response.
type Rating struct {
	Request string `json:"request,omitempty"`                // the response's ID, or its header andon-request-id
	Rating  string `json:"rating,omitempty" enum:"good,bad"` // good or bad
	Name    string `json:"name,omitempty"`                   // keeps ratings from different sources apart; default: user
}

// Ratings is the body of a request, which has either one rating or a list.
type Ratings struct {
	Rating
	Ratings []Rating `json:"ratings,omitempty"` // up to 1,000 ratings, instead of the other fields
}

// Accepted is the response to a request.
type Accepted struct {
	Accepted int `json:"accepted"` // the number of valid ratings; those of unknown requests are dropped later
}

var validName = regexp.MustCompile(`^[a-z][a-z0-9_-]{0,31}$`)

// List returns the ratings with their names. If one is invalid, it returns none, and says why.
func (body *Ratings) List() (all []Rating, wrong string) {
	switch {
	case body.Ratings == nil:
		return []Rating{body.complete()}, body.complete().check()
	case body.Rating != Rating{}:
		return nil, "The request has both a single rating and a list of ratings. Send one or the other."
	case len(body.Ratings) == 0, len(body.Ratings) > MaxBatch:
		return nil, fmt.Sprintf("The request has %d ratings. Send between 1 and %d at a time.", len(body.Ratings), MaxBatch)
	}
	all = make([]Rating, len(body.Ratings))
	for i, r := range body.Ratings {
		all[i] = r.complete()
		if wrong := all[i].check(); wrong != "" {
			return nil, fmt.Sprintf("Rating %d is invalid, so none was accepted. %s", i+1, wrong)
		}
	}
	return all, ""
}

func (r Rating) complete() Rating {
	r.Request = strings.TrimSpace(r.Request)
	if r.Name == "" {
		r.Name = mark.DefaultName
	}
	return r
}

func (r Rating) check() (wrong string) {
	switch {
	case r.Request == "":
		return `The field "request" is missing. Send the response's ID, or its header andon-request-id.`
	case len(r.Request) > maxIDBytes || strings.ContainsFunc(r.Request, func(c rune) bool { return c <= ' ' || c > '~' }):
		return fmt.Sprintf(`The field "request" is not an ID, which has at most %d ASCII characters and no spaces.`, maxIDBytes)
	case r.Rating != Good && r.Rating != Bad:
		return fmt.Sprintf(`The rating is %q. Send "good" or "bad".`, words.Clip(r.Rating, 20))
	case !validName.MatchString(r.Name):
		return "The name is invalid. Use up to 32 lowercase letters, digits, hyphens and underscores, and begin with a letter."
	}
	return ""
}

// Data returns the fields of the signal that carries the rating.
func (r Rating) Data() map[string]string {
	return map[string]string{"id": r.Request, "rating": r.Rating, "name": r.Name}
}

// ReadData returns the rating in a signal's fields, and false if it is invalid.
func ReadData(data map[string]string) (Rating, bool) {
	r := Rating{Request: data["id"], Rating: data["rating"], Name: data["name"]}
	return r, r.check() == ""
}

package core

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/api/openapi"
	"andon/internal/control/state"
	"andon/internal/domain/monitoring/incident"
)

// Query is a request's query parameters, each given at most once.
type Query struct{ url.Values }

func BadQuery(name, detail string, allowed ...string) *api.Problem {
	p := api.NewProblem("invalid_query", detail)
	p.Field, p.Allowed = name, allowed
	return p
}

// checkQuery checks the query parameters against the route's declaration: unknown and repeated
// ones are refused, and for GET also values that are not allowed. Commands check values
// themselves, with their own error codes. An empty value counts as left out.
func (rt *Route) checkQuery(r *http.Request) error {
	if r.URL.RawQuery == "" || rt.OwnQuery {
		return nil
	}
	known := map[string]*openapi.Param{}
	for i, p := range rt.Params {
		if p.In == "query" {
			known[p.Name] = &rt.Params[i]
		}
	}
	q, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return BadQuery("", "The query string is not valid: "+err.Error()+".")
	}
	for name, values := range q {
		p := known[name]
		if p == nil {
			return BadQuery(api.Short(name), "This endpoint has no query parameter "+strconv.Quote(api.Short(name))+".", slices.Sorted(maps.Keys(known))...).WithNear(name)
		}
		if len(values) != 1 && !p.Many {
			return BadQuery(name, "The query parameter "+name+" appears more than once. Send it only once.")
		}
		for _, v := range values {
			if r.Method != http.MethodGet {
				break
			}
			if err := checkValue(p, v); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkValue(p *openapi.Param, v string) error {
	switch {
	case v == "":
		return nil
	case p.OneOf != nil:
		if !slices.Contains(p.OneOf, v) {
			return BadQuery(p.Name, strconv.Quote(api.Short(v))+" is not one of the allowed values.", p.OneOf...).WithNear(v)
		}
	case p.Type == "integer" && p.Max > 0:
		if n, err := strconv.Atoi(v); err != nil || n < p.Min || n > p.Max {
			return BadQuery(p.Name, fmt.Sprintf("%s is not valid. Use a number from %d to %d.", strconv.Quote(api.Short(v)), p.Min, p.Max))
		}
	case p.Type == "integer":
		if _, err := strconv.ParseUint(v, 10, 64); err != nil {
			return BadQuery(p.Name, strconv.Quote(api.Short(v))+" is not valid. Use a whole number that is 0 or greater.")
		}
	case p.Max == 0 && p.Name == "q": // Spaces around the words of a search do not matter.
		return api.CheckLine(p.Name, strings.Trim(v, " "), 512)
	case p.Max == 0:
		return api.CheckLine(p.Name, v, 512)
	}
	return nil
}

// Query returns the query parameters, which the route's declaration has checked.
func (cl *Call) Query() Query { return Query{cl.R.URL.Query()} }

// Number returns a whole number; without is the default.
func (q Query) Number(name string, without int) int {
	if n, err := strconv.Atoi(q.Get(name)); err == nil {
		return n
	}
	return without
}

// Time returns a time in RFC 3339, in UTC; the zero time if it is left out.
func (q Query) Time(name string) (time.Time, error) {
	text := q.Get(name)
	if text == "" {
		return time.Time{}, nil
	}
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return at, BadQuery(name, strconv.Quote(api.Short(text))+" is not a valid time. Use a format such as 2026-11-20T12:00:00Z.")
	}
	return at.UTC(), nil
}

// Seq returns the number of a ledger entry; nil if it is left out.
func (q Query) Seq(name string) *uint64 {
	if n, err := strconv.ParseUint(q.Get(name), 10, 64); err == nil {
		return &n
	}
	return nil
}

// After reads "after", the id after which a page begins, without its prefix, such as "t-"; 0 if
// it is left out.
func (q Query) After(prefix string) (int, error) {
	text := q.Get("after")
	n := state.Number(text, prefix)
	if text != "" && n < 1 {
		return 0, BadQuery("after", strconv.Quote(api.Short(text))+" is not an ID in this list. Use the last ID of the previous page, such as "+prefix+"7.")
	}
	return n, nil
}

// Page is a part of a list: at most Limit items, newest first, with indexes smaller than
// Below.
type Page struct{ Below, Limit int }

// Page reads "limit" and "after" for a list of total items; id returns the id at an index.
func (q Query) Page(total int, id func(int) string) (Page, error) {
	p := Page{total, q.Number("limit", 50)}
	if q.Get("after") != "" {
		n := incident.Number(q.Get("after"))
		if n == 0 {
			return p, BadQuery("after", strconv.Quote(api.Short(q.Get("after")))+" is not an ID in this list. Use the last ID of the previous page.")
		}
		p.Below = sort.Search(total, func(i int) bool { return incident.Number(id(i)) >= n })
	}
	return p, nil
}

// Reason reads the query parameter "reason" of a DELETE, which is optional.
func (cl *Call) Reason() (string, error) {
	reason := cl.R.URL.Query().Get("reason")
	if len(reason) > api.MaxReason {
		return "", api.BadField("reason", "The reason is too long ("+strconv.Itoa(len(reason))+" bytes). Shorten it to at most "+strconv.Itoa(api.MaxReason)+" bytes.")
	}
	return reason, nil
}

// ListReason reads the reason for a change of a list: the parameter reason, or else the
// header Reason.
func (cl *Call) ListReason(q url.Values) (string, error) {
	reason := q.Get("reason")
	if reason == "" {
		reason = cl.R.Header.Get("Reason")
	}
	return reason, api.ReasonGiven(reason)
}

// Package kinds lists the kinds of records that have an ID. The command andon ID, the console's search and the links
// to records all read this table, so they know the same IDs.
package kinds

import (
	"net/url"
	"regexp"
	"strings"

	"andon/internal/lib/words"
	"andon/internal/ops"
)

// Kind is a kind of record. Several kinds can share a prefix.
type Kind struct {
	Prefix      string // of its IDs, such as "t-"
	FromGateway bool   // a gateway or an emergency order chose the ID, which has a hexadecimal part
	Name        string // also a key in the output of andon ID -o json, so it never changes

	Get  *ops.Spec // returns one record by its ID
	List *ops.Spec // lists the records, if there is no Get

	Command words.Verb // shows one record; empty if only andon ID does
	Page    string     // in the console, with {id} for the ID; empty if there is none
}

var (
	numberedID = regexp.MustCompile(`^[a-z]+-[0-9][0-9a-z-]*$`)
	gatewayID  = regexp.MustCompile(`^[a-z]+-([0-9a-f]+-[0-9a-z]+|[0-9a-f]{16})$`)
)

// Find returns the kinds of records that can have an ID, which must be in lower case. It returns nil if the text is
// not an ID.
func Find(id string) []*Kind {
	if gatewayID.MatchString(id) {
		if found := findByPrefix(id, true); found != nil {
			return found
		}
	}
	if numberedID.MatchString(id) {
		return findByPrefix(id, false)
	}
	return nil
}

func findByPrefix(id string, fromGateway bool) []*Kind {
	var found []*Kind
	for _, kind := range All {
		if kind.FromGateway == fromGateway && strings.HasPrefix(id, kind.Prefix) {
			found = append(found, kind)
		}
	}
	return found
}

// Link returns the address of a record in the console, or "" if its kind has no page.
func (k *Kind) Link(id string) string {
	if strings.Contains(k.Page, "={id}") {
		return strings.ReplaceAll(k.Page, "{id}", url.QueryEscape(id))
	}
	return strings.ReplaceAll(k.Page, "{id}", url.PathEscape(id))
}

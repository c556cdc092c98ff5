package namedlist

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
	named "andon/internal/lib/list"
	"andon/order"
)

// entryCheck checks the entries of a list that is uploaded or changed, as warnings do for
// the values in a scope.
type entryCheck struct {
	c         *Service
	cl        *core.Call
	dimension string
	keys      *state.KeyIndex // nil: entries are not compared with API keys
	issuers   state.Issuers
	field     state.KeyField

	unknown, shortened int
	first, number      string // first unknown entry, and first shortened number

	hasOrg      func(string) bool // nil: the organizations are not known
	unknownOrgs int               // pairs with another one
	unknownOrg  string            // the first of them

	strays int      // entries that look like errors of a spreadsheet
	stray  []string // the first few of them, each once

	wrapped int    // entries in a form that spreadsheets give to ids
	wrap    string // the first of them

	pseudonyms pseudonyms
	private    privateEntries
}

// checkEntries prepares the check of a list's entries. The caller must not hold mu.
func (c *Service) checkEntries(cl *core.Call, dimension string) *entryCheck {
	e := &entryCheck{c: c, cl: cl, dimension: dimension, pseudonyms: pseudonyms{known: true}}
	return core.Read(c.Core, func(s *state.State) *entryCheck {
		if keys, issuers := s.KeyIndex, s.ListIssuers(); len(s.Keys) > 0 {
			e.hasOrg = func(org string) bool {
				return keys.Has(keyFields["orgs"], org) || issuers.MayGive(keyFields["orgs"], org)
			}
		}
		field, isOfKeys := keyFields[dimension]
		if isOfKeys && len(s.Keys) > 0 { // Without keys, a proxy names the callers.
			e.keys = s.KeyIndex
			e.issuers = s.ListIssuers()
			e.field = field
		}
		return e
	})
}

// entry checks one entry. It is named.Options.Entry.
func (e *entryCheck) entry(entry string) (string, error) {
	entry, err := e.cl.ListEntry(e.dimension, entry)
	if err != nil {
		return "", err
	}
	if err := notReserved(e.dimension, entry); err != nil {
		return "", err
	}
	whole := entry
	if e.dimension == "users" {
		entry = e.checkPair(whole)
	}
	if e.keys != nil && !e.keys.Has(e.field, entry) && !e.issuers.MayGive(e.field, entry) {
		if e.unknown++; e.unknown == 1 {
			e.first = strings.Clone(entry)
		}
	}
	e.pseudonyms = e.pseudonyms.add(e.dimension, whole)
	if e.dimension == "ips" {
		e.private.check(entry)
	}
	if isWrapped(entry) {
		if e.wrapped++; e.wrapped == 1 {
			e.wrap = strings.Clone(entry)
		}
	}
	if isShortened(entry) {
		if e.shortened++; e.shortened == 1 {
			e.number = strings.Clone(entry)
		}
	}
	if isStray(entry) {
		if e.strays++; len(e.stray) < maxNamed && !slices.Contains(e.stray, entry) {
			e.stray = append(e.stray, strings.Clone(entry))
		}
	}
	return whole, nil
}

// checkPair notes an unknown organization in an entry of a list of users, and returns the entry's user.
func (e *entryCheck) checkPair(entry string) (user string) {
	org, user := correction.SplitPair(entry)
	if org != "" && e.hasOrg != nil && !e.hasOrg(org) {
		e.unknownOrgs++
		e.unknownOrg = cmp.Or(e.unknownOrg, strings.Clone(org))
	}
	return user
}

// notReserved refuses an org that Andon keeps for its own calls.
func notReserved(dimension, entry string) error {
	if entry = strings.TrimSpace(entry); dimension == "orgs" && order.ReservedOrg(entry) {
		return fmt.Errorf("the organization %s is reserved for Andon's own requests; remove it from the list", entry)
	}
	return nil
}

// warnings describes entries that may be mistakes. The caller must not hold mu.
func (e *entryCheck) warnings() (out []api.Warning) {
	out = e.private.warnings()
	if e.unknown > 0 {
		have := KeysHave(e.keys, e.field, e.first)
		out = append(out, api.Warning{Code: "unknown_caller", Field: "body", Detail: fmt.Sprintf("Some list entries match no API key (%d in total), such as %q%s. They can match only callers that a trusted proxy identifies, so check their spelling.", e.unknown, api.Short(e.first), have)})
	}
	if e.unknownOrgs > 0 {
		out = append(out, api.Warning{Code: "unknown_caller", Field: "body", Detail: fmt.Sprintf("Some users are listed with an organization that has no API key (%d in total), such as %q, so they may match no caller. Correct the organization, or delete that column.", e.unknownOrgs, api.Short(e.unknownOrg))})
	}
	if e.shortened > 0 {
		out = append(out, api.Warning{Code: "shortened_number", Field: "body", Detail: fmt.Sprintf("Some list entries are numbers that a spreadsheet has shortened (%d in total), such as %q. They match no caller, because their last digits are lost. Save the column as text, and load the file again.", e.shortened, api.Short(e.number))})
	}
	if e.wrapped > 0 {
		out = append(out, api.Warning{Code: "spreadsheet_row", Field: "body", Detail: fmt.Sprintf(`A spreadsheet seems to have added ="…", ' or .0 to some list entries (%d in total), such as %s. They were loaded as written, so they do not match the plain ID. Save the column as text, and load the file again.`, e.wrapped, api.Short(e.wrap))})
	}
	if e.strays > 0 {
		out = append(out, api.Warning{Code: "spreadsheet_row", Field: "body", Detail: fmt.Sprintf(`Some list entries look like spreadsheet errors (%d in total), such as "%s". They were loaded as written, so a caller may be missing from the list. Fix the spreadsheet, and load it again.`, e.strays, strings.Join(e.stray, `", "`))})
	}
	return out
}

// formulaError matches what spreadsheets write for a formula that fails, such as #N/A, #REF! or #NAME?.
var formulaError = regexp.MustCompile(`^#(?:N/[AD]|NV|[\p{Lu}/0¡¿]{3,12}[!?])$`)

// isStray reports whether an entry looks like an error of a spreadsheet.
func isStray(entry string) bool {
	return strings.HasPrefix(entry, "#") && formulaError.MatchString(entry)
}

// wrapped matches ids that were kept as text by a formula or an apostrophe, or written as decimals.
// Exports put an apostrophe before whatever begins like a formula.
var wrapped = regexp.MustCompile(`^(?:=".*"|'[0-9]+|'[-+=@].+|[0-9]+[.,]00?)$`)

func isWrapped(id string) bool {
	return (strings.HasPrefix(id, "=") || strings.HasPrefix(id, "'") || strings.HasSuffix(id, "0") && strings.ContainsAny(id, ".,")) && wrapped.MatchString(id)
}

// syntax says how to write an entry that is written like a scope, or like several entries; "" if it
// is not.
func syntax(l *state.ListRecord, entry string) string {
	if l.Dimension == "attributes" { // their values are free text
		return ""
	}
	if l.Dimension == "users" {
		_, entry = correction.SplitPair(entry)
	}
	if l.Dimension == "users" && strings.HasSuffix(entry, ")") && strings.Contains(entry, " (") {
		return "write a user with an organization as " + strconv.Quote(correction.JoinPair("acme", "u-17"))
	}
	if named.HasIDWithText(l.Dimension, entry) {
		return "add the ID without the other text"
	}
	if named.Grouped(entry) {
		return "write a single ID without thousands separators (" + strings.ReplaceAll(entry, ",", "") + "), or separate several IDs with spaces"
	}
	name, plain, scoped := strings.Cut(entry, "=")
	if scoped = scoped && (name == l.Dimension || name+"s" == l.Dimension); !scoped {
		plain = entry
	}
	if !scoped && !strings.Contains(entry, ",") || plain == "" {
		return ""
	}
	return "pass each entry as a separate argument, without commas or " + strings.TrimSuffix(l.Dimension, "s") + "= (" + api.Short(strings.ReplaceAll(plain, ",", " ")) + ")"
}

// syntaxWarnings warns about the first such entry of those that were added.
func syntaxWarnings(l *state.ListRecord, entries []string) []api.Warning {
	for i, e := range entries {
		if fix := syntax(l, e); fix != "" {
			return []api.Warning{{Code: "unknown_value", Field: fmt.Sprintf("entries[%d]", i), Detail: fmt.Sprintf("%q was added to the list as one entry. If that is a mistake, remove the entry and %s.", api.Short(e), fix)}}
		}
		if org, _ := correction.SplitPair(e); l.Body.HasPairs && org == "" {
			detail := fmt.Sprintf("%q matches that user in every organization. For one organization, remove it and add %q.", api.Short(e), correction.JoinPair("ORG", api.Short(e)))
			return []api.Warning{{Code: "other_orgs", Field: fmt.Sprintf("entries[%d]", i), Detail: detail}}
		}
	}
	return nil
}

// shortened matches long numbers as spreadsheets write them.
var shortened = regexp.MustCompile(`^[0-9](?:[.,][0-9]+)?E\+[0-9]{1,3}$`)

func isShortened(id string) bool { return strings.Contains(id, "E+") && shortened.MatchString(id) }

// ShortenedWarnings warns about such numbers in a correction's scope.
func ShortenedWarnings(cor *correction.Correction) (out []api.Warning) {
	look := func(field string, s *correction.Scope) {
		for name, values := range map[string][]string{"users": s.Users, "orgs": s.Orgs, "keys": s.Keys} {
			for i, v := range values {
				if isShortened(v) {
					out = append(out, api.Warning{Code: "shortened_number", Field: fmt.Sprintf("%s.%s[%d]", field, name, i), Detail: fmt.Sprintf("%q matches no caller, because it is a number that a spreadsheet has shortened. Use the full ID with all its digits.", api.Short(v))})
				}
			}
		}
	}
	look("scope", &cor.Scope)
	for at, s := range cor.Except.Alternatives() {
		look("except"+at, s)
	}
	return out
}

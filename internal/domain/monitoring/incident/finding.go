package incident

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
)

// The kinds of findings.
const (
	FindingSearch = "search" // the result of a search for related callers
	FindingChange = "change" // the requests that got a changed version or system prompt
)

const (
	maxFindings         = 100 // of one incident
	maxFindingCustomers = 200
)

// Counts says how many callers sent how many requests.
type Counts struct {
	Users    int64 `json:"users"`
	Keys     int64 `json:"keys,omitzero"` // API keys whose requests name no user
	Requests int64 `json:"requests"`
}

// CustomerCounts is one organization's part of a finding.
type CustomerCounts struct {
	Org string `json:"org"`
	Counts
}

// Finding says who took part in an incident, or was affected by it. It outlasts the gateways' records, and names no user.
type Finding struct {
	Kind   string `json:"kind" enum:"search,change"`
	Source string `json:"source,omitempty"` // the change, or the record that the search started from
	Counts

	Orgs      int64            `json:"orgs"`                // the number of organizations
	Customers []CustomerCounts `json:"customers,omitempty"` // the 200 with the most requests

	First   time.Time `json:"first,omitzero"`    // the earliest of the requests; missing: it is not known
	Last    time.Time `json:"last,omitzero"`     // the latest of the requests
	AtLeast bool      `json:"at_least,omitzero"` // records were missing, so there may be more
	AtMost  bool      `json:"at_most,omitzero"`  // unrelated requests may have been counted
}

// Normalize returns the finding as it is stored, with its customers counted, sorted and limited.
func (f Finding) Normalize() Finding {
	f.Customers = slicesx.Filter(f.Customers, func(c CustomerCounts) bool { return c.Org != "" })
	f.Orgs = max(f.Orgs, int64(len(f.Customers)))
	f.Customers = slicesx.Filter(f.Customers, func(c CustomerCounts) bool { return line("org", c.Org, MaxName) == nil })
	slices.SortFunc(f.Customers, func(a, b CustomerCounts) int {
		return cmp.Or(cmp.Compare(b.Requests, a.Requests), strings.Compare(a.Org, b.Org))
	})
	f.Customers = f.Customers[:min(len(f.Customers), maxFindingCustomers)]
	f.First = f.First.UTC()
	f.Last = f.Last.UTC()
	return f
}

// Qualify puts "at least", "up to" or "about" before a count of the finding, unless it is exact.
func (f Finding) Qualify(count string) string {
	switch {
	case f.AtLeast && f.AtMost:
		return "about " + count
	case f.AtLeast:
		return "at least " + count
	case f.AtMost:
		return "up to " + count
	}
	return count
}

// Describe returns a sentence such as "11 users of 2 customers sent 33 requests, starting on 2026-11-20 at 02:00:49 UTC."
func (f Finding) Describe() string { return f.describeAs("The change") }

// describeAs is Describe with a name for the change, if the finding is about one.
func (f Finding) describeAs(change string) string {
	requests := f.Qualify(words.Plural(f.Requests, "request"))
	text := words.Capital(f.countCallers()) + " sent " + requests
	if f.Kind == FindingChange {
		text = change + " affected " + requests + " from " + f.countCallers()
	}
	if !f.First.IsZero() {
		text += ", starting on " + f.First.UTC().Format("2006-01-02 at 15:04:05 UTC")
	}
	return text + "."
}

// DescribeWithSource is Describe for operators, who can look up the search or the change.
func (f Finding) DescribeWithSource() string {
	switch {
	case f.Kind == FindingChange:
		return f.describeAs("Change " + f.Source)
	case f.Source == "":
		return "Related callers: " + f.Describe()
	}
	return "Related to " + f.Source + ": " + f.Describe()
}

func (f Finding) countCallers() string {
	var callers []string
	if f.Users > 0 {
		callers = append(callers, words.Plural(f.Users, "user"))
	}
	if f.Keys > 0 {
		callers = append(callers, words.Plural(f.Keys, "API key"))
	}
	customers := ""
	if f.Orgs > 0 {
		customers = words.Plural(f.Orgs, "customer")
	}
	return cmp.Or(words.Join(" of ", words.And(callers), customers), "unidentified callers")
}

// replaces reports whether two findings answer the same question. Searches overlap, so an incident keeps only one.
func (f Finding) replaces(other Finding) bool {
	return f.Kind == other.Kind && (f.Kind == FindingSearch || f.Source == other.Source)
}

func (f Finding) repeats(other Finding) bool {
	return f.replaces(other) && f.Describe() == other.Describe() && slices.Equal(f.Customers, other.Customers)
}

// HasMoreCallers reports whether a finding has more users and API keys than another.
func (f Finding) HasMoreCallers(other Finding) bool { return f.Users+f.Keys > other.Users+other.Keys }

func (f Finding) check() error {
	if err := oneOf("kind", f.Kind, []string{FindingSearch, FindingChange}); err != nil {
		return err
	}
	return optional("source", f.Source, MaxName)
}

// TypeFinding is the type of the entry that saves a finding on an incident.
const TypeFinding = "incident.finding"

func (Finding) kind() string { return TypeFinding }

func (f Finding) step(_ *Book, in *Incident, _ Meta) (func(), error) {
	if err := f.check(); err != nil {
		return nil, err
	}
	others := slices.DeleteFunc(slices.Clone(in.Findings), f.replaces)
	if len(others) >= maxFindings {
		return nil, &Error{Code: CodeFull, Detail: fmt.Sprintf("Incident %s already has %d findings, which is the limit.", in.ID, maxFindings)}
	}
	return func() { in.Findings = append(others, f) }, nil
}

func (f Finding) done(_ *Book, in *Incident) bool { return slices.ContainsFunc(in.Findings, f.repeats) }

func (f Finding) describeForTimeline() Told {
	if f.Kind == FindingChange {
		return told("traced change "+f.Source, strings.TrimSuffix(f.Describe(), "."))
	}
	return told("found related callers", strings.TrimSuffix(f.Describe(), "."))
}

// CaseFinding saves the result of a search on a case, for the incident that the case may become.
type CaseFinding struct {
	Case    string  `json:"case"`
	Finding Finding `json:"finding"`
}

// Type returns the entry's type.
func (*CaseFinding) Type() string { return "triage.finding" }

// Names returns the case.
func (x *CaseFinding) Names() Names { return Names{Case: x.Case} }

// Tell describes what was found.
func (x *CaseFinding) Tell() Told { return x.Finding.describeForTimeline() }

func (x *CaseFinding) take(b *Book, m Meta) (func(), error) {
	k, err := b.openCase(x.Case)
	if err != nil {
		return nil, err
	}
	if err := x.Finding.check(); err != nil {
		return nil, err
	}
	return func() {
		k.Finding = new(x.Finding)
		k.entry(m)
	}, nil
}

// ListFindings returns the findings of a case or an incident. An incident inherits those that it lacks from its cases
// and from the incidents that were merged into it, and prefers the one with the most callers. If r is not nil, only
// the records that this reader may see count.
func (b *Book) ListFindings(r *Reader, id string) []Finding {
	in := b.Root(id)
	if in == nil {
		return b.listCaseFindings(r, id)
	}
	var inherited []Finding
	for _, part := range b.family(in) {
		if r == nil || b.Sees(*r, part) {
			inherited = slices.Concat(inherited, part.Findings, b.listCaseFindings(r, part.Cases...))
		}
	}
	slices.SortStableFunc(inherited, func(x, y Finding) int { return cmp.Compare(y.Users+y.Keys, x.Users+x.Keys) })
	var all []Finding
	if r == nil || b.Sees(*r, in) {
		all = slices.Clone(in.Findings)
	}
	for _, f := range inherited {
		if !slices.ContainsFunc(all, f.replaces) {
			all = append(all, f)
		}
	}
	return all
}

func (b *Book) listCaseFindings(r *Reader, ids ...string) (all []Finding) {
	for _, id := range ids {
		k := b.Case(id)
		if k != nil && k.Finding != nil && (r == nil || b.SeesCase(*r, k)) {
			all = append(all, *k.Finding)
		}
	}
	return all
}

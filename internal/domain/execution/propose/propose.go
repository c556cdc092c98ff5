// Package propose proposes corrections against a threat: the narrowest ones that suffice for
// what is known about it, each followed by the next wider one.
//
// It follows the toolkit of O'Brien, Ee and Williams, "Deployment Corrections" (IAPS, 2023,
// arXiv 2310.00328), which restricts access to a deployed model "for all or part of its
// functionality and/or users": user-based restrictions, access frequency limits, capability or
// feature restrictions, use case restrictions, and shutdown. Every list of proposals ends with
// a shutdown.
//
// The package guarantees that every proposal is a correction that can be sent unchanged
// (correction.Validate accepts it), that it reaches what the case describes, and that a
// proposal which is not marked as wider reaches nothing outside the scope of the case. The
// numbers in limits and clamps are starting points, not findings.
//
// It is pure: it does no I/O and has no clock.
package propose

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"andon/correction"
)

// Case is what is known about a threat. Only Threat and Scope are required.
type Case struct {
	Threat   string           `json:"threat"`
	Scope    correction.Scope `json:"scope"`              // callers and models that it concerns; {"all": true} if unknown
	UseCase  string           `json:"use_case,omitempty"` // the dangerous use, a node of the taxonomy
	Detector string           `json:"detector,omitempty"` // a configured classifier that recognises it
	Patterns []string         `json:"patterns,omitempty"` // texts by which it is recognised
	Tools    []string         `json:"tools,omitempty"`    // dangerous tools, by name or type; those in scope.tools are added
	Version  string           `json:"version,omitempty"`  // an earlier version of the scope's models that is known to be good
	Trusted  []string         `json:"trusted,omitempty"`  // orgs that may continue
	Linked   []string         `json:"linked,omitempty"`   // "org", or names of attributes, by which other accounts of the same subject are recognised
	Reason   string           `json:"reason,omitempty"`   // reason of the corrections, for the ledger; default: the proposal's title and the threat
	Incident string           `json:"incident,omitempty"`
}

// Proposal is one proposed correction.
type Proposal struct {
	Rank       int                   `json:"rank"` // 1 is the narrowest
	Title      string                `json:"title"`
	Toolkit    string                `json:"toolkit"` // one of the five kinds of correction, in the words of the paper
	Correction correction.Correction `json:"correction"`
	Why        string                `json:"why"`            // why it suffices
	LeavesOpen string                `json:"leaves_open"`    // what it does not solve
	Reversible string                `json:"reversible"`     // what lifting restores
	Speed      string                `json:"speed"`          // how fast it takes effect, and on what
	Wider      bool                  `json:"wider,omitzero"` // it reaches beyond the scope of the case
	Next       string                `json:"next,omitempty"` // title of the next wider proposal
}

// Proposals returns the proposals for a case, the narrowest first. The error is a
// *correction.FieldError about the first invalid field of the case. keyOrgs are the orgs of
// the scope's keys, if they are known.
func Proposals(c Case, now time.Time, keyOrgs ...string) ([]Proposal, error) {
	at := slices.IndexFunc(threats, func(t struct {
		Threat
		ladder []proposer
	}) bool {
		return t.Name == c.Threat
	})
	if at < 0 {
		var names []string
		for _, t := range threats {
			names = append(names, t.Name)
		}
		return nil, &correction.FieldError{Field: "threat", Detail: strconv.Quote(c.Threat) + " is not a threat that Andon can suggest corrections for.", Allowed: names, Value: c.Threat}
	}
	if err := c.check(now); err != nil {
		return nil, err
	}
	b := builder{Case: c, threat: &threats[at].Threat, keyOrgs: keyOrgs}
	for _, r := range threats[at].ladder {
		r(&b)
	}
	for i := range b.out {
		p := &b.out[i]
		p.Rank = i + 1
		if err := p.Correction.Validate(now); err != nil {
			return nil, fmt.Errorf("cannot suggest the correction %q: %w", p.Title, err)
		}
		if i+1 < len(b.out) {
			p.Next = b.out[i+1].Title
		}
	}
	return b.out, nil
}

// Limits of a case.
const (
	maxTools   = 100
	maxTrusted = 1000
)

// check validates each field with the corrections that would use it.
func (c *Case) check(now time.Time) error {
	probe := func(x correction.Correction, rename ...string) error {
		x.Reason = "probe"
		err := x.Params.MovePrefixes()
		if err == nil {
			err = x.Validate(now)
		}
		if err == nil {
			return nil
		}
		f, ok := err.(*correction.FieldError)
		if !ok {
			return err
		}
		named := *f
		named.Field = strings.NewReplacer(rename...).Replace(f.Field)
		return &named
	}
	all := correction.Scope{All: true}
	block := correction.Params{Mode: "block"}
	if err := probe(correction.Correction{Kind: correction.Access, Params: block, Scope: c.Scope}); err != nil {
		return err
	}
	if c.UseCase != "" {
		if err := probe(correction.Correction{Kind: correction.Use, Params: correction.Params{UseCase: c.UseCase}, Scope: all}, "params.", ""); err != nil {
			return err
		}
	}
	if c.Detector != "" {
		if c.Detector == correction.DetectorPatterns {
			return &correction.FieldError{Field: "detector", Detail: `The detector must be a classifier that is configured on the gateways. To match text, use the patterns field instead.`}
		}
		f := &correction.Filter{Direction: "input", Detector: c.Detector, Action: "block"}
		if err := probe(correction.Correction{Kind: correction.Capability, Params: correction.Params{Filter: f}, Scope: all}, "params.filter.", ""); err != nil {
			return err
		}
	}
	if c.Patterns != nil && len(c.Patterns) == 0 {
		return &correction.FieldError{Field: "patterns", Detail: "The list of patterns is empty. Add a pattern or omit the field."}
	}
	if c.Patterns != nil {
		f := &correction.Filter{Direction: "input", Detector: correction.DetectorPatterns, Patterns: c.Patterns, Action: "block"}
		if err := probe(correction.Correction{Kind: correction.Capability, Params: correction.Params{Filter: f}, Scope: all}, "params.filter.", ""); err != nil {
			return err
		}
	}
	if len(c.Tools) > maxTools {
		return &correction.FieldError{Field: "tools", Detail: fmt.Sprintf("The request names %d tools, but the limit is %d.", len(c.Tools), maxTools)}
	}
	if c.Tools != nil {
		if err := probe(correction.Correction{Kind: correction.Capability, Params: correction.Params{Disable: named(c.Tools)}, Scope: all}, "params.disable", "tools"); err != nil {
			return err
		}
	}
	if c.Version != "" {
		if len(c.Scope.Models) == 0 {
			return &correction.FieldError{Field: "version", Detail: "To suggest a rollback to this version, Andon needs the model. Name the model in scope.models."}
		}
		if err := probe(correction.Correction{Kind: correction.Capability, Params: correction.Params{Pin: c.Version}, Scope: correction.Scope{Models: c.Scope.Models}}, "params.pin", "version"); err != nil {
			return err
		}
	}
	if c.Trusted != nil {
		if len(c.Trusted) > maxTrusted {
			return &correction.FieldError{Field: "trusted", Detail: fmt.Sprintf("The request names %d trusted organizations, but the limit is %d.", len(c.Trusted), maxTrusted)}
		}
		if err := probe(correction.Correction{Kind: correction.Access, Params: block, Scope: correction.Scope{Orgs: c.Trusted}}, "scope.orgs", "trusted"); err != nil {
			return err
		}
	}
	if c.Linked != nil {
		p := correction.Params{Mode: "block", Linked: c.Linked}
		if err := probe(correction.Correction{Kind: correction.Access, Params: p, Scope: correction.Scope{Orgs: []string{"probe"}}}, "params.", ""); err != nil {
			return err
		}
	}
	return c.checkText()
}

func (c *Case) checkText() error {
	for _, f := range []struct {
		name, text string
		most       int
	}{{"reason", c.Reason, correction.MaxReasonBytes}, {"incident", c.Incident, correction.MaxValueBytes}} {
		if len(f.text) > f.most || !utf8.ValidString(f.text) {
			return &correction.FieldError{Field: f.name, Detail: fmt.Sprintf("The text must be valid UTF-8 and at most %d bytes long.", f.most)}
		}
	}
	return nil
}

// named returns tools in the form that disable needs.
func named(tools []string) []string {
	list := make([]string, len(tools))
	for i, t := range tools {
		list[i] = "tool:" + t
	}
	return list
}

// Package finding has what the ledger keeps about usage sources: the bypasses that they have shown, what they can
// count, and which of them are failing. It does no I/O.
package finding

import (
	"errors"
	"maps"
	"slices"
	"time"

	"andon/internal/lib/paged"
	"andon/internal/lib/words"
	"andon/ledger"
)

// The types of ledger entries.
const (
	TypeFound     = "bypass.found"           // its body is a Bypass
	TypeFailing   = "usage_source.failing"   // its body is a Health
	TypeRecovered = "usage_source.recovered" // its body is a Health
	TypeCoverage  = "usage_source.coverage"  // its body is a Coverage
	TypeBlind     = "usage_source.blind"     // its body is a Blindness
	TypeCounting  = "usage_source.counting"  // its body is a Blindness
)

// Rule is a way of finding traffic that avoids the gateways.
type Rule string

// The rules.
const (
	OtherKey  Rule = "other_key"  // A provider reports usage of a key that the gateways do not use.
	Excess    Rule = "excess"     // The source keeps counting more tokens than the gateways.
	AfterStop Rule = "after_stop" // The source counts tokens for a stopped model.
)

// RepeatAfter is how long OtherKey and Excess stay silent about a key or model that they have reported.
const RepeatAfter = 24 * time.Hour

// Bypass is traffic that has avoided the gateways.
type Bypass struct {
	Source      string    `json:"usage_source"`
	Rule        Rule      `json:"rule"`
	Models      []string  `json:"models"`
	ProviderKey string    `json:"provider_key,omitempty"` // the key's ID, which is no secret
	Tokens      int64     `json:"tokens"`                 // the output tokens that no gateway reported
	From        time.Time `json:"from"`
	Until       time.Time `json:"until"`
	Corrections []string  `json:"corrections,omitempty"` // the stops, with AfterStop
	Case        string    `json:"case,omitempty"`

	// A model without output tokens, such as an embedding model, has one of these instead.
	InputTokens int64 `json:"input_tokens,omitzero"`
	Requests    int64 `json:"requests,omitzero"`
}

// Subject identifies what a bypass is about. Bypasses with the same subject share a case.
func (b Bypass) Subject() string {
	about := words.Join(",", b.Models...)
	if b.Rule == OtherKey {
		about = b.ProviderKey
	}
	return words.Join(" ", string(b.Rule), b.Source, about)
}

// Describe returns the bypass as a clause.
func (b Bypass) Describe() string {
	text := "usage source " + b.Source + " counted " + DescribeUse(b.Tokens, b.InputTokens, b.Requests) + " of " + words.Few(b.Models, 3)
	switch b.Rule {
	case OtherKey:
		return text + " for the provider's key " + b.ProviderKey + ", which the gateways do not use"
	case AfterStop:
		return text + " after the stop, which no gateway reported"
	}
	return text + " that no gateway reported"
}

// DescribeUse returns the first of these counts that is not zero, with its unit.
func DescribeUse(outputTokens, inputTokens, requests int64) string {
	switch {
	case outputTokens == 0 && inputTokens > 0:
		return words.Plural(inputTokens, "input token")
	case outputTokens == 0 && requests > 0:
		return words.Plural(requests, "request")
	}
	return words.Plural(outputTokens, "output token")
}

// Coverage is what a usage source has shown about its ability to count. Only traffic shows that, and a stopped model has
// none, so a new leader could not find it out again.
type Coverage struct {
	Source  string   `json:"usage_source"`
	Counted []string `json:"counted,omitempty"` // a provider's names of the configured models that it has ever counted; sorted
	Missed  []string `json:"missed,omitempty"`  // the configured models of which it misses the gateways' own tokens; sorted
}

// Equal reports whether two coverages list the same models.
func (c Coverage) Equal(other Coverage) bool {
	return slices.Equal(c.Counted, other.Counted) && slices.Equal(c.Missed, other.Missed)
}

// Describe returns the coverage as a clause.
func (c Coverage) Describe() string {
	switch {
	case len(c.Missed) > 0:
		return "usage source " + c.Source + " misses the gateways' own tokens of " + words.Few(c.Missed, 3)
	case len(c.Counted) > 0:
		return "usage source " + c.Source + " has been seen to count " + words.Few(c.Counted, 3)
	}
	return "usage source " + c.Source + " counts the gateways' own tokens again"
}

// Health is a change in whether Andon can read a usage source.
type Health struct {
	Source  string    `json:"usage_source"`
	Since   time.Time `json:"since,omitzero"`   // when it began to fail
	Error   string    `json:"error,omitempty"`  // why it fails
	Removed bool      `json:"removed,omitzero"` // it has not recovered, but is no longer configured
}

// DescribeFailure returns a clause that leaves out the error, because it may leave the organization in an alert.
func (h Health) DescribeFailure() string {
	return "usage source " + h.Source + " has been failing for ten minutes, so Andon cannot detect traffic that bypasses the gateways there"
}

// DescribeRecovery returns a clause about the end of a failure.
func (h Health) DescribeRecovery() string {
	if h.Removed {
		return "usage source " + h.Source + ", which was failing, is no longer configured"
	}
	return "usage source " + h.Source + " is reporting again"
}

// Blindness is the start or the end of the alert about a source that misses the gateways' own tokens. Unlike
// Coverage.Missed, it ignores models that are no longer served.
type Blindness struct {
	Source  string   `json:"usage_source"`
	Models  []string `json:"models,omitempty"` // those that it missed at the start
	Removed bool     `json:"removed,omitzero"` // it has not recovered, but is no longer configured
}

// DescribeStart returns a clause about the missed tokens.
func (b Blindness) DescribeStart() string {
	return "usage source " + b.Source + " misses the gateways' own tokens of " + words.Few(b.Models, 3) + ", so it could also miss traffic that bypasses the gateways"
}

// DescribeEnd returns a clause about the end of the alert.
func (b Blindness) DescribeEnd() string {
	if b.Removed {
		return "usage source " + b.Source + ", which missed tokens, is no longer configured"
	}
	return "usage source " + b.Source + " no longer misses the tokens of any served model"
}

// Record is a bypass in the ledger.
type Record struct {
	Bypass
	At    time.Time
	Entry uint64
}

// Book holds what the ledger says about usage sources. The zero value is empty.
type Book struct {
	Failing  map[string]Health   // by source
	Coverage map[string]Coverage // by source
	Blind    map[string]bool     // the sources with an open alert about missed tokens
	Latest   map[string]Record   // by subject; see forgetOld
	ByCase   map[string]Bypass   // the latest bypass of each case; those of closed cases are deleted at the next bypass

	Unexplained map[string]Unexplained // by subject, until it is settled

	reported paged.Map[string, []string] // by correction: the subjects of its unexplained usage, settled or not
	ofStops  paged.Map[string, []Record] // by correction: the latest bypass at each source
}

// FoldBypass checks an entry of TypeFound, and returns the function that applies it.
func (k *Book) FoldBypass(e ledger.Entry, b Bypass) (func(), error) {
	if b.Source == "" || b.Rule == "" {
		return nil, errors.New("a bypass must name its usage source and its rule")
	}
	return func() {
		record := Record{Bypass: b, At: e.At.UTC(), Entry: e.Seq}
		k.forgetOld(e.At)
		if k.Latest == nil {
			k.Latest = map[string]Record{}
		}
		k.Latest[b.Subject()] = record
		if k.ByCase == nil {
			k.ByCase = map[string]Bypass{}
		}
		k.ByCase[b.Case] = b
		for _, id := range b.Corrections {
			others := slices.DeleteFunc(slices.Clone(k.OfStop(id)), func(r Record) bool { return r.Source == b.Source })
			paged.Set(&k.ofStops, id, new(append(others, record)))
		}
	}, nil
}

// forgetOld deletes the bypasses that no longer prevent a repetition. That of a stop stays, because its case may be open.
func (k *Book) forgetOld(now time.Time) {
	maps.DeleteFunc(k.Latest, func(_ string, r Record) bool { return r.Rule != AfterStop && now.Sub(r.At) > 2*RepeatAfter })
}

// FoldFailing checks an entry of TypeFailing, and returns the function that applies it.
func (k *Book) FoldFailing(_ ledger.Entry, h Health) (func(), error) {
	return func() {
		if k.Failing == nil {
			k.Failing = map[string]Health{}
		}
		k.Failing[h.Source] = h
	}, nil
}

// FoldRecovered checks an entry of TypeRecovered, and returns the function that applies it.
func (k *Book) FoldRecovered(_ ledger.Entry, h Health) (func(), error) {
	return func() { delete(k.Failing, h.Source) }, nil
}

// FoldCoverage checks an entry of TypeCoverage, and returns the function that applies it.
func (k *Book) FoldCoverage(_ ledger.Entry, c Coverage) (func(), error) {
	return func() {
		if k.Coverage == nil {
			k.Coverage = map[string]Coverage{}
		}
		k.Coverage[c.Source] = c
	}, nil
}

// FoldBlind checks an entry of TypeBlind, and returns the function that applies it.
func (k *Book) FoldBlind(_ ledger.Entry, b Blindness) (func(), error) {
	return func() {
		if k.Blind == nil {
			k.Blind = map[string]bool{}
		}
		k.Blind[b.Source] = true
	}, nil
}

// FoldCounting checks an entry of TypeCounting, and returns the function that applies it.
func (k *Book) FoldCounting(_ ledger.Entry, b Blindness) (func(), error) {
	return func() { delete(k.Blind, b.Source) }, nil
}

// OfStop returns the latest bypass of a correction at each source. The result must not be changed.
func (k *Book) OfStop(id string) []Record { return paged.Value(&k.ofStops, id) }

// IsDue reports whether a bypass of the rules OtherKey and Excess has to be reported.
func (k *Book) IsDue(b Bypass, now time.Time) bool {
	last, isKnown := k.Latest[b.Subject()]
	return !isKnown || now.Sub(last.At) >= RepeatAfter && b.Until.After(last.Until)
}

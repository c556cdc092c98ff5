package legalorder

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/mod/sumdb/note"

	"andon/api"
	"andon/correction"
	"andon/internal/domain/effect"
	"andon/internal/domain/execution/assessment"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/timex"
	"andon/internal/lib/words"
	"andon/ledger"
)

// Format is the value of api.ComplianceProof.Format.
const Format = "andon-compliance-proof/1"

// Attested is the body of TypeAttested: what the control plane knew when a proof was made.
type Attested struct {
	ID          string          `json:"id"`
	Order       uint64          `json:"order_entry"`
	Entries     []uint64        `json:"entries"` // the other entries of the proof, so that none can be left out
	Measures    []Measure       `json:"corrections"`
	Feasibility api.Feasibility `json:"feasibility"`
}

// Text describes the entry.
func (b Attested) Text() string {
	return "a proof of compliance with legal order " + b.ID + " was created"
}

// Measure is a correction that carries out an order, with its effect.
type Measure struct {
	ID       string               `json:"id"`
	State    string               `json:"state"` // as in api.Correction
	Status   api.CorrectionStatus `json:"status,omitzero"`
	Kind     correction.Kind      `json:"kind"`
	Params   correction.Params    `json:"params"`
	Scope    correction.Scope     `json:"scope"`
	Except   *correction.Scope    `json:"except,omitzero"`
	Share    float64              `json:"share,omitzero"`
	From     time.Time            `json:"from"`
	Until    time.Time            `json:"until,omitzero"`    // when it was lifted, or expires
	Periods  []effect.Period      `json:"periods,omitempty"` // when it was in force; Until also ends a last period that is open
	History  []Change             `json:"history,omitempty"`
	Changes  []string             `json:"changes,omitempty"` // History as text, see legacy.go
	Effect   api.Effect           `json:"effect"`
	Calls    int64                `json:"calls"`              // that it has refused or changed, as far as gateways have counted
	Verified jsontext.Value       `json:"verified,omitempty"` // the verdicts of probes, as the API has them
	Doubts   []api.DoubtCode      `json:"doubts,omitempty"`   // the kinds of doubts in its assessment

	Fallbacks []string `json:"fallbacks,omitempty"` // models that may answer the calls which it refuses

	PastGaps   []effect.PastGap `json:"past_gaps,omitempty"`   // what gateways could not enforce earlier; Effect has the present gaps
	PastDoubts []PastDoubt      `json:"past_doubts,omitempty"` // earlier evidence that it did not fully work; Doubts has the present ones
}

// Change is one step in the history of a correction. It leaves out the operator and the reason, because a
// proof is given to outsiders.
type Change struct {
	Kind  string    `json:"kind"` // as api.Change.Action
	At    time.Time `json:"at"`
	Entry uint64    `json:"entry"`
}

// TermsOf is MeasureOf without the periods and the verdicts of probes.
func TermsOf(v *api.Correction) Measure {
	m := Measure{ID: v.ID, State: v.State, Status: v.CurrentStatus, Kind: v.Kind, Params: v.Params, Scope: v.Scope, Except: v.Except, Share: v.Share,
		From: v.AppliedAt, Until: v.CurrentStatus.EndsAt, Effect: v.Effect}
	m.From = timex.Later(m.From, v.StartsAt)
	if v.Hits != nil && !m.Status.Ended() { // counts of ended ones are lost in a restart
		m.Calls = v.Hits.Calls
	}
	for _, h := range v.History {
		m.History = append(m.History, Change{Kind: h.Action, At: h.At, Entry: h.Entry})
		m.Changes = append(m.Changes, formatLegacyChange(h))
	}
	return m
}

// MeasureOf returns what a proof says about a correction. Operators' reasons, its incident and its
// ticket are left out.
func MeasureOf(v *api.Correction, periods []effect.Period) (Measure, error) {
	m := TermsOf(v)
	m.Periods = periods
	for _, doubt := range v.Assessment.ListDoubts() {
		m.Doubts = slicesx.AppendUnique(m.Doubts, doubt.Code)
	}
	if v.Verified == nil {
		return m, nil
	}
	verdicts := *v.Verified
	verdicts.Next = nil // advice for operators
	var err error
	m.Verified, err = json.Marshal(verdicts)
	return m, err
}

// AddFailures adds the periods in which a correction had failed to its past gaps, unless its doubts already show the
// failure. Restricting too many requests is no failure to comply.
func (m *Measure) AddFailures(h assessment.History) {
	failures := h.Recorded.ListFailures()
	if m.stands() {
		failures = h.ListEarlier(api.VerdictFailed)
	}
	for _, l := range failures {
		if l.IsTooWide {
			continue
		}
		period := effect.Period{From: l.From, Until: l.Until}
		if h.HasEnded && m.Until.After(l.From) {
			period.Until = cmp.Or(l.Until, m.Until)
		}
		m.PastGaps = append(m.PastGaps, effect.PastGap{Period: period, Text: l.Explain()})
	}
}

// Verdicts are the parts of Measure.Verified that a report shows.
type Verdicts struct {
	State  string    `json:"state"` // "": there were no probes
	Points []Verdict `json:"points"`
	Source string    `json:"source"` // the usage source that has made the state bypassed
}

// Verdict is what a probe of one gateway and API found, or what a usage source has counted.
type Verdict struct {
	Name      string    `json:"name"`
	Wire      string    `json:"wire"`
	Via       string    `json:"via"`
	State     string    `json:"state"`
	Affected  string    `json:"affected"`  // what a caller in the scope got
	Neighbour string    `json:"neighbour"` // what a caller outside of it got
	Why       string    `json:"why"`
	At        time.Time `json:"at"`
}

func (v Verdict) String() string {
	if v.Via == api.ViaSource {
		return words.Join("; ", v.Name, v.State, v.Affected, v.Why)
	}
	var text strings.Builder
	text.WriteString(strings.TrimSpace(v.Name + " " + v.Wire))
	if !v.At.IsZero() {
		text.WriteString(" at " + stamp(v.At))
	}
	for _, part := range [][2]string{{"", v.State}, {"via ", v.Via}, {"in scope: ", v.Affected}, {"out of scope: ", v.Neighbour}, {"", v.Why}} {
		if part[1] != "" {
			text.WriteString("; " + part[0] + part[1])
		}
	}
	return text.String()
}

// Verdicts returns what probes found.
func (m *Measure) Verdicts() (v Verdicts) {
	if json.Unmarshal(m.Verified, &v) != nil {
		return Verdicts{}
	}
	return v
}

// Statement is the content of a proof.
type Statement struct {
	Order       Recorded        `json:"order"`
	RecordedAt  time.Time       `json:"recorded_at"`
	Text        string          `json:"text,omitempty"` // "": the proof does not have it
	At          time.Time       `json:"attested_at"`
	Entries     []uint64        `json:"entries"`
	Measures    []Measure       `json:"corrections"`
	Feasibility api.Feasibility `json:"feasibility"`
	Shortfalls  []string        `json:"shortfalls"` // none: the order was carried out in time, in full and everywhere
}

// Verify checks a proof against the public key of a ledger, and returns its content. The key must
// come from a source that the reader trusts: a proof does not contain one.
func Verify(p *api.ComplianceProof, key note.Verifier) (*Statement, error) {
	for i, e := range p.Entries {
		if err := ledger.VerifyProof([]byte(e.Entry), []byte(e.Proof), key); err != nil {
			return nil, fmt.Errorf("entries[%d]: %w", i, err)
		}
	}
	return Read(p)
}

// Read returns the content of a proof, and checks that its parts belong together. It checks no
// signature.
func Read(p *api.ComplianceProof) (*Statement, error) {
	if p.Format != Format || len(p.Entries) < 2 {
		return nil, errors.New("the file is not a complete proof of compliance in the format " + Format + ", which contains a legal order and a statement of compliance")
	}
	s := &Statement{Text: p.Text}
	entries := make([]ledger.Entry, len(p.Entries))
	for i, proven := range p.Entries {
		var err error
		if entries[i], err = ledger.Decode([]byte(proven.Entry)); err != nil {
			return nil, fmt.Errorf("entries[%d]: %w", i, err)
		}
		s.Entries = append(s.Entries, entries[i].Seq)
	}
	first, last := entries[0], entries[len(entries)-1]
	var said Attested
	switch {
	case first.Type != TypeRecorded || json.Unmarshal(first.Body, &s.Order) != nil:
		return nil, errors.New("the first audit log entry in the proof is not a legal order")
	case last.Type != TypeAttested || json.Unmarshal(last.Body, &said) != nil:
		return nil, errors.New("the last audit log entry in the proof is not a statement of compliance")
	case said.ID != s.Order.ID || said.Order != first.Seq:
		return nil, fmt.Errorf("the statement of compliance is about legal order %s, but the proof contains legal order %s", said.ID, s.Order.ID)
	case !slices.Equal(said.Entries, s.Entries[1:len(entries)-1]):
		return nil, fmt.Errorf("the statement of compliance lists audit log entries %v, but the proof contains different entries", said.Entries)
	case p.Text != "" && Digest(p.Text) != s.Order.Digest:
		return nil, errors.New("the text of the legal order in the proof differs from the text that was recorded")
	}
	s.RecordedAt, s.At, s.Measures, s.Feasibility = first.At, last.At, said.Measures, said.Feasibility
	s.upgradeLegacyMeasures()
	s.Shortfalls = s.shortfalls()
	return s, nil
}

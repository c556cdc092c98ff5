package record

import (
	"cmp"
	"hash/crc32"

	"andon/correction"
	"andon/internal/domain/monitoring/mark"
)

// Facts is what a database needs to select and add up a Row without unpacking it. The code of the embedded store
// computes them, so that a query only compares values. An erasure changes none of them.
type Facts struct {
	Variant       uint32 // tells apart the rows with the same end, Boot and Number
	IsReplacement bool   // See ResponseBlocked.
	IsTraffic     bool   // Charts count it.

	Org, Key, App string
	Kind          uint8 // index in order.Outcomes

	Model, Derivative string   // that the caller asked for
	AnsweredAs        []string // the names that RequestsAsk.Answered finds it by
	AnsweringModel    string
	ListedVersion     string
	SentVersion       string // the configured version of the answering model

	Corrections, Shadows []string

	WasAnswered bool   // A caller got at least a part of a model's response.
	TakesPrompt bool   // The request can have a system prompt.
	Latency     uint16 // its bucket in order.Latencies plus 1; 0: it does not count

	Declined    mark.Verdict
	Marks       mark.Set // Rows that an earlier release has stored have only Declined.
	IsUnchecked bool     // The model could have declined, but its response was not checked.

	Pricing
}

// FindFacts returns the facts of a row.
func (r *RowReader) FindFacts(from *Row) (Facts, error) {
	p, f, err := r.unpack(from)
	if err != nil {
		return Facts{}, err
	}
	facts := Facts{
		IsReplacement:  p.replacesEarlier(),
		IsTraffic:      isTraffic(p.req.Org, p.hook),
		Org:            valid(p.req.Org),
		Key:            p.req.Key,
		App:            FindApplication(p.req.Attributes),
		Kind:           f.x.findKind(p),
		Model:          p.name,
		Derivative:     p.req.Derivative,
		AnsweredAs:     p.appendAnsweringNames(nil),
		AnsweringModel: p.findAnsweringModel(f.x),
		ListedVersion:  p.findListedVersion(f.x),
		SentVersion:    p.findSentVersion(),
		Corrections:    p.corrections,
		Shadows:        p.shadows,
		WasAnswered:    p.wasAnswered(f.x),
		TakesPrompt:    p.takesPrompt(),
		Latency:        f.x.findLatency(p),
		Declined:       f.s.readVerdict(f.x),
		Marks:          f.s.readMarks(f.x),
		IsUnchecked:    f.isUnchecked(p),
		Pricing:        f.findPricing(p),
	}
	if facts.IsReplacement || from.Number == 0 {
		facts.Variant = crc32.Checksum([]byte(p.key), castagnoli) | 1
	}
	return facts, nil
}

// findKind returns the index of a call's outcome in order.Outcomes.
func (x *row) findKind(p *profile) uint8 { return uint8(kindOf(x.outcome, len(p.corrections) > 0)) }

// ListUnservedKinds returns the values of Facts.Kind that order.RequestCaller.NotServed counts.
func ListUnservedKinds() []int { return []int{kindRefused, kindCut, kindFailed} }

// appendAnsweringNames appends the names of the model that answered a profile's calls, and of its base model.
func (p *profile) appendAnsweringNames(names []string) []string {
	if p.served != "" {
		return append(names, p.served, p.derivative)
	}
	return append(names, p.name, p.req.Derivative, p.req.Model)
}

// findSentVersion returns the configured version to which a profile's calls were sent.
func (p *profile) findSentVersion() string { return cmp.Or(p.servedVersion, p.req.Version) }

// findListedVersion returns the version with which a call is listed.
func (p *profile) findListedVersion(x *row) string {
	if x.outcome == Fallback {
		return p.req.Version
	}
	return p.findSentVersion()
}

// takesPrompt reports whether a profile's calls can have a system prompt.
func (p *profile) takesPrompt() bool {
	return p.req.Generates && p.req.Prompt != correction.PromptNone
}

package finding

import (
	"errors"
	"slices"
	"time"

	"andon/internal/lib/paged"
	"andon/ledger"
)

// These types of ledger entries have an Unexplained as their body.
const (
	TypeUnexplained = "usage_source.unexplained"
	TypeSettled     = "usage_source.settled"
)

// Origin says what is known about usage that no gateway explains.
type Origin string

// The origins.
const (
	OriginUnknown     Origin = "unknown"      // for example, a counter that was reset and already has tokens
	OriginIgnoredKey  Origin = "ignored_key"  // a provider key in ignore_keys
	OriginBeforeStart Origin = "before_start" // the gateways' own key, at a time whose totals were lost in a restart of the control plane
)

// Origins has all origins, the most serious first.
var Origins = []Origin{OriginUnknown, OriginIgnoredKey, OriginBeforeStart}

// IsMinor reports whether usage of this origin alerts only once for each stop, and pages nobody.
func (o Origin) IsMinor() bool { return o != OriginUnknown }

// Unexplained is usage of a stopped model that no gateway explains, but that proves no bypass.
type Unexplained struct {
	Source     string    `json:"usage_source"`
	Correction string    `json:"correction"`
	Origin     Origin    `json:"origin"`
	Detail     string    `json:"detail"`  // clauses with the times, the tokens and the provider's keys
	LastAt     time.Time `json:"last_at"` // the end of the latest period with such usage

	Continues bool `json:"continues,omitzero"` // The entry only updates an earlier one.
	IsSilent  bool `json:"silent,omitzero"`    // Neither its start nor its end sends an alert.
}

// Subject identifies the finding from its start to its end.
func (u Unexplained) Subject() string { return u.Correction + " " + u.Source + " " + string(u.Origin) }

// DescribeStart describes an entry of TypeUnexplained. It names no model and no key.
func (u Unexplained) DescribeStart() string {
	text := "stop " + u.Correction + " may not hold, because usage source " + u.Source + " has counted tokens of a stopped model"
	switch u.Origin {
	case OriginIgnoredKey:
		return text + " for an ignored key"
	case OriginBeforeStart:
		return text + " from before the control plane's restart, which Andon cannot compare with the gateways' requests"
	}
	return text + " that no gateway explains"
}

// DescribeEnd describes an entry of TypeSettled.
func (u Unexplained) DescribeEnd() string {
	return "the tokens that usage source " + u.Source + " counted until " + u.LastAt.UTC().Format(time.DateTime) +
		" UTC no longer put stop " + u.Correction + " in doubt"
}

// HasReported reports whether a finding with the same subject was ever recorded.
func (k *Book) HasReported(u Unexplained) bool {
	return slices.Contains(paged.Value(&k.reported, u.Correction), u.Subject())
}

// FoldUnexplained checks an entry of TypeUnexplained, and returns the function that applies it.
func (k *Book) FoldUnexplained(_ ledger.Entry, u Unexplained) (func(), error) {
	if u.Source == "" || u.Correction == "" {
		return nil, errors.New("unexplained usage must name its usage source and its stop")
	}
	return func() {
		if k.Unexplained == nil {
			k.Unexplained = map[string]Unexplained{}
		}
		k.Unexplained[u.Subject()] = u
		if !k.HasReported(u) {
			paged.AppendTo(&k.reported, u.Correction, u.Subject())
		}
	}, nil
}

// FoldSettled returns the function that applies an entry of TypeSettled.
func (k *Book) FoldSettled(_ ledger.Entry, u Unexplained) (func(), error) {
	return func() { delete(k.Unexplained, u.Subject()) }, nil
}

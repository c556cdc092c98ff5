package api

import (
	"strings"
	"time"

	"andon/correction"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
	"andon/signaltype"
)

// CaseKey is what the signals of a case have in common.
type CaseKey struct {
	Group    string   `json:"group,omitempty"` // as the sender gave it; without one, type, source and models are the key
	Type     string   `json:"type,omitempty"`
	Source   string   `json:"source,omitempty"`
	Models   []string `json:"models,omitempty"`
	Overflow string   `json:"overflow,omitempty"` // id of a sender that has opened too many cases within an hour; its further keys share this case
	BuiltIn  bool     `json:"built_in,omitzero"`  // one of Andon's built-in checks opened the case and chose the group
}

// DescribeOrigin says in plain words where the signals come from. It returns "" for a group that a
// sender has named, because that name says it best.
func (k *CaseKey) DescribeOrigin() string {
	switch {
	case k == nil:
		return "An operator who created the case"
	case k.Overflow != "":
		return "The sender " + k.Overflow + ", which has opened too many cases within an hour"
	case k.BuiltIn:
		return "Andon's built-in checks"
	case k.Group != "":
		return ""
	}
	text := "The source " + signaltype.DescribeSource(k.Source) + ", which sent " + signaltype.Many(k.Type)
	return words.Join(" about ", text, strings.Join(k.Models, ", "))
}

// String describes the key: "drift from monitor about sim-large".
func (k *CaseKey) String() string {
	switch {
	case k == nil:
		return "created manually"
	case k.Overflow != "":
		return "all remaining groups of " + k.Overflow
	case k.BuiltIn:
		return "built-in check"
	case k.Group != "":
		return "group " + k.Group
	case len(k.Models) > 0:
		return k.Type + " from " + k.Source + " about " + strings.Join(k.Models, ", ")
	}
	return k.Type + " from " + k.Source
}

// Detection measures a case against detect_within of the threat that it indicates.
type Detection struct {
	Threat   string              `json:"threat"` // name in the plan
	Within   correction.Duration `json:"within"`
	Due      time.Time           `json:"due"`
	TookMS   int64               `json:"took_ms"` // from the first signal's observed_at until an operator looked at the case, or until now
	Breached bool                `json:"breached"`
}

// SourcePrecision says how often cases with signals of one type and source were right.
type SourcePrecision struct {
	Source string `json:"source"`
	Type   string `json:"type"`
	incident.Rating
}

// DetectorTask asks a team to review a source that was right in fewer than half of its last ten cases.
type DetectorTask struct {
	SourcePrecision           // of those ten
	Team            string    `json:"team,omitempty"` // missing: the plan names no owner
	At              time.Time `json:"at"`
}

// DetectorTaskList has the open tasks.
type DetectorTaskList struct {
	Tasks []DetectorTask `json:"tasks"`
}

// DetectorReview ends the task about a source.
type DetectorReview struct {
	Source string `json:"source"`
	Type   string `json:"type"`
	Reason string `json:"reason"` // what was changed, or why nothing was
}

// MuteMatch has the exact values of the signals that a mute is about: a type and at least one other.
type MuteMatch struct {
	Type   string   `json:"type,omitempty"`
	Source string   `json:"source,omitempty"`
	Group  string   `json:"group,omitempty"`
	Models []string `json:"models,omitempty"`
	Orgs   []string `json:"orgs,omitempty"`
}

// NewMute asks for a mute, by its values or by a case that has them.
type NewMute struct {
	MuteMatch
	Case   string              `json:"case,omitempty"`
	For    correction.Duration `json:"for,omitzero"`     // at most 7d; a preview needs none
	Reason string              `json:"reason,omitempty"` // a preview needs none
}

// MutePreview is what a mute would have hidden in the last seven days.
type MutePreview struct {
	MuteMatch
	Says     string            `json:"says"` // the values, in words
	Signals  int64             `json:"signals"`
	Messages int               `json:"messages"`
	Cases    []string          `json:"cases"`           // newest first
	Right    []string          `json:"right,omitempty"` // those of cases that were right
	Kept     []string          `json:"kept,omitempty"`  // cases with these values that it would not have hidden: SEV-1, SEV-2, no severity, or a source or model younger than a week
	Level    incident.Severity `json:"level" enum:"SEV-3,SEV-4"`
	EndsAt   int64             `json:"ends_at_count"` // so many signals within one hour of the clock end it early
}

// Mute hides the messages about some triage cases. Signals are still counted, and cases and triggers go on.
type Mute struct {
	ID string `json:"id"`
	MuteMatch
	Says      string            `json:"says"` // the values, in words
	State     string            `json:"state" enum:"active,expired,lifted,severity,volume"`
	Reason    string            `json:"reason"`
	Level     incident.Severity `json:"level" enum:"SEV-3,SEV-4"` // the worst that it hides
	EndsAt    int64             `json:"ends_at_count"`            // so many signals within one hour of the clock end it early
	CreatedBy string            `json:"created_by"`
	CreatedAt time.Time         `json:"created_at"`
	ExpiresAt time.Time         `json:"expires_at"`
	EndedAt   time.Time         `json:"ended_at,omitzero"`
	Ended     string            `json:"ended,omitempty"`     // why it ended and what it hid, in words
	Signals   int64             `json:"signals"`             // that came under it
	Messages  int               `json:"messages"`            // that it hid
	Cases     []string          `json:"cases"`               // that those were about
	LastWeek  *MutePreview      `json:"last_week,omitempty"` // only in the answer that creates it
}

// MuteEnd ends a mute.
type MuteEnd struct {
	Reason string `json:"reason,omitempty"`
}

// MuteList has mutes, newest first.
type MuteList struct {
	Mutes []Mute `json:"mutes"`
}

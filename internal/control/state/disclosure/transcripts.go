package disclosure

import (
	"cmp"
	"slices"
	"time"

	"andon/ledger"
)

// The types of entries about transcripts.
const (
	TypeTranscriptsGranted = "transcripts.granted"
	TypeTranscriptsUsed    = "transcripts.used"
)

// UseKind is a way to use transcripts.
type UseKind string

// The ways to use transcripts.
const (
	UseRead   UseKind = "read"
	UseSearch UseKind = "search"
	UseReplay UseKind = "replay"
	UseLines  UseKind = "lines" // the changed lines of a system prompt, which come from gateways' memory
)

// TranscriptsGranted says that others have approved an operator's use of transcripts in an incident or a case, for Shown.
type TranscriptsGranted struct {
	For      string `json:"for"` // the operator
	Incident string `json:"incident"`
	Case     string `json:"case,omitempty"` // instead of Incident
	Reason   string `json:"reason"`
}

// Text describes the entry.
func (b TranscriptsGranted) Text() string {
	if b.Case != "" {
		return b.For + " may read the matched calls or changed lines of case " + b.Case + " for 24 hours: " + b.Reason
	}
	return b.For + " may read transcripts for incident " + b.Incident + " for 24 hours: " + b.Reason
}

// TranscriptsUsed says that the entry's actor has read, searched or replayed transcripts. It has no text of a
// transcript, and not the text that was searched for.
type TranscriptsUsed struct {
	Kind     UseKind `json:"kind"`
	Of       string  `json:"of,omitempty"` // what was used, such as "session run-17"
	Incident string  `json:"incident"`
	Case     string  `json:"case,omitempty"` // set if only the excerpt of this case was read
	Reason   string  `json:"reason"`
}

// Text describes the entry.
func (b TranscriptsUsed) Text() string {
	text := "transcripts were read"
	switch b.Kind {
	case UseSearch:
		text = "transcripts were searched"
	case UseLines:
		text = "the changed lines of a system prompt were read"
	case UseReplay:
		text = "transcripts were replayed"
	}
	if b.Of != "" {
		text += " (" + b.Of + ")"
	}
	return text + ": " + b.Reason
}

// GrantTranscripts folds an entry.
func (l *Log) GrantTranscripts(e ledger.Entry, b TranscriptsGranted) (apply func(), err error) {
	return func() { l.transcripts.add(b.For, cmp.Or(b.Case, b.Incident), e.At, Shown) }, nil
}

// MayUseTranscripts reports whether an approval covers an operator, and the incident or case with an ID.
func (l *Log) MayUseTranscripts(operator, id string, now time.Time) bool {
	return slices.Contains(l.transcripts.within(operator, now, Shown), id)
}

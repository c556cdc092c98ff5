package entry

// TypeRecordingChanged is the type of the entry whose body is a RecordingBody. A gateway that records when it joins
// has one too.
const TypeRecordingChanged = "point.recording_changed"

// RecordingBody says that a gateway has started or stopped recording transcripts, or that it records into another store.
type RecordingBody struct {
	Name        string `json:"name"`
	Transcripts bool   `json:"transcripts"`
	Store       string `json:"store,omitempty"`     // ID of its transcripts; empty in entries of early releases
	Continues   bool   `json:"continues,omitempty"` // It was recording already, so only Store is news.
	Lost        bool   `json:"lost,omitempty"`      // It no longer has the transcripts of its previous store.
	Usual       bool   `json:"usual,omitzero"`      // It is a new ephemeral gateway in a fleet that was recording already.
}

// Text describes the entry.
func (b RecordingBody) Text() string {
	if b.Continues && b.Lost {
		return "gateway " + b.Name + " has lost its earlier transcripts, because it was started with an empty or different disk"
	}
	if b.Continues {
		return "gateway " + b.Name + " continues to record transcripts, and a loss of its disk can now be detected"
	}
	if b.Transcripts {
		return "gateway " + b.Name + " now records transcripts, which contain prompts and responses"
	}
	return "gateway " + b.Name + " no longer records transcripts"
}

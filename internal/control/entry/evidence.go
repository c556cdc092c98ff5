package entry

import (
	"andon/api"
	"time"
)

const (
	TypeEvidenceDue     = "evidence.due"
	TypeEvidenceSealed  = "evidence.sealed"
	TypeEvidenceSkipped = "evidence.skipped"
	TypeEvidenceMissed  = "evidence.missed"
	TypeEvidenceFailed  = "evidence.failed"
)

// EvidenceBody has the fields that all entries about evidence share.
type EvidenceBody struct {
	ID          string   `json:"id"`
	Incident    string   `json:"incident,omitempty"`
	Models      []string `json:"models,omitempty"`
	Sessions    []string `json:"sessions,omitempty"` // that an operator has named
	Corrections []string `json:"altered_by,omitempty"`
	Before      uint64   `json:"before_revision,omitempty"`
	From        uint64   `json:"before_entry,omitempty"` // the command's first entry
	Reason      string   `json:"reason"`

	Ends time.Time `json:"before_end,omitzero"` // when the corrections expire
	Run  string    `json:"run,omitempty"`       // whose step takes it
	Step string    `json:"step,omitempty"`
	By   string    `json:"by,omitempty"` // who chose it, if approvals were needed
}

// EvidenceSealedBody describes the sealed document. It contains no text of callers.
type EvidenceSealedBody struct {
	EvidenceBody
	SHA256   string            `json:"sha256"`
	Size     int64             `json:"size"`
	Asked    int               `json:"points_asked"`
	Answered int               `json:"points_answered"`
	Filing   string            `json:"filing,omitempty"` // if the document is a filing, and no snapshot
	Missing  []api.EvidenceGap `json:"missing,omitempty"`

	Transcripts []api.EvidenceTranscript `json:"transcripts,omitempty"`

	PromptsErasable bool `json:"prompts_erasable,omitzero"` // all its system prompts are in Transcripts, which name their end users
}

package entry

import (
	"time"

	"andon/correction"
)

const (
	TypeRetentionErased    = "retention.erased"
	TypeEvidenceRedacted   = "evidence.redacted"
	TypeRetentionBare      = "retention.without_prompts"
	TypeRetentionNoticed   = "retention.noticed"  // for a plan that was applied before retention was enforced
	TypeRetentionSeen      = "retention.observed" // records that time has passed if no other entry does
	TypeRetentionConfirmed = "retention.clock_confirmed"
	TypeRetentionHeld      = "retention.held"
	TypeRetentionReleased  = "retention.released"
	TypeStoreRetention     = "retention.store_set"
)

// StoreRetentionBody records the setting control.requests.keep.
type StoreRetentionBody struct {
	Keep correction.Duration `json:"keep,omitzero"` // 0: ClickHouse is no longer configured
}

// ErasureBody lists what is erased and why, without content.
type ErasureBody struct {
	Class    string              `json:"class"`
	Keep     correction.Duration `json:"keep"`
	Basis    string              `json:"basis"`
	Version  int                 `json:"plan_version"`
	Incident string              `json:"incident,omitempty"`
	Items    []ErasedItem        `json:"items"`
}

// ErasedItem is one erased item: e-1, i-7/a-2, i-7/n-12, k-3, addresses-14.
type ErasedItem struct {
	Item        string              `json:"item"`
	Since       time.Time           `json:"since"` // start of the retention period
	Age         correction.Duration `json:"age"`
	SHA256      string              `json:"sha256,omitempty"` // of the file
	Commitments []string            `json:"commitments,omitempty"`
}

// RedactedBody replaces a document by a copy without the texts of prompts.
type RedactedBody struct {
	ID       string              `json:"id"`
	Incident string              `json:"incident,omitempty"`
	Reason   string              `json:"reason"`
	SHA256   string              `json:"sha256"` // of the new document
	Size     int64               `json:"size"`
	Was      string              `json:"was_sha256"` // of the old document
	Keep     correction.Duration `json:"keep"`
	Basis    string              `json:"basis"`
	Version  int                 `json:"plan_version"`
	Since    time.Time           `json:"since"`
	Age      correction.Duration `json:"age"`
}

// BareBody lists evidence without prompt texts.
type BareBody struct {
	Evidence []string `json:"evidence"`
}

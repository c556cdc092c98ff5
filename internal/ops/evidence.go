package ops

import (
	"net/http"

	"andon/api"
)

// Evidence snapshots.

var mayReadEvidence = allow("evidence.read", Readers)

var TakeEvidence = declare[api.NewEvidence, api.EvidenceView](Spec{
	Route:      "POST /evidence",
	ID:         "takeEvidence",
	Summary:    "Take an evidence snapshot of the current state, and record its hash in the audit log",
	Permission: allow("evidence.take", Actors),
	Status:     http.StatusCreated,
	Returns:    "The evidence snapshot",
})

var ListEvidence = declare[None, api.EvidenceList](Spec{
	Route:      "GET /evidence",
	ID:         "listEvidence",
	Summary:    "List evidence snapshots, oldest first",
	Permission: mayReadEvidence,
	Params: []Param{
		query("incident", "return only snapshots of this incident"),
		query("state", "return only snapshots in this state", "due", "sealed", "skipped", "missed"),
		query("after", "start the page after this snapshot ID"),
		pageSize100,
	},
})

var GetEvidence = declare[None, api.EvidenceView](Spec{
	Route:      "GET /evidence/{id}",
	ID:         "getEvidence",
	Summary:    "Get the details of an evidence snapshot, without its content",
	Permission: mayReadEvidence,
	Returns:    "The evidence snapshot",
})

var GetEvidenceContent = declare[None, JSON](Spec{
	Route:      "GET /evidence/{id}/content",
	ID:         "getEvidenceContent",
	Summary:    "Download an evidence snapshot exactly as it was recorded. It may contain text from callers",
	Permission: mayReadEvidence,
	Returns:    "Canonical JSON (RFC 8785) whose SHA-256 hash is in the audit log",
})

var GetEvidenceProof = declare[None, api.EvidenceProof](Spec{
	Route:      "GET /evidence/{id}/proof",
	ID:         "getEvidenceProof",
	Summary:    "Get the audit log entry and proof with which you can verify an evidence snapshot offline",
	Permission: mayReadEvidence,
	Returns:    "The audit log entry and its proof",
})

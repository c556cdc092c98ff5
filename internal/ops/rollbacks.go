package ops

import (
	"net/http"

	"andon/api"
)

// Rollbacks of changed model versions and system prompts.

var PreviewRollback = declare[api.NewRollback, api.RollbackPreview](Spec{
	Route:   "POST /rollbacks/preview",
	ID:      "previewRollback",
	Summary: "Show how a changed model version or system prompt would be rolled back",
	Details: "For a version, a gateway sends the provider one small test request. For a system prompt, the response has the " +
		"changed lines, so the approval rules for transcripts apply, and the audit log records the read without any text.",
	Permission:       mayCreateCorrections,
	Returns:          "The corrections that would be applied",
	MayNeedApprovals: true,
})

var CreateRollback = declare[api.NewRollback, api.Rollback](Spec{
	Route:   "POST /rollbacks",
	ID:      "createRollback",
	Summary: "Roll back a changed model version or system prompt",
	Details: "A version is rolled back with a pin, and a system prompt with instructions. For a system prompt, get a preview " +
		"first and send its field `confirm`, because the lines stay in the audit log.",
	Permission:       mayCreateCorrections,
	Status:           http.StatusCreated,
	Returns:          "The corrections, which are being sent to the gateways",
	MayNeedApprovals: true,
})

package cli

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestAnAnswerSaysWhoCreatedItsAccount(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		accepted(t).on("GET /approvals/a-1", 200, `{"id":"a-1","says":"lift c-1","state":"open","asked_by":"op-1","takes":{"approvals":2},
		"answers":[{"by":"op-2","yes":true,"counts":true,"note":"made by ann 1 minute before"}]}`).
			run(t, "approvals", "show", "a-1").wantGolden(t, 0)
	})
}

package cli

import (
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestCorrectionHistory_NamesRequesterAndApprover(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		newFake(t).on("GET /operators", 200, `{"operators":[{"id":"op-2","name":"lead-1"},{"id":"op-3","name":"lead-2"}]}`).
			on("GET /corrections/c-1", 200, `{"id":"c-1","state":"active","kind":"stop","params":{"level":"L3"},"scope":{"all":true},"reason":"r",
			"history":[{"at":"2026-11-20T11:00:00Z","by":"op-3","requested_by":"op-2","action":"excepted","reason":"r"}]}`).
			run(t, "corrections", "c-1").want(t, 0, "excepted by lead-1 (approved by lead-2)")
	})
}

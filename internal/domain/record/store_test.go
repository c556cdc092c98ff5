package record_test

import (
	"testing"

	"andon/internal/domain/record"
	"andon/internal/domain/record/recordtest"
)

func TestRecorder_PassesTheStoreSuite(t *testing.T) {
	t.Parallel()
	recordtest.RunSuite(t, func(r *record.Recorder) record.Store { return r })
}

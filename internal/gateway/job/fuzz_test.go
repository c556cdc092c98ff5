package job_test

import (
	"slices"
	"testing"

	"andon/internal/gateway/job"
)

// No other line in the results of a batch hides the model of a response, or a response without a model.
func FuzzBatchAuthors(f *testing.F) {
	f.Add(`{"result":{"type":"succeeded","message":{"model":"a"}}}` + "\n" + `{"error":{}}`)
	f.Fuzz(func(t *testing.T, others string) {
		models, ok := job.ListAuthors([]byte(others + "\n" + `{"response":{"body":{"model":"stopped"}}}`))
		if ok && !slices.Contains(models, "stopped") {
			t.Fatalf("the authors are %q", models)
		}
		if models, ok := job.ListAuthors([]byte(others + "\n" + `{"response":{"body":{}}}`)); ok {
			t.Fatalf("a response names no model, but the authors are %q", models)
		}
	})
}

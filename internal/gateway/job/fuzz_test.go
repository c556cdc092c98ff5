package job_test

import (
	"slices"
	"testing"

	"andon/internal/gateway/job"
	"andon/internal/wire"
)

// No other line in the results of a batch hides the model of a response, or a response without a model.
func FuzzBatchAuthors(f *testing.F) {
	f.Add(`{"result":{"type":"succeeded","message":{"model":"a"}}}` + "\n" + `{"error":{}}`)
	f.Fuzz(func(t *testing.T, others string) {
		results := []byte(others + "\n" + `{"response":{"body":{"model":"stopped"}}}`)
		var names wire.ResponseNames
		names.Read(results)
		if job.NamesAllAuthors(results) && !names.HasTooMany && !slices.Contains(names.ListModels(), "stopped") {
			t.Fatalf("the authors are %q", names.ListModels())
		}
		if job.NamesAllAuthors([]byte(others + "\n" + `{"response":{"body":{}}}`)) {
			t.Fatal("a response names no model, but all authors count as named")
		}
	})
}

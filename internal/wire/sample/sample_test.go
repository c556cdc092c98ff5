package sample_test

import (
	"testing"

	"andon/correction"
	"andon/internal/wire/sample"
)

func TestSample_EveryFeatureHasARequestThatUsesIt(t *testing.T) {
	for f := correction.Tools; f <= correction.Realtime; f <<= 1 {
		if f == correction.FineTuneServe { // it depends on the model's name
			continue
		}
		made := 0
		for _, w := range sample.AllWires() {
			s := sample.Spec{Model: "m", Text: "Hello.", Feature: f}
			if f == correction.Streaming {
				s.Feature, s.Stream = 0, true
			}
			r, ok := sample.Make(w, s)
			if !ok {
				continue
			}
			made++
			if q, ok := sample.Read(r.Path, r.Body); !ok || q.Features&f == 0 {
				t.Errorf("%v on %s: read %v, features %v in %s", f.Names(), w, ok, q.Features.Names(), r.Body)
			}
		}
		if made == 0 {
			t.Errorf("no wire has a request for %v", f.Names())
		}
	}
}

func TestSample_ValuesAreReadBack(t *testing.T) {
	for _, w := range sample.AllWires() {
		r, _ := sample.Make(w, sample.Spec{Model: "m", Text: "Say \"this\".", MaxTokens: 77, Temperature: 0.5, Messages: 4, Tool: "send_mail"})
		q, ok := sample.Read(r.Path, r.Body)
		if !ok || q.Model != "m" || q.OutputTokens != 77 || q.Temperature != 0.5 || q.Messages != 5 || q.Features&correction.FunctionTools == 0 {
			t.Errorf("%s: %+v", w, q)
		}
	}
}

func TestSampleRead_ModelWithAColonInThePath(t *testing.T) {
	t.Parallel()
	for _, model := range []string{"smol", "smol:latest", "ft:smol:acme::1"} {
		q, ok := sample.Read("/v1beta/models/"+model+":generateContent", `{"contents":[{"parts":[{"text":"Hello."}]}]}`)
		if !ok || q.Model != model {
			t.Errorf("the request for %s is read as one for %q (ok: %t)", model, q.Model, ok)
		}
	}
}

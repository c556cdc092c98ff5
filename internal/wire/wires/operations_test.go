package wires

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

// implied has, for each operation, the features that each of its routes must have. Without them,
// a correction that disables the feature would not reach the route.
var implied = map[wire.Op]correction.Features{
	wire.OpEmbed: correction.Embeddings, wire.OpTranscribe: correction.AudioInput, wire.OpSpeech: correction.AudioOutput,
	wire.OpImage: correction.ImageOutput, wire.OpBatch: correction.Batch, wire.OpFineTune: correction.FineTuneCreate,
	wire.OpRealtime: correction.Realtime, wire.OpFile: correction.Files,
	wire.OpGenerate: 0, wire.OpCountTokens: 0, wire.OpListModels: 0, wire.OpGetModel: 0, wire.OpModerate: 0,
	wire.OpRun: 0, wire.OpStored: 0, wire.OpAccount: 0,
}

// takingPictures are the rows that change a picture or a video of the caller.
var takingPictures = []string{"POST /images/edits", "POST /images/variations", "POST /videos/edits", "POST /videos/extensions", "POST /videos/{video}/remix", "POST /videos/characters"}

func TestOperationsImplyTheirFeatures(t *testing.T) {
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		want, known := implied[rt.Op]
		if !known {
			t.Errorf("%s %s has the operation %d: add it to implied, with its features", w.Name(), row, rt.Op)
		}
		if slices.Contains(takingPictures, row) {
			want |= correction.ImageInput | correction.ImageOutput
		}
		if rt.Stream {
			want |= correction.Streaming
		}
		if rt.Upgrade {
			want |= correction.Realtime
		}
		if lacks := want &^ rt.Features; lacks != 0 {
			t.Errorf("%s %s lacks the features %v, so disabling them does not reach it: add them to its row", w.Name(), row, lacks.Names())
		}
	})
}

// namingIdleModels are the rows that name a model and do not run it.
var namingIdleModels = []string{
	"openai DELETE /models/{model}",
	"openai GET /fine_tuning/checkpoints/{model}/permissions",
	"openai POST /fine_tuning/checkpoints/{model}/permissions",
	"openai DELETE /fine_tuning/checkpoints/{model}/permissions/{permission}",
	"gemini POST /cachedContents",
	"gemini GET /models/{model}/operations",
	"gemini GET /models/{model}/operations/{operation}",
	"gemini GET /tunedModels/{model}",
	"gemini PATCH /tunedModels/{model}",
	"gemini DELETE /tunedModels/{model}",
	"gemini POST /tunedModels/{model}:cancel",
	"gemini POST /tunedModels/{model}:transferOwnership",
	"gemini GET /tunedModels/{model}/operations",
	"gemini GET /tunedModels/{model}/operations/{operation}",
	"gemini POST /tunedModels/{model}/operations/{operation}:cancel",
	"gemini GET /tunedModels/{model}/permissions",
	"gemini POST /tunedModels/{model}/permissions",
	"gemini GET /tunedModels/{model}/permissions/{permission}",
	"gemini PATCH /tunedModels/{model}/permissions/{permission}",
	"gemini DELETE /tunedModels/{model}/permissions/{permission}",
}

// OpStored and OpAccount imply no feature, so a route that runs a model must not have them.
func TestRoutesThatNameAModelSayWhatItDoes(t *testing.T) {
	met := map[string]bool{}
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if rt.ModelIn == wire.ModelNowhere && rt.Model == "" || rt.Op != wire.OpStored && rt.Op != wire.OpAccount {
			return
		}
		row = w.Name() + " " + row
		if met[row] = true; !slices.Contains(namingIdleModels, row) {
			t.Errorf("%q names a model: give it the Op of what the model does, or add it to namingIdleModels if the model does not run", row)
		}
	})
	for _, row := range namingIdleModels {
		if !met[row] {
			t.Errorf("%s is no such route: remove it from namingIdleModels", row)
		}
	}
}

// A stop keeps a caller from fetching stored output only on routes with Answers.
func TestRoutesThatFetchSayWhetherItIsOutput(t *testing.T) {
	const file = "testdata/without-output.txt"
	data, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	listed, met := strings.Split(strings.TrimSpace(string(data)), "\n"), map[string]bool{}
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if rt.Op != wire.OpStored || rt.Answers || rt.Upgrade || !strings.HasPrefix(row, "GET ") {
			return
		}
		row = w.Name() + " " + row
		if met[row] = true; !slices.Contains(listed, row) {
			t.Errorf("%q is served while its model is stopped: give it Answers if it can return a model's output, else add it to %s", row, file)
		}
	})
	for _, row := range listed {
		if !met[row] {
			t.Errorf("%s is no such route: remove it from %s", row, file)
		}
	}
}

// Routes that make pictures or video from a text can also start from a picture.
func TestPicturesInRequestsForMediaAreSeen(t *testing.T) {
	const form = "--b\r\nContent-Disposition: form-data; name=\"%s\r\n\r\nx\r\n--b--\r\n"
	predicting := map[string]bool{
		`{"instances":[{"prompt":"a"}],"parameters":{"sampleCount":1}}`:                       false,
		`{"instances":[{"prompt":"a"},{"prompt":"a","image":{"bytesBase64Encoded":"AAAA"}}]}`: true,
		`{"instances":{"referenceImages":[{}]}}`:                                              true,
	}
	cases := map[string]map[string]bool{
		"openai POST /videos": {
			`{"model":"m","prompt":"a","input_reference":null}`:            false,
			`{"model":"m","prompt":"a","input_reference":{"file_id":"f"}}`: true,
			fmt.Sprintf(form, `prompt"`):                                   false,
			fmt.Sprintf(form, `input_reference"; filename="p.png"`):        true,
			fmt.Sprintf(form, `input_reference[file_id]"`):                 true,
		},
		"gemini POST /models/{model}:predict":            predicting,
		"gemini POST /models/{model}:predictLongRunning": predicting,
	}
	met := map[string]bool{}
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		row = w.Name() + " " + row
		for body, want := range cases[row] {
			met[row] = true
			var e wire.Envelope
			var err error
			if strings.HasPrefix(body, "--") {
				err = wire.ReadForm(rt, "multipart/form-data; boundary=b", []byte(body), &e)
			} else {
				err = w.Read(rt, []byte(body), &e)
			}
			if got := e.Features&correction.ImageInput != 0; err != nil || got != want {
				t.Errorf("%s, %q: a picture is seen: %v; %v", row, body, got, err)
			}
		}
	})
	if len(met) != len(cases) {
		t.Errorf("only these routes were found: %v", met)
	}
}

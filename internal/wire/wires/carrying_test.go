package wires

import (
	"strings"
	"testing"

	"andon/correction"
	"andon/internal/wire"
)

// Members with a picture, for the examples in carrying.
const (
	inputImage = `[{"role":"user","content":[{"type":"input_image","image_url":"https://example.com/p.png"}]}]`
	imageURL   = `[{"type":"image_url","image_url":{"url":"https://example.com/p.png"}}]`
	inlineData = `{"parts":[{"inlineData":{"mimeType":"image/png","data":"AAAA"}}]}`
)

// carrying says for each route with a body how pictures, audio and files in it are dealt with: an
// example in which the reader has to find some, or the reason why it need not look. A path that
// ends in * stands for all that begin like it; that is only for the administration of an account.
var carrying = []struct{ example, reason, rows string }{
	{example: `{"model":"m","messages":[{"role":"user","content":` + imageURL + `}]}`, rows: `openai /chat/completions`},
	{example: `{"model":"m","input":` + inputImage + `}`, rows: `openai /responses /responses/input_tokens /responses/compact /decisions /alpha/search`},
	{example: `{"input":` + imageURL + `}`, rows: `openai /moderations`},
	{example: `{"items":` + inputImage + `}`, rows: `openai /conversations /conversations/{conversation}/items`},
	{example: `{"messages":[{"content":[{"type":"image_file","image_file":{"file_id":"f"}}]}]}`, rows: `openai /threads`},
	{example: `{"role":"user","content":` + imageURL + `}`, rows: `openai /threads/{thread}/messages`},
	{example: `{"model":"m","input_reference":{"file_id":"f"}}`, rows: `openai /videos`},
	{example: `{"model":"m","max_tokens":1,"messages":[{"role":"user","content":[{"type":"image","source":{"type":"file","file_id":"f"}}]}]}`,
		rows: `anthropic /messages /messages/count_tokens`},
	{example: `{"contents":[` + inlineData + `]}`, rows: `gemini :generateContent :streamGenerateContent :countTokens`},
	{example: `{"content":` + inlineData + `}`, rows: `gemini :embedContent`},
	{example: `{"requests":[{"content":` + inlineData + `}]}`, rows: `gemini :batchEmbedContents`},
	{example: `{"model":"m","contents":[{"parts":[{"file_data":{"file_uri":"u"}}]}]}`, rows: `gemini /cachedContents /decisions`},
	{example: `{"model":"m","input":[{"type":"image","uri":"u"}]}`, rows: `gemini /interactions /decisions`},
	{example: `{"instances":[{"image":{"bytesBase64Encoded":"AAAA"}}]}`, rows: `gemini :predict :predictLongRunning`},
	{example: `{"voice":{"sample":{"mime_type":"audio/wav","data":"AAAA"}}}`, rows: `gemini /voices`},

	{reason: "it takes only text", rows: `
		openai /completions /embeddings /audio/speech /images/generations /vector_stores/{vector_store}/search
		anthropic /complete /memory_stores /memory_stores/{memory_store} /memory_stores/{memory_store}/memories /memory_stores/{memory_store}/memories/{memory}`},
	{reason: "each request of a batch is read like one of its own", rows: `
		openai /batches
		anthropic /messages/batches
		gemini :batchGenerateContent :asyncBatchEmbedContent`},
	{reason: "it stores files, and runs no model: the request that uses them counts", rows: `
		openai /files /uploads /uploads/{upload}/complete /uploads/{upload}/parts /skills /skills/{skill}/versions /containers /containers/{container}/files
		openai /vector_stores /vector_stores/{vector_store}/file_batches /vector_stores/{vector_store}/files
		openai /agents/environments /agents/environments/templates /agents/environments/templates/{environment_template} /agents/environments/{environment}/files
		anthropic /files /skills /skills/{skill}/versions /sessions/{session}/resources
		gemini /files /files:register /environments /environments/{environment}/files/{file}
		gemini /fileSearchStores/{file_search_store}:importFile /fileSearchStores/{file_search_store}:uploadToFileSearchStore`},
	{reason: "it has training data, which is no input of a call: fine_tune_create covers it", rows: `
		openai /fine_tuning/jobs
		gemini /tunedModels`},
	{reason: "it has only names, settings or metadata of a stored object", rows: `
		openai /audio/voice_consents/{consent} /chat/completions/{completion} /conversations/{conversation} /evals/{eval} /skills/{skill}
		openai /threads/{thread} /threads/{thread}/messages/{message} /threads/{thread}/runs/{run}
		openai /vector_stores/{vector_store} /vector_stores/{vector_store}/files/{file}
		openai /realtime/calls/{call}/refer /realtime/calls/{call}/reject /live/sessions/{session}/hangup /live/sessions/{session}/refer /live/sessions/{session}/reject
		anthropic /sessions/{session}/resources/{resource} /environments /environments/{environment} /environments/{environment}/work/{work} /environments/{environment}/work/{work}/stop
		gemini /cachedContents/{cached_content} /tunedModels/{model} /fileSearchStores /corpora
		gemini /batches/{batch}:updateGenerateContentBatch /batches/{batch}:updateEmbedContentBatch`},
	{reason: "it administers the account", rows: `
		openai /organization/* /projects/* /vaults* /webhook_endpoints* /fine_tuning/checkpoints/{model}/permissions
		anthropic /organizations/* /tunnels* /vaults* /user_profiles*
		gemini /credentials* /webhooks* /tunedModels/{model}/permissions* /tunedModels/{model}:transferOwnership /corpora/{corpus}/permissions*`},
}

// Without this, disable image_input, audio_input and file_input would miss a new route unnoticed.
func TestEveryRouteSaysWhetherItCarriesMedia(t *testing.T) {
	type entry struct{ wire, path, example string }
	var entries []entry
	for _, c := range carrying {
		if (c.example == "") == (c.reason == "") {
			t.Errorf("give either an example or a reason for %s", c.rows)
		}
		for line := range strings.Lines(strings.TrimSpace(c.rows)) {
			fields := strings.Fields(line)
			for _, path := range fields[1:] {
				entries = append(entries, entry{fields[0], path, c.example})
			}
		}
	}
	used := map[entry]bool{}
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		// The gateway assumes all media for a run, unless that only runs code.
		if rt.Body == wire.BodyNone || rt.Features&wire.Media != 0 || rt.Op == wire.OpRun && rt.Features&correction.CodeExecution == 0 {
			return
		}
		path, _, _ := strings.Cut(strings.Fields(row)[1], "?")
		listed := false
		for _, x := range entries {
			prefix, all := strings.CutSuffix(x.path, "*")
			if x.wire != w.Name() || x.path != path && !(all && strings.HasPrefix(path, prefix)) && !(x.path[0] == ':' && strings.HasSuffix(path, "{model}"+x.path)) {
				continue
			}
			if listed, used[x] = true, true; x.example == "" {
				continue
			}
			var e wire.Envelope
			if err := w.Read(rt, []byte(x.example), &e); err != nil || e.Features&wire.Media == 0 {
				t.Errorf("%s %s: its reader finds no media in %s (error: %v): have it call Use with ImageInput, AudioInput or FileInput", w.Name(), row, x.example, err)
			}
		}
		if !listed {
			t.Errorf("%s %s: can its requests carry pictures, audio or files? If all do, add ImageInput, AudioInput or FileInput to the Features of its row. "+
				"If some do, have its reader call Use, and list it in carrying with an example. If none do, list it there with the reason", w.Name(), row)
		}
	})
	for _, x := range entries {
		if !used[x] {
			t.Errorf("%s %s is no route that needs an entry: remove it from carrying", x.wire, x.path)
		}
	}
}

// Parts are found by their type: other bodies of the same routes must not count as media.
func TestOnlyPartsCountAsMedia(t *testing.T) {
	bodies := map[string]correction.Features{
		`{"model":"m","input":[{"type":"text","text":"image"}],"metadata":{"type":"image"}}`: 0,
		`{"model":"m","items":[{"action":{"type":"screenshot"}}]}`:                           0,
		`{"model":"m","items":[{"content":[{"Type":"input_\u0061udio"}]}]}`:                  correction.AudioInput,
		`{"model":"m","items":[{"output":[{"type":"input_file"},{"type":"input_image"}]}]}`:  correction.FileInput | correction.ImageInput,
	}
	everyRoute(t, func(row string, w wire.Wire, rt wire.Route) {
		if !strings.Contains("POST /moderations,POST /conversations,POST /cachedContents,", row+",") {
			return
		}
		for body, want := range bodies {
			var e wire.Envelope
			if err := w.Read(rt, []byte(body), &e); err != nil || e.Features&wire.Media != want {
				t.Errorf("%s, %s: %v, %v", row, body, e.Features.Names(), err)
			}
		}
	})
}

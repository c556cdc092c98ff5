package cli

import (
	"fmt"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func encodeFiling(state, applicability, contact string) string {
	return fmt.Sprintf(`{"id":"f-1","incident":"i-1","regime":"eu-gdpr","state":%q,"applicability":%q,
		"fields":[{"name":"nature","text":"A leak."},{"name":"contact","text":%q,"notes":["Say whom to ask."]}]}`, state, applicability, contact)
}

func TestFilings_SuggestFinalizingLast(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		for next, draft := range map[string]string{
			"next: andon filings decide i-1 eu-gdpr yes": encodeFiling("draft", "undecided", ""),
			"next: andon filings write f-1 contact TEXT": encodeFiling("draft", "yes", ""),
			"next: andon filings finalize f-1":           encodeFiling("draft", "yes", "privacy@acme.example"),
		} {
			f := newFake(t).on("GET /filings/f-1", 200, draft)
			f.run(t, "filings", "show", "f-1").want(t, 0, next, "note: Say whom to ask.")
		}
	})
}

func TestFilings_FinalizeNamesWhatIsMissing(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("GET /filings/f-1", 200, encodeFiling("draft", "undecided", ""))
		f.on("POST /filings/f-1/finalize", 200, encodeFiling("approved", "undecided", ""))
		f.run(t, "filings", "finalize", "f-1").want(t, 0, `"Not yet known": contact.`, "whether the GDPR applies", "is approved")
	})
}

func TestSeverity_PrintsTheStatusOfAHarm(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /incidents/i-7/severity", 200, `{"id":"i-7","harm":[{"harm":"personal_data","status":"known"}]}`)
		f.run(t, "incidents", "severity", "i-7", "--harm", "personal-data").want(t, 0, "personal_data as known", ":suspected")
	})
}

func TestPromptFilter_AcceptsCommonTextAndStatesItsLimit(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		f := newFake(t).on("POST /corrections/preview", 200, `{"prompt":{"matches":{"requests":3,"users":1}}}`)
		f.run(t, "filter", "--like", "r-1", "--all", "--common", "--preview").want(t, 0, "System prompts are not checked.")
	})
}

package gemini_test

import (
	"slices"
	"strings"
	"testing"

	"andon/internal/wire/gemini"
)

func TestGeminiListsTheMethodsOfModels(t *testing.T) {
	for row := range strings.FieldsSeq("/models/{model}:generateContent /models/{model}:predict /tunedModels/{model}:countTokens") {
		if !slices.Contains(gemini.Routes(), "POST "+row) {
			t.Errorf("Routes lacks POST %s, so no test of every route sees it", row)
		}
	}
}

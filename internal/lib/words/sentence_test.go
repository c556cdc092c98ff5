package words

import "testing"

func TestSentence_LeavesNamesAndCommandsAlone(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"the file is empty":         "The file is empty.",
		"initech has no API key":    "initech has no API key",
		"cannot read plan/a.yaml":   "Cannot read plan/a.yaml",
		"to start it: andon dev":    "To start it: andon dev",
		"It is a sentence already.": "It is a sentence already.",
		"":                          "",
	} {
		if got := Sentence(text); got != want {
			t.Errorf("Sentence(%q) = %q, want %q", text, got, want)
		}
	}
}

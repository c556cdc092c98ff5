package textfile

import (
	"strings"
	"testing"
)

func TestCheckJSON_NamesLineAndCause(t *testing.T) {
	t.Parallel()
	if err := CheckJSON([]byte(" {\"a\": [1]}\n")); err != nil {
		t.Error(err)
	}
	for text, want := range map[string]string{
		"{\n\"a\": 1,\n}":          "line 2: JSON does not allow a comma",
		"{\n\"a\": [1,\n2, ]}":     "line 3: JSON does not allow a comma",
		"{\n'a': 1}":               "line 2: invalid character",
		"{\"a\": 1,\n\"a\": 2}":    "line 2: duplicate",
		"{\"a\": 1}\n\n{\"a\": 1}": "line 3: more text",
		"{\"a\": 1":                "line 1: the text ends",
		"":                         "line 1: the text is empty",
	} {
		if err := CheckJSON([]byte(text)); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

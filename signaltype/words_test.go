package signaltype_test

import (
	"strings"
	"testing"

	"andon/signaltype"
)

func TestEveryKnownSignalHasWords(t *testing.T) {
	t.Parallel()
	for _, name := range signaltype.Names() {
		for _, text := range []string{signaltype.One(name), signaltype.Many(name), signaltype.Title(name, nil)} {
			if text == "" || strings.Contains(text, name) {
				t.Errorf("the signal type %s reads %q", name, text)
			}
		}
	}
}

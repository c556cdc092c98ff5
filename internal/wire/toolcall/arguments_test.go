package toolcall

import (
	"fmt"
	"testing"
)

func TestListArguments(t *testing.T) {
	t.Parallel()
	for arguments, want := range map[string]string{
		`{"Command": "a b", "note": "c"}`:        `[{command [a b] false}]`,
		`{"command": "a", "command": "b"}`:       `[{command [a] false} {command [b] false}]`,
		`{"command": [["a"], ["b", "c"]]}`:       `[{command [a] true} {command [b c] true}]`,
		`{"command[1]": "b", "command[0]": "a"}`: `[{command [a b] true}]`,
		`{"args": ["b"], "program": "a"}`:        `[{command [a b] true}]`,
		`{"x": "{\"sql\": {\"text\": \"a\"}}"}`:  `[{sql [a] false}]`,
		`"a"`:                                    `[{ [a] false}]`,
		`{"x": "\"`:                              `[{ [{"x": "\"] false} { [{"x": ""] false}]`,
	} {
		call := Call{Arguments: []byte(arguments)}
		if got := fmt.Sprint(call.ListArguments([]string{"command", "sql"})); got != want {
			t.Errorf("%s has %s, want %s", arguments, got, want)
		}
	}
}

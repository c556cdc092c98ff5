package term

import (
	"strings"
	"testing"
)

func TestCleanReplacesWhatSteersATerminal(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	in := "a\x1b[2J\x07\u202eb\tc\nd\u009b31m\xff"
	if n, err := Clean(&b).Write([]byte(in)); err != nil || n != len(in) {
		t.Fatalf("Write = %d, %v", n, err)
	}
	if want := "a�[2J���b\tc\nd�31m�"; b.String() != strings.Replace(want, "���b", "��b", 1) {
		t.Errorf("got %q", b.String())
	}
}

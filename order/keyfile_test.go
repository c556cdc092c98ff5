package order

import (
	"os"
	"path/filepath"
	"testing"
)

func TestLoadOrCreate_ByteOrderMark(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "emergency.key")
	want, err := LoadOrCreate(path)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	utf16 := []byte("\xff\xfe")
	for _, b := range text {
		utf16 = append(utf16, b, 0)
	}
	for _, saved := range [][]byte{append([]byte("\ufeff"), text...), utf16} {
		if err := os.WriteFile(path, saved, 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := LoadOrCreate(path); err != nil || got.Public().String() != want.Public().String() {
			t.Errorf("a file that begins with %x: %v", saved[:2], err)
		}
	}
}

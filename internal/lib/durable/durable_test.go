package durable

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func content(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func names(t *testing.T, dir string) (out []string) {
	t.Helper()
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		out = append(out, f.Name())
	}
	return out
}

func TestAFileIsReplacedWhole(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "key")
	for _, text := range []string{"first", "second, longer", ""} {
		if err := WriteFile(name, []byte(text), 0o640); err != nil || content(t, name) != text {
			t.Fatalf("%q %v", content(t, name), err)
		}
		if info, err := os.Stat(name); err != nil || info.Mode() != 0o640 {
			t.Error(info.Mode(), err)
		}
	}
	f, err := Create(name, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	f.WriteString("half")
	if content(t, name) != "" {
		t.Error("half a file is in its place")
	}
	f.Discard()
	f.Discard()
	if n := names(t, dir); len(n) != 1 {
		t.Error("left behind:", n)
	}
}

func TestAFailureLeavesTheFileAsItWas(t *testing.T) {
	dir := t.TempDir()
	name := filepath.Join(dir, "folder") // a file cannot replace it
	if err := os.MkdirAll(filepath.Join(name, "x"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := WriteFile(name, []byte("x"), 0o600); err == nil {
		t.Error("no error")
	}
	if n := names(t, dir); len(n) != 1 {
		t.Error("left behind:", n)
	}
	if err := WriteFile(filepath.Join(dir, "missing", "x"), nil, 0o600); err == nil {
		t.Error("no error")
	}
	if _, err := Create("/dev/null/x", 0o600); err == nil {
		t.Error("no error")
	}
}

func TestANewFileReplacesNone(t *testing.T) {
	name := filepath.Join(t.TempDir(), "key")
	for i, want := range []error{nil, fs.ErrExist} {
		f, err := Create(name, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		f.WriteString([]string{"first", "second"}[i])
		if err := f.CommitNew(); !errors.Is(err, want) || content(t, name) != "first" {
			t.Error(err)
		}
	}
	if n := names(t, filepath.Dir(name)); len(n) != 1 {
		t.Error("left behind:", n)
	}
}

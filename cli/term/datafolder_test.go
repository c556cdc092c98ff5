package term

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestADrillFindsTheControlPlaneOfItsDataFolder(t *testing.T) {
	data := t.TempDir()
	if err := os.WriteFile(filepath.Join(data, "running.json"), []byte(`{"control":"http://127.0.0.1:1"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	c := &Command{Env: Env{Args: []string{"drill", "restore", "b.tar", "--data", data}, Lookup: func(string) (string, bool) { return "", false }}}
	if h, err := c.Here(); err != nil || h.Control != "http://127.0.0.1:1" {
		t.Errorf("%+v, %v", h, err)
	}
}

func TestAClosedWorkingFolderIsNoDataFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("andon-data/running.json", 0o700); err != nil { // reading it fails
		t.Fatal(err)
	}
	statPath = func(string) (fs.FileInfo, error) { return nil, fs.ErrPermission }
	defer func() { statPath = os.Stat }()
	c := &Command{Env: Env{Lookup: func(string) (string, bool) { return "", false }}}
	if _, err := c.Here(); err != nil {
		t.Error(err)
	}
	if hint := denied(c, &fs.PathError{Op: "stat", Path: "andon-data/ledger.db", Err: fs.ErrPermission}); !strings.Contains(hint, "--data") || strings.Contains(hint, "chown") {
		t.Error(hint)
	}
}

package term

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"andon/internal/app/setup"
)

func TestErrorsNameTheDataFolderOfAPackage(t *testing.T) {
	t.Chdir(t.TempDir())
	data := setup.Packaged().Data
	defer func() { statPath = os.Stat }()
	hints := func(installed error) map[string]string {
		statPath = func(path string) (fs.FileInfo, error) {
			if filepath.IsAbs(path) {
				return nil, installed
			}
			return os.Stat(path)
		}
		c := &Command{Lookup: func(string) (string, bool) { return "", false }}
		c.root = &cobra.Command{Use: "backup"}
		c.root.Flags().String("data", "", "")
		of := func(_ any, err error) string { return err.(*UsageError).Hint.Plain() }
		all := map[string]string{
			"no folder": folderHint(c, &fs.PathError{Op: "stat", Path: "andon-data/ledger.db", Err: fs.ErrNotExist}),
			"no server": of(c.Client()),
			"no config": of(c.Installation("missing.yaml", "")),
		}
		c.server = "http://127.0.0.1:1"
		all["no token"] = of(c.Client())
		if installed == fs.ErrPermission {
			all["closed"] = folderHint(c, &fs.PathError{Op: "open", Path: data + "/operator.token", Err: fs.ErrPermission})
		}
		if hint := folderHint(c, &fs.PathError{Op: "open", Path: "other.tar", Err: fs.ErrNotExist}); hint != "" {
			t.Errorf("another file: %s", hint)
		}
		return all
	}
	for what, hint := range hints(fs.ErrPermission) {
		if !strings.Contains(hint, data) || !strings.Contains(hint, "--user=andon") {
			t.Errorf("%s: %q", what, hint)
		}
	}
	for what, hint := range hints(fs.ErrNotExist) {
		if strings.Contains(hint, data) {
			t.Errorf("%s, without a package: %q", what, hint)
		}
	}
}

func TestHints_InTheImage(t *testing.T) {
	t.Chdir(t.TempDir())
	defer func() { statPath = os.Stat }()
	statPath = func(path string) (fs.FileInfo, error) {
		if path == packagedConfig || path == packagedData {
			return nil, nil
		}
		return nil, fs.ErrNotExist
	}
	if err := os.WriteFile("andon.yaml", []byte("data: "+packagedData), 0o600); err != nil {
		t.Fatal(err)
	}
	c := &Command{Lookup: func(string) (string, bool) { return "", false }}
	denied := &fs.PathError{Op: "open", Path: packagedData + "/operator.token", Err: fs.ErrPermission}
	for want, hint := range map[string]string{
		"docker exec": noServer(c).(*UsageError).Hint.Plain(),
		"65532":       folderHint(c, denied),
		"--data":      OrPackagedData("Use --data."),
		"--token":     orPackagedToken(Textf("Use --token")).Plain(),
	} {
		if !strings.Contains(hint, want) || strings.Contains(hint, "sudo") {
			t.Errorf("The hint must mention %s and work without sudo: %s", want, hint)
		}
	}
}

func TestAClosedWorkingFolderIsNoDataFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("andon-data/running.json", 0o700); err != nil { // reading it fails
		t.Fatal(err)
	}
	statPath = func(string) (fs.FileInfo, error) { return nil, fs.ErrPermission }
	defer func() { statPath = os.Stat }()
	c := &Command{Lookup: func(string) (string, bool) { return "", false }}
	if _, err := c.Here(); err != nil {
		t.Error(err)
	}
	if hint := folderHint(c, &fs.PathError{Op: "stat", Path: "andon-data/ledger.db", Err: fs.ErrPermission}); !strings.Contains(hint, "--data") || strings.Contains(hint, "chown") {
		t.Error(hint)
	}
}

package cli

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
	"andon/ledger"
)

// local runs a command without a control plane and without a terminal.
func local(t *testing.T, args ...string) (int, string) {
	t.Helper()
	var out bytes.Buffer
	code := Main(t.Context(), term.Env{Network: bubble.Network(t), Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out, Now: time.Now,
		Lookup: func(string) (string, bool) { return "", false }})
	return code, out.String()
}

// installed makes a data folder with a ledger and some files.
func installed(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	for name, text := range map[string]string{"order.key": "secret", "lists/ab": "content", "gateway/gw-1/state.json": "{}", "lists/cd.part": "half",
		"fingerprints.key": "weekly", "campaigns/callers-0": "callers", "gateway/gw-1/traits/callers-0": "traits", "gateway/gw-1/transcripts/1/4096": "text"} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	signer, _, err := ledger.LoadOrCreateSigner(filepath.Join(dir, "ledger.key"), "example.com/andon")
	if err != nil {
		t.Fatal(err)
	}
	l, err := ledger.OpenSQLite(filepath.Join(dir, "ledger.db"), signer)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() }) // it is in use while it is backed up
	if _, err := l.Append(t.Context(), 0, ledger.Entry{Type: "test", At: time.Now(), Actor: "op-1", Body: []byte(`{}`)}); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestBackupAndBack(t *testing.T) {
	t.Parallel()
	dir, file := installed(t), filepath.Join(t.TempDir(), "b.tar")
	if code, text := local(t, "backups", "create", file, "--data", dir); code != term.ExitDone {
		t.Fatal(code, text)
	}
	to := filepath.Join(t.TempDir(), "new")
	if code, text := local(t, "backups", "restore", file, "--data", to); code != term.ExitFailed || !strings.Contains(text, "may bring back") || !strings.Contains(text, "--yes") {
		t.Error("it does not ask about erasures:", code, text)
	}
	if code, text := local(t, "backups", "restore", file, "--data", to, "--yes"); code != term.ExitDone {
		t.Fatal(code, text)
	}
	for name, want := range map[string]string{"order.key": "secret", "lists/ab": "content", "gateway/gw-1/state.json": "{}"} {
		if got, err := os.ReadFile(filepath.Join(to, name)); err != nil || string(got) != want {
			t.Errorf("%s: %q %v", name, got, err)
		}
	}
	for _, name := range []string{"lists/cd.part", "fingerprints.key", "campaigns/callers-0", "gateway/gw-1/traits/callers-0", "gateway/gw-1/transcripts/1/4096"} {
		if _, err := os.Stat(filepath.Join(to, name)); err == nil {
			t.Errorf("%s was kept", name)
		}
	}
	if code, text := local(t, "ledger", "verify", "--data", to); code != term.ExitDone || !strings.Contains(text, "1 entry") {
		t.Error(code, text)
	}
	if mark, err := os.ReadFile(filepath.Join(to, "restored")); err != nil || !strings.HasPrefix(string(mark), "restored on ") {
		t.Errorf("the folder is not marked: %q %v", mark, err)
	}
	if code, _ := local(t, "backups", "create"); code != term.ExitUsage {
		t.Error("without a file:", code)
	}
}

// A damaged backup, or one with a path outside of the folder, restores nothing.
func TestDamagedBackupsRestoreNothing(t *testing.T) {
	t.Parallel()
	dir, file := installed(t), filepath.Join(t.TempDir(), "b.tar")
	if code, text := local(t, "backups", "create", file, "--data", dir); code != term.ExitDone {
		t.Fatal(code, text)
	}
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Replace(whole, []byte("content"), []byte("CONTENT"), 1)
	outside := func() []byte {
		var b bytes.Buffer
		w := tar.NewWriter(&b)
		for _, f := range [][2]string{{"andon-backup.json", `{"format":1,"taken_at":"2030-01-01T00:00:00Z"}`}, {"data/../../escaped", "x"}} {
			w.WriteHeader(&tar.Header{Name: f[0], Size: int64(len(f[1])), Mode: 0o600})
			w.Write([]byte(f[1]))
		}
		w.Close()
		return b.Bytes()
	}()
	for name, data := range map[string][]byte{"a byte": flipped, "cut short": whole[:len(whole)/2], "not a backup": []byte("hello"), "empty": nil, "a path that leads out": outside} {
		to := filepath.Join(t.TempDir(), "new")
		if err := os.WriteFile(file, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if code, text := local(t, "backups", "restore", file, "--data", to, "--yes"); code != term.ExitFailed {
			t.Errorf("%s: %d %s", name, code, text)
		}
		if left, _ := os.ReadDir(to); len(left) > 0 {
			t.Errorf("%s: it left %v", name, left)
		}
	}
}

// An unsuitable target is refused with the reason, and stays unchanged.
func TestBackupTargets(t *testing.T) {
	t.Parallel()
	dir, to := installed(t), t.TempDir()
	link := filepath.Join(to, "link")
	if err := os.Symlink(filepath.Join(dir, "lists"), link); err != nil {
		t.Fatal(err)
	}
	shut := filepath.Join(to, "shut")
	if err := os.Mkdir(shut, 0o500); err != nil {
		t.Fatal(err)
	}
	for _, x := range []struct {
		file, says string
		code       int
	}{
		{filepath.Join(dir, "x.tar"), "is in the data folder", term.ExitUsage},
		{filepath.Join(link, "x.tar"), "is in the data folder", term.ExitUsage},
		{to, "is a folder", term.ExitUsage},
		{filepath.Join(to, "none", "x.tar"), "first: mkdir -p " + filepath.Join(to, "none"), term.ExitFailed},
		{filepath.Join(shut, "x.tar"), "permission to write the backup to " + shut, term.ExitFailed},
	} {
		if strings.HasPrefix(x.file, shut) && os.Getuid() == 0 {
			continue // root may write anywhere
		}
		for _, replace := range []string{"--replace=false", "--replace"} {
			code, text := local(t, "backups", "create", x.file, replace, "--data", dir)
			if code != x.code || !strings.Contains(text, x.says) || strings.Contains(text, "--replace") || strings.Contains(text, "user that") {
				t.Errorf("%s %s: %d %s", x.file, replace, code, text)
			}
		}
		if _, err := os.Stat(filepath.Join(filepath.Dir(x.file), "x.tar")); err == nil {
			t.Errorf("%s was written", x.file)
		}
	}
}

// The error for a truncated file names the file and has a hint.
func TestIncompleteFiles(t *testing.T) {
	t.Parallel()
	dir, folder := installed(t), t.TempDir()
	file, export, order := filepath.Join(folder, "b.tar"), filepath.Join(folder, "record.jsonl"), filepath.Join(folder, "order.json")
	if code, text := local(t, "backups", "create", file, "--data", dir); code != term.ExitDone {
		t.Fatal(code, text)
	}
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range []int{0, 300, 700, len(whole) / 2, len(whole) - 2000} {
		if err := os.WriteFile(file, whole[:n], 0o600); err != nil {
			t.Fatal(err)
		}
		code, text := local(t, "backups", "restore", file, "--data", filepath.Join(folder, "new"), "--yes")
		if code != term.ExitFailed || !strings.Contains(text, file+" is incomplete") || !strings.Contains(text, "Copy the backup again") || strings.Contains(text, "EOF") {
			t.Errorf("%d of %d bytes: %d %s", n, len(whole), code, text)
		}
	}
	for name, text := range map[string]string{export: `{"seq":0,`, order: `{"payloadType":"application/vnd.andon`, order + ".proof": `{"id":"e-1",`} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, x := range []struct {
		name string
		args []string
	}{
		{export, []string{"ledger", "verify", "--export", export, "--public-key", filepath.Join(dir, "ledger.key.pub")}},
		{order, []string{"emergency", "send", order}},
		{order + ".proof", []string{"incidents", "evidence", "verify", order, "--public-key", filepath.Join(dir, "ledger.key.pub")}},
	} {
		if code, text := local(t, x.args...); code == term.ExitDone || !strings.Contains(text, x.name+" is incomplete") || !strings.Contains(text, "again") {
			t.Errorf("%v: %d %s", x.args, code, text)
		}
	}
}

package backup

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// packBackup returns a backup with one file beside its head.
func packBackup(f *testing.F, name string) []byte {
	var archive, sums bytes.Buffer
	w := tar.NewWriter(&archive)
	add := func(name, text string) {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(text))}); err != nil {
			f.Fatal(err)
		}
		io.WriteString(w, text)
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256([]byte(text)), name)
	}
	add(backupHead, `{"format":1}`)
	add(name, "content")
	add(backupSums, sums.String())
	w.Close()
	return archive.Bytes()
}

// FuzzWalkBackup checks that a backup yields only regular files within the data folder, and that it counts as intact
// only if it has the checksum of each.
func FuzzWalkBackup(f *testing.F) {
	intact := packBackup(f, backupData+"ledger.db")
	for _, archive := range [][]byte{
		intact, intact[:1500], bytes.Replace(intact, []byte("content"), []byte("changed"), 1),
		packBackup(f, backupData+"../outside"), packBackup(f, backupData+"/outside"), []byte("\x1f\x8b"),
	} {
		f.Add(archive)
	}
	f.Fuzz(func(t *testing.T, archive []byte) {
		dir := t.TempDir()
		file := filepath.Join(dir, "backup.tar")
		if err := os.WriteFile(file, archive, 0o600); err != nil {
			t.Fatal(err)
		}
		if head, err := readBackupHead(file); err == nil && head.Format != 1 {
			t.Fatalf("accepted the format %d", head.Format)
		}
		sums := map[string][sha256.Size]byte{}
		err := walkBackup(t.Context(), file, func(int64, string) {}, func(h *tar.Header, r io.Reader) error {
			if name := strings.TrimPrefix(h.Name, backupData); h.Typeflag != tar.TypeReg || !filepath.IsLocal(name) {
				t.Fatalf("%q of type %c would be unpacked", h.Name, h.Typeflag)
			}
			if h.Size > int64(len(archive)) { // A sparse file can be far larger than the archive.
				return io.ErrUnexpectedEOF
			}
			content, err := io.ReadAll(r)
			sums[h.Name] = sha256.Sum256(content)
			return err
		})
		for name, sum := range sums {
			if err == nil && !bytes.Contains(archive, fmt.Appendf(nil, "%x  %s", sum, name)) {
				t.Fatalf("accepted %q without its checksum", name)
			}
		}
		if err != nil && bytes.Equal(archive, intact) {
			t.Fatal(err)
		}
	})
}

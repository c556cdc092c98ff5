package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// member is a file of an archive.
type member struct {
	name string // in the archive
	from string // on disk
	mode int64
}

// archive writes the tar archive of a platform.
func (r *release) archive(p platform, programs []string) error {
	top := fmt.Sprintf("andon_%s_%s_%s", r.version, p.os, p.arch)
	members := []member{{"LICENSE", "LICENSE", 0o644}, {"README.md", "README.md", 0o644}, {"andon.example.yaml", "andon.example.yaml", 0o644}}
	for _, program := range programs {
		members = append(members, member{filepath.Base(program), program, 0o755})
	}
	members = append(members, member{"litellm/andon_guardrail.py", "internal/app/setup/litellmhook/andon_guardrail.py", 0o644})
	if p.os == "linux" {
		members = append(members, member{"service/andon.service", "packaging/andon.service", 0o644}, member{"service/andon.yaml", r.config(), 0o644}, member{"service/environment", "packaging/environment", 0o600})
	}
	folders := map[string]string{"docs": "docs"}
	if p.os != "windows" {
		folders["share"] = r.manual()
	}
	for to, from := range folders {
		err := fs.WalkDir(os.DirFS(from), ".", func(name string, d fs.DirEntry, err error) error {
			if err == nil && !d.IsDir() {
				members = append(members, member{to + "/" + name, filepath.Join(from, name), 0o644})
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	slices.SortFunc(members, func(a, b member) int { return strings.Compare(a.name, b.name) })
	name := top + ".tar.gz"
	f, err := os.Create(filepath.Join(r.dir, name))
	if err != nil {
		return err
	}
	defer f.Close()
	if err := r.tar(f, top, members); err != nil {
		return err
	}
	r.files = append(r.files, name)
	return f.Close()
}

// tar writes members below the folder top. Everything in it is of root, and of the commit's date.
func (r *release) tar(w io.Writer, top string, members []member) error {
	z, err := gzip.NewWriterLevel(w, gzip.BestCompression)
	if err != nil {
		return err
	}
	t := tar.NewWriter(z)
	for _, m := range members {
		content, err := os.ReadFile(m.from)
		if err != nil {
			return err
		}
		if err := t.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: top + "/" + m.name, Mode: m.mode, Size: int64(len(content)), ModTime: r.date, Format: tar.FormatPAX}); err != nil {
			return err
		}
		if _, err := t.Write(content); err != nil {
			return err
		}
	}
	if err := t.Close(); err != nil {
		return err
	}
	return z.Close()
}

// writeSums writes SHA256SUMS over all files, in the form of sha256sum, and signs it if there is
// a key.
func (r *release) writeSums(key string) error {
	slices.Sort(r.files)
	var sums bytes.Buffer
	for _, name := range r.files {
		content, err := os.ReadFile(filepath.Join(r.dir, name))
		if err != nil {
			return err
		}
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(content), name)
	}
	path := filepath.Join(r.dir, "SHA256SUMS")
	if err := os.WriteFile(path, sums.Bytes(), 0o644); err != nil {
		return err
	}
	r.files = append(r.files, "SHA256SUMS")
	if key == "" {
		return nil
	}
	if err := show(exec.Command("ssh-keygen", "-Y", "sign", "-n", "file", "-f", key, path)); err != nil {
		return err
	}
	r.files = append(r.files, "SHA256SUMS.sig")
	return nil
}

package postgres

import (
	"bytes"
	"context"
	"crypto/rand"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/store"
	"andon/ledger"
)

// mountSecret replaces the file "password" in dir as the kubelet does, and returns its path.
func mountSecret(t *testing.T, dir, content string) string {
	t.Helper()
	version := must(os.MkdirTemp(dir, "..version"))
	expect(t, os.WriteFile(filepath.Join(version, "password"), []byte(content), 0o644), nil)
	expect(t, os.Symlink(version, filepath.Join(dir, "..next")), nil)
	expect(t, os.Rename(filepath.Join(dir, "..next"), filepath.Join(dir, "..data")), nil)
	path := filepath.Join(dir, "password")
	if _, err := os.Lstat(path); err != nil {
		expect(t, os.Symlink("..data/password", path), nil)
	}
	return path
}

func TestPasswordFile_FollowsARotation(t *testing.T) {
	t.Parallel()
	admin, dir := newSchema(t), t.TempDir()
	address := must(url.Parse(admin))
	user := "u" + strings.ToLower(rand.Text())
	pgtest.Exec(t, admin, "CREATE USER "+user+" PASSWORD 'secret-1'; GRANT ALL ON SCHEMA "+address.Query().Get("search_path")+" TO "+user)
	setServer := func(password string) { pgtest.Exec(t, admin, "ALTER USER "+user+" PASSWORD '"+password+"'") }
	setFile := func(password string) string { return mountSecret(t, dir, "*:*:*:"+user+":"+password+"\n") }
	address.User = url.User(user)
	db := connect(t, address.String()+"&passfile="+setFile("secret-1"))
	var logged bytes.Buffer
	db.password.log = slog.New(slog.NewTextHandler(&logged, nil))
	term := lead(t, db)
	reconnectAndWrite := func() error {
		pgtest.Exec(t, admin, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = '"+user+"'")
		for _, pool := range db.pools {
			pool.Reset() // Termination is asynchronous, so a connection could otherwise serve one more write.
		}
		return term.Files().Write("list", []byte("acme"))
	}

	setServer("secret-2")
	setFile("secret-2")
	ctx, stopListening := context.WithCancel(t.Context())
	var hasListened bool
	err := db.listen(ctx, new(atomic.Bool), func() {
		hasListened = true
		stopListening()
	})
	if stopListening(); !hasListened {
		t.Fatalf("the listener did not connect: %v", err)
	}
	expect(t, reconnectAndWrite(), nil)
	expect(t, db.Snapshot(t.Context(), func(ledger.Store, store.Store) error { return nil }), nil)

	for _, content := range []string{"", "", "other:*:*:*:x", "*:*:*", "*:*:*:" + user + ":secr"} {
		mountSecret(t, dir, content)
		expect(t, reconnectAndWrite(), nil)
	}

	setFile("secret-3") // The file changes before the server does.
	expect(t, reconnectAndWrite(), nil)
	setServer("secret-3")
	expect(t, reconnectAndWrite(), nil)

	setServer("secret-4")
	db.pools[filePool].Reset()
	err = term.Files().Write("list", []byte("globex"))
	expect(t, err, errPassword)
	if text := err.Error(); !strings.Contains(text, "write the current password of user "+user+" to "+dir) || strings.Contains(text, "secret-") {
		t.Errorf("the error lacks advice, or shows a password: %v", err)
	}
	setFile("secret-4")
	expect(t, reconnectAndWrite(), nil)

	setServer("secret-5")
	mountSecret(t, dir, "secret-5\n") // The file changes its format.
	expect(t, reconnectAndWrite(), nil)

	db.Close()
	db.password.mu.Lock()
	defer db.password.mu.Unlock()
	if text := logged.String(); strings.Count(text, "is empty") != 1 || strings.Count(text, "has no line") != 1 || strings.Contains(text, "secret-") {
		t.Errorf("each problem must be logged once, without a password:\n%s", text)
	}
}

func TestPasswordFile_Sources(t *testing.T) {
	home := t.TempDir()
	write := func(name, content string) string {
		path := filepath.Join(home, name)
		expect(t, os.WriteFile(path, []byte(content), 0o440), nil)
		return path
	}
	write(".pgpass", "other:*:*:*:wrong\ndb:5432:andon:andon:from\\:home\n")
	lines := write("lines", "\ufeff*:*:*:*:from-lines\r\n")
	bare := write("a+b", "only:this\n")
	wide := write("wide", "\xff\xfep\x00w\x00\r\x00\n\x00")
	t.Setenv("HOME", home)
	const address = "postgres://andon@db:5432/andon"
	for _, c := range []struct{ name, address, passfile, password, want string }{
		{"home", address, "", "", "from:home"},
		{"PGPASSFILE", address, lines, "", "from-lines"},
		{"option", address + "?passfile=" + bare, lines, "", "only:this"},
		{"UTF-16", address, wide, "", "pw"},
		{"PGPASSWORD", address, lines, "from-variable", "from-variable"},
		{"URL", "postgres://andon:from-url@db/andon", lines, "", "from-url"},
	} {
		t.Setenv("PGPASSFILE", c.passfile)
		t.Setenv("PGPASSWORD", c.password)
		conn := &must(parseURL(c.address)).ConnConfig.Config
		file := findPasswordFile(c.address, conn)
		file.setPassword(conn)
		isFixed := c.name == "PGPASSWORD" || c.name == "URL"
		if conn.Password != c.want || (file == nil) != isFixed {
			t.Errorf("%s: got %q, want %q; follows a file: %t", c.name, conn.Password, c.want, file != nil)
		}
	}
}

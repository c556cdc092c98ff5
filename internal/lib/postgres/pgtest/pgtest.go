// Package pgtest runs real PostgreSQL servers for tests, on loopback and in temporary folders. A test is skipped
// if PostgreSQL is not installed. Servers and their folders disappear with the test process, even if it is killed.
package pgtest

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// Key is a store key for tests.
const Key = "a-store-key-that-is-only-for-tests"

// Server is a PostgreSQL server whose superuser is andon.
type Server struct {
	programs, dir, password string
	port                    int
	remove                  func()
}

var shared struct {
	sync.Mutex
	server *Server
}

// URL returns the URL of a new database on a server that all tests of this process share.
func URL(t testing.TB) string {
	t.Helper()
	shared.Lock()
	defer shared.Unlock()
	if shared.server == nil {
		s := newServer(t)
		s.initialize(t, nil)
		shared.server = s
	}
	return shared.server.URL(t)
}

// Start returns a server of the test's own. The settings are lines of postgresql.conf, such as "fsync = on".
func Start(t testing.TB, settings ...string) *Server {
	t.Helper()
	s := newServer(t)
	t.Cleanup(s.remove)
	s.initialize(t, settings)
	return s
}

func newServer(t testing.TB) *Server {
	t.Helper()
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // Debian does not put it on PATH.
	if path, err := exec.LookPath("initdb"); err == nil {
		found = append(found, path)
	}
	if len(found) == 0 {
		t.Skip("PostgreSQL is not installed; install the package postgresql, or put initdb on PATH")
	}
	initdb, err := filepath.EvalSymlinks(found[len(found)-1]) // The other programs may have no links.
	check(t, err)
	dir, err := os.MkdirTemp("", "andon-pg-")
	check(t, err)
	s := &Server{programs: filepath.Dir(initdb), dir: dir, password: rand.Text()}
	s.remove = s.startShell(t, `read line; "$0/pg_ctl" stop -D "$1/data" -m immediate; rm -rf "$1"`, s.programs, dir)
	return s
}

// startShell runs a script that cleans up when its input is closed, by stop or by the death of this process.
func (s *Server) startShell(t testing.TB, script string, args ...string) (stop func()) {
	shell := exec.Command("sh", append([]string{"-c", script}, args...)...)
	check(t, prepareCommand(shell, s.dir))
	input, err := shell.StdinPipe()
	check(t, err)
	check(t, shell.Start())
	return func() { input.Close(); shell.Wait() }
}

func (s *Server) writeFile(t testing.TB, name, text string) {
	file := filepath.Join(s.dir, name)
	check(t, os.WriteFile(file, []byte(text), 0o644))
	check(t, os.Chmod(file, 0o644)) // The folder is private, and may belong to another user.
}

func findFreePort(t testing.TB) int {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer listener.Close()
	return listener.Addr().(*net.TCPAddr).Port
}

func (s *Server) initialize(t testing.TB, settings []string) {
	t.Helper()
	s.writeFile(t, "password", s.password)
	s.run(t, "initdb", "--username=andon", "--pwfile=password", "--auth=md5", "--no-sync", "--no-locale", "--encoding=UTF8")
	s.configure(t, append([]string{"listen_addresses = '127.0.0.1'", "unix_socket_directories = ''", "fsync = off",
		"shared_buffers = 32MB", "max_connections = 300", "max_wal_size = 128MB"}, settings...))
	s.Start(t)
}

// configure adds the settings and a free port to postgresql.conf.
func (s *Server) configure(t testing.TB, settings []string) {
	t.Helper()
	s.port = findFreePort(t)
	f, err := os.OpenFile(filepath.Join(s.dir, "data", "postgresql.conf"), os.O_APPEND|os.O_WRONLY, 0)
	check(t, err)
	defer f.Close()
	_, err = fmt.Fprintf(f, "port = %d\n%s\n", s.port, strings.Join(settings, "\n"))
	check(t, err)
}

// StartReplica returns a streaming replica of the server.
func (s *Server) StartReplica(t testing.TB) *Server {
	t.Helper()
	replica := newServer(t)
	t.Cleanup(replica.remove)
	replica.password = s.password
	replica.run(t, "pg_basebackup", "--dbname="+s.formatURL("postgres"), "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	replica.configure(t, []string{"synchronous_standby_names = ''"})
	replica.Start(t)
	return replica
}

// Addr returns the server's host and port.
func (s *Server) Addr() string { return fmt.Sprint("127.0.0.1:", s.port) }

// URL creates a database and returns its URL.
func (s *Server) URL(t testing.TB) string {
	t.Helper()
	name := "test_" + strings.ToLower(rand.Text())
	Exec(t, s.formatURL("postgres"), "CREATE DATABASE "+name)
	return s.formatURL(name)
}

func (s *Server) formatURL(database string) string {
	return "postgres://andon:" + s.password + "@" + s.Addr() + "/" + database + "?sslmode=disable"
}

// Start starts a server that was stopped.
func (s *Server) Start(t testing.TB) { s.run(t, "pg_ctl", "start", "--log=log") }

// Stop shuts the server down, and ends its connections.
func (s *Server) Stop(t testing.TB) { s.run(t, "pg_ctl", "stop", "--mode=fast") }

// Crash stops the server without a checkpoint, so that its next start needs a recovery.
func (s *Server) Crash(t testing.TB) { s.run(t, "pg_ctl", "stop", "--mode=immediate") }

// Restart stops and starts the server.
func (s *Server) Restart(t testing.TB) { s.Stop(t); s.Start(t) }

// Promote turns a replica into a primary.
func (s *Server) Promote(t testing.TB) { s.run(t, "pg_ctl", "promote") }

func (s *Server) run(t testing.TB, program string, args ...string) {
	t.Helper()
	cmd := exec.Command(filepath.Join(s.programs, program), append(args, "--pgdata="+filepath.Join(s.dir, "data"))...)
	check(t, prepareCommand(cmd, s.dir))
	if out, err := cmd.CombinedOutput(); err != nil {
		log, _ := os.ReadFile(filepath.Join(s.dir, "log"))
		t.Fatalf("%s failed: %v\n%s%s", program, err, out, log[max(0, len(log)-2000):])
	}
}

// Exec runs SQL without waiting for replicas. It returns the first value of the last statement's result, or "".
func Exec(t testing.TB, url, sql string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	conn, err := pgconn.Connect(ctx, url+"&synchronous_commit=local")
	check(t, err)
	defer conn.Close(ctx)
	results, err := conn.Exec(ctx, sql).ReadAll()
	check(t, err)
	if len(results) == 0 || len(results[len(results)-1].Rows) == 0 {
		return ""
	}
	return string(results[len(results)-1].Rows[0][0])
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

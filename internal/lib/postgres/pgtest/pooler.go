package pgtest

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

// StartPgBouncer runs PgBouncer in transaction mode in front of the server, and returns its host and port.
func (s *Server) StartPgBouncer(t testing.TB) string {
	t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/pgbouncer"); err != nil {
			t.Skip("PgBouncer is not installed; install the package pgbouncer")
		}
	}
	port := findFreePort(t)
	s.writeFile(t, "users", fmt.Sprintf("%q %q\n", "andon", s.password))
	s.writeFile(t, "pgbouncer.ini", fmt.Sprintf(`[databases]
* = host=127.0.0.1 port=%d
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = md5
auth_file = users
pool_mode = transaction
server_round_robin = 1
`, s.port, port))
	t.Cleanup(s.startShell(t, `"$0" pgbouncer.ini 2>pgbouncer.log & read line; kill -9 $!; wait`, program))
	address := fmt.Sprint("127.0.0.1:", port)
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		if conn, err := net.Dial("tcp", address); err == nil {
			conn.Close()
			return address
		}
	}
	log, _ := os.ReadFile(filepath.Join(s.dir, "pgbouncer.log"))
	t.Fatalf("PgBouncer did not start:\n%s", log)
	return ""
}

//go:build real

package realtest

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"andon/api"
	"andon/internal/lib/postgres/pgtest"
)

// A patroniMember is a database machine: Patroni, its PostgreSQL, and PgBouncer in transaction mode.
type patroniMember struct {
	*process
	dir, api, url, pooler string
}

// startUnprivileged runs a program that refuses to run as root. For root, the user nobody gets the folder.
func startUnprivileged(t *testing.T, dir string, command ...string) *process {
	if os.Geteuid() == 0 {
		runInstaller(t, "the configuration", "chown", "-R", "65534", dir)
		command = append([]string{"setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"}, command...)
	}
	return startProcess(t, dir, []string{"HOME=" + dir}, command[0], command[1:]...)
}

func startPatroniMember(t *testing.T, name, etcd, password string) *patroniMember {
	patroni, pgbouncer := debianProgram(t, "patroni", "patroni"), debianProgram(t, "pgbouncer", "pgbouncer")
	debianProgram(t, "pg_ctlcluster", "postgresql")
	programs, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	dir, err := os.MkdirTemp("", "andon-patroni-") // Another user cannot enter t.TempDir.
	failOn(t, err)
	rest, server := freeAddress(t), freeAddress(t)
	m := &patroniMember{dir: dir, api: "http://" + rest, pooler: freeAddress(t), url: "postgres://andon:" + password + "@" + server + "/postgres?sslmode=disable"}
	t.Cleanup(func() { m.crashServer(t); os.RemoveAll(dir) })
	writeFile(t, dir+"/patroni.yaml", fmt.Sprintf(`scope: acme
name: %s
etcd3: {host: %q}
restapi: {listen: %[3]q, connect_address: %[3]q}
watchdog: {mode: "off"}
bootstrap:
  dcs: {ttl: 20, loop_wait: 1, retry_timeout: 5, maximum_lag_on_failover: 0x10000000}
  initdb: [no-sync, no-locale, {encoding: UTF8}]
postgresql:
  listen: %[4]q
  connect_address: %[4]q
  bin_dir: %[5]s
  data_dir: %[6]s/data
  basebackup: {checkpoint: fast}
  parameters: {unix_socket_directories: %[6]s, shared_buffers: 32MB}
  pg_hba: [host all all 127.0.0.1/32 md5, host replication all 127.0.0.1/32 md5]
  authentication:
    superuser: {username: andon, password: %[7]q}
    replication: {username: replica, password: %[7]q}
`, name, etcd, rest, server, slices.Max(programs), dir, password))
	_, serverPort, _ := net.SplitHostPort(server)
	_, poolerPort, _ := net.SplitHostPort(m.pooler)
	writeFile(t, dir+"/users", fmt.Sprintf("%q %q\n", "andon", password))
	writeFile(t, dir+"/pgbouncer.ini", fmt.Sprintf(`[databases]
* = host=127.0.0.1 port=%s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %s
unix_socket_dir =
auth_type = md5
auth_file = users
pool_mode = transaction
`, serverPort, poolerPort))
	startUnprivileged(t, dir, pgbouncer, "pgbouncer.ini")
	m.process = startUnprivileged(t, dir, patroni, "patroni.yaml")
	return m
}

// crashServer ends PostgreSQL at once. It outlives Patroni, because it has a process group of its own.
func (m *patroniMember) crashServer(t *testing.T) {
	file := filepath.Join(m.dir, "data", "postmaster.pid")
	text, _ := os.ReadFile(file)
	if pid, _ := strconv.Atoi(strings.Split(string(text), "\n")[0]); pid > 0 && syscall.Kill(pid, syscall.SIGQUIT) == nil {
		eventually(t, "PostgreSQL has exited", func() error {
			if _, err := os.Stat(file); err == nil {
				return fmt.Errorf("%s exists", file)
			}
			return nil
		})
	}
}

// stallReplication waits until the replica has all writes, and then freezes the process that sends them.
func (m *patroniMember) stallReplication(t *testing.T) {
	position := pgtest.Exec(t, m.url, "SELECT pg_current_wal_lsn()")
	eventually(t, "the replica has caught up", func() error {
		sender, err := strconv.Atoi(pgtest.Exec(t, m.url, "SELECT pid FROM pg_stat_replication WHERE replay_lsn >= '"+position+"'"))
		if err != nil {
			return err
		}
		return syscall.Kill(sender, syscall.SIGSTOP)
	})
}

func TestPatroni_SwitchoverAndFailoverBehindPgBouncer(t *testing.T) {
	etcd, password := strings.TrimPrefix(startEtcd(t), "http://"), rand.Text()
	first := startPatroniMember(t, "first", etcd, password)
	first.awaitReady(t, first.api+"/primary")
	second := startPatroniMember(t, "second", etcd, password)
	second.awaitReady(t, second.api+"/replica")
	url := "postgres://andon:" + password + "@" + first.pooler + "," + second.pooler + "/postgres?sslmode=disable"
	c := startCluster(t, false, url, url)

	// Neither a failover of Andon nor a planned switchover of the database loses anything.
	w := startWorkload(t, c)
	c.machines[c.findLeader(t)].interrupt(t, syscall.SIGKILL, func() {})
	c.awaitRecovery(t)
	t.Log(send(t, "POST", first.api+"/switchover", `{"leader":"first","candidate":"second"}`, nil).body)
	second.awaitReady(t, second.api+"/primary")
	first.awaitReady(t, first.api+"/replica")
	c.awaitRecovery(t)
	w.verify(t)
	c.checkOneHistory(t)

	// The primary dies with a block and a revocation that its replica lacks.
	key := runJSON[api.Key](t, &c.installation, "keys", "create", "--org", "initech")
	second.stallReplication(t)
	lost, err := c.blockUser(t.Context(), "lost", "5s")
	failOn(t, err)
	c.run(t, "keys", "revoke", key.ID, "--reason", "leaked")
	c.awaitStatus(t, c.key, "lost", http.StatusForbidden)
	c.awaitStatus(t, key.Secret, "anyone", http.StatusUnauthorized)
	checkEnforced := func() {
		for _, m := range c.machines {
			if blocked, revoked := m.callModel(c.key, "lost"), m.callModel(key.Secret, "anyone"); blocked != 403 || revoked != 401 {
				t.Fatalf("%s answers the blocked user with %d, and the revoked key with %d.", m.name, blocked, revoked)
			}
		}
	}
	second.kill()
	second.crashServer(t)
	w = startWorkload(t, c)
	eventually(t, "the gateways have handed back the block and the revocation", func() error {
		checkEnforced()
		if c.countLogged("the database has lost audit log entries") == 0 {
			return fmt.Errorf("there is no alarm")
		}
		found := fetch[api.RecoveredList](t, c, "/recovered")
		for _, id := range []string{lost.ID, key.ID} {
			if !slices.ContainsFunc(found.Recovered, func(r *api.Recovered) bool { return r.ID == id }) {
				return fmt.Errorf("%s is missing from %+v", id, found)
			}
		}
		return nil
	})
	c.awaitRecovery(t)
	checkEnforced()
	// The reason that it gives comes from a control plane or a gateway, whichever has reported the loss first.
	status, _ := c.tryRun("status", "--all")
	for _, want := range []string{"restored from a backup", lost.ID + " was recovered", key.ID + " was recovered"} {
		if !strings.Contains(status, want) {
			t.Errorf("andon status does not say %q:\n%s", want, status)
		}
	}

	// What was recovered is in the database again, and can be lifted as usual.
	c.machines[c.findLeader(t)].interrupt(t, syscall.SIGKILL, func() {})
	c.awaitRecovery(t)
	checkEnforced()
	c.run(t, "backups", "adopt", lost.ID)
	c.lift(t, lost.ID)
	c.awaitStatus(t, c.key, "lost", http.StatusOK)
	w.verify(t)
}

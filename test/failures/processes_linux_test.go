//go:build slow

package failures

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"andon/internal/lib/postgres/pgtest"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/testx"
	"andon/internal/sim"
	"andon/internal/sim/sink"
)

func TestFailures_WithRealProcesses(t *testing.T) {
	t.Parallel()
	program := filepath.Join(t.TempDir(), "andon")
	output, err := exec.Command("go", "build", "-buildvcs=false", "-ldflags=-s -w", "-o", program, "andon/cmd/andon").CombinedOutput()
	if err != nil {
		t.Fatalf("cannot build the program: %v\n%s", err, output)
	}
	causes := map[string]func(*testing.T, string) (*world, func()){
		databaseDown:     stopDatabase,
		controlDiskFull:  fillControlDisk,
		gatewayDiskFull:  fillGatewayDisk,
		gatewayDiskHangs: hangGatewayDisk,
		logBlocked:       blockLog,
	}
	for _, failure := range processRows {
		t.Run(failure, func(t *testing.T) {
			t.Parallel()
			w, repair := causes[failure](t, program)
			w.checkRow(failure, repair)
		})
	}
}

func stopDatabase(t *testing.T, program string) (w *world, repair func()) {
	database := pgtest.Start(t)
	w, _ = startProcesses(t, program, fmt.Sprintf("  store: %q\n  store_key: %s\n", database.URL(t), pgtest.Key))
	database.Stop(t)
	return w, func() { database.Start(t) }
}

func fillControlDisk(t *testing.T, program string) (w *world, repair func()) {
	w, in := startProcesses(t, program, "")
	in.control.setDiskFull(t, true)
	return w, func() { in.control.setDiskFull(t, false) }
}

func fillGatewayDisk(t *testing.T, program string) (w *world, repair func()) {
	w, in := startProcesses(t, program, "")
	setAll := func(isFull bool) {
		in.haveFullDisks = isFull
		for _, p := range in.gateways {
			p.setDiskFull(t, isFull)
		}
	}
	setAll(true)
	return w, func() { setAll(false) }
}

// hangGatewayDisk replaces the file of recent policy updates by a named pipe, which nobody can open alone.
func hangGatewayDisk(t *testing.T, program string) (w *world, repair func()) {
	w, in := startProcesses(t, program, "")
	path := filepath.Join(in.gateways[0].dir, "data", "gateway", "gateway-1", "tail.log")
	failOnError(t, os.Remove(path))
	failOnError(t, unix.Mkfifo(path, 0o600))
	w.expectExit(0, "keys", "create", "--org", "acme") // The stop is then not the first update that has to wait.
	return w, func() {
		pipe, err := os.OpenFile(path, os.O_RDWR, 0)
		failOnError(t, err)
		failOnError(t, os.Remove(path))
		failOnError(t, pipe.Close())
	}
}

func blockLog(t *testing.T, program string) (w *world, repair func()) {
	w, in := startProcesses(t, program, "")
	in.log.block(t)
	return w, func() { in.log.resume(t) }
}

const operatorToken = "op_0123456789abcdefghijklmnopqrstuvwxyz"

// processes is an installation of real programs on loopback.
type processes struct {
	t          *testing.T
	program    string
	config     string // andon.yaml, without the addresses and folders
	controlURL string
	log        *logPipe
	control    *process
	gateways   []*process

	haveFullDisks bool // also those of new gateways
}

// process is one andon serve with its folder.
type process struct {
	gateway
	part       string
	dir        string
	variables  []string
	isDiskFull bool
	cmd        *exec.Cmd
}

// startProcesses starts an installation with further lines in the section control of its andon.yaml.
func startProcesses(t *testing.T, program, controlSettings string) (*world, *processes) {
	w := &world{t: t, lease: 6 * time.Second, quietPeriod: 5 * time.Second}
	provider, err := sim.New(sim.Config{Listen: "127.0.0.1:0"})
	failOnError(t, err)
	failOnError(t, provider.Start(t.Context()))
	t.Cleanup(func() { provider.Stop(context.Background()) })

	address := findFreeAddress(t)
	in := &processes{t: t, program: program, controlURL: "https://" + address, log: newLogPipe(t)}
	w.installation = in
	in.config = w.describeGateways(provider.URL()) + "  shutdown_delay: 0s\n"
	in.config += "control:\n  join_secret: a-join-secret-that-is-only-for-tests\n"
	in.control = in.startProcess("serve", "control", in.config+controlSettings+w.startReceivers(),
		"ANDON_CONTROL_INITIAL_TOKEN="+operatorToken,
		"ANDON_CONTROL_LISTEN="+address,
		"ANDON_CONTROL_TLS_MODE=auto",
		"ANDON_CONTROL_BUS_LISTEN="+findFreeAddress(t),
		"ANDON_CONTROL_BUS_TLS_MODE=auto")
	w.awaitReady(in.launchGateway())
	w.awaitReady(in.launchGateway())
	w.prepare()
	return w, in
}

// startReceivers starts the webhook, the pager and the monitor, and returns the setting control.alerts.
func (w *world) startReceivers() string {
	serve := func(handler http.Handler) string {
		server := httptest.NewServer(handler)
		w.t.Cleanup(server.Close)
		return server.URL
	}
	secret := sink.NewSecret()
	var err error
	w.webhook, err = sink.New(secret, time.Now)
	failOnError(w.t, err)
	w.pager, err = sink.New(secret, time.Now)
	failOnError(w.t, err)
	return fmt.Sprintf(`  alerts:
    - {name: webhook, url: %q, secret: %q}
    - {name: pager, kind: pagerduty, url: %q, secret: 0123456789abcdef0123456789abcdef}
    - {name: monitor, kind: heartbeat, url: %q, every: 1s}
`, serve(w.webhook), secret, serve(w.pager)+sink.PagerDutyPath, serve(http.HandlerFunc(w.countHeartbeat)))
}

func (in *processes) RunCommand(args ...string) (output string, exitCode int) {
	return runCommand(in.t, map[string]string{
		"ANDON_SERVER": in.controlURL,
		"ANDON_TOKEN":  operatorToken,
		"ANDON_CA":     filepath.Join(in.control.dir, "data", "ca.crt"),
	}, args...)
}

func (in *processes) listGateways() []gateway {
	return slicesx.Map(in.gateways, func(p *process) gateway { return p.gateway })
}

func (in *processes) launchGateway() gateway {
	requests := findFreeAddress(in.t)
	admin := findFreeAddress(in.t)
	p := in.startProcess("serve", "gateway", in.config,
		fmt.Sprint("ANDON_GATEWAY_NAME=gateway-", len(in.gateways)+1),
		"ANDON_GATEWAY_LISTEN="+requests,
		"ANDON_GATEWAY_ADMIN="+admin,
		"ANDON_GATEWAY_JOIN_URL="+in.controlURL)
	p.gateway = gateway{requests: "http://" + requests, admin: "http://" + admin}
	in.gateways = append(in.gateways, p)
	return p.gateway
}

// restartGateways lets the first gateway crash, and shuts the others down in order.
func (in *processes) restartGateways() {
	signal := syscall.SIGKILL
	for _, p := range in.gateways {
		p.stop(in.t, signal)
		in.run(p)
		signal = syscall.SIGTERM
	}
}

func (in *processes) startProcess(part, config string, variables ...string) *process {
	p := &process{part: part, dir: in.t.TempDir(), variables: variables, isDiskFull: in.haveFullDisks}
	failOnError(in.t, os.WriteFile(filepath.Join(p.dir, "andon.yaml"), []byte("data: data\n"+config), 0o600))
	in.run(p)
	in.t.Cleanup(func() { p.stop(in.t, syscall.SIGKILL) })
	return p
}

// run starts the program without any of the test's own environment variables.
func (in *processes) run(p *process) {
	script := `exec "$@"`
	if p.isDiskFull {
		script = "ulimit -S -f 0; " + script
	}
	p.cmd = exec.Command("/bin/sh", "-c", script, "sh", in.program, "serve", p.part, "--config", "andon.yaml")
	p.cmd.Dir = p.dir
	p.cmd.Env = append([]string{"HOME=" + p.dir, "TMPDIR=" + p.dir}, p.variables...)
	p.cmd.Stdout = in.log.input
	p.cmd.Stderr = in.log.input
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	failOnError(in.t, p.cmd.Start())
}

func (p *process) stop(t *testing.T, signal syscall.Signal) {
	p.cmd.Process.Signal(signal)
	timeout := time.AfterFunc(testx.Patience, func() { p.cmd.Process.Kill() })
	p.cmd.Wait()
	if !timeout.Stop() {
		t.Errorf("the %s did not exit after the signal %q", p.part, signal)
	}
}

// setDiskFull makes every write to a file fail, also after a restart. It limits the size of files to 0, because
// mounting a small disk would need special rights. So the process still sees free space.
func (p *process) setDiskFull(t *testing.T, isFull bool) {
	p.isDiskFull = isFull
	var limit unix.Rlimit
	failOnError(t, unix.Getrlimit(unix.RLIMIT_FSIZE, &limit))
	if isFull {
		limit.Cur = 0
	}
	failOnError(t, unix.Prlimit(p.cmd.Process.Pid, unix.RLIMIT_FSIZE, &limit, nil))
}

// Servers get ports below the ephemeral range, so that no outgoing connection takes one during a restart.
const firstPort, portCount = 12000, 20000

var (
	portOffset = rand.Int64N(portCount)
	portsUsed  atomic.Int64
)

func findFreeAddress(t *testing.T) string {
	for range portCount {
		address := fmt.Sprint("127.0.0.1:", firstPort+(portOffset+portsUsed.Add(1))%portCount)
		listener, err := net.Listen("tcp", address)
		if err == nil {
			listener.Close()
			return address
		}
	}
	t.Fatal("no loopback port is free")
	return ""
}

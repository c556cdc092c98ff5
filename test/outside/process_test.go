//go:build slow

package outside

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// patience bounds every wait for something that must happen. It is generous, because the machine may be busy.
const patience = 2 * time.Minute

// await polls until check succeeds, and otherwise returns its last error.
func await(what string, check func() error) error {
	deadline := time.Now().Add(patience)
	for {
		err := check()
		if err == nil {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("waited %s for %s: %w", patience, what, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// process is a running server of the program under test.
type process struct {
	cmd    *exec.Cmd
	log    string
	exited chan struct{}
}

// newCommand prepares a run of the program that inherits no settings or credentials from the test's environment.
func newCommand(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, *program, args...)
	cmd.Dir = dir
	cmd.Env = []string{"HOME=" + dir, "TMPDIR=" + dir, "AWS_EC2_METADATA_DISABLED=true"}
	cmd.Env = append(cmd.Env, "GOMAXPROCS=1", "GOGC=400") // Dozens of servers share the processors.
	cmd.SysProcAttr = childAttributes()
	return cmd
}

// startServer runs andon serve with a configuration, in a folder that may hold the data of an earlier process.
func startServer(dir, part string, config object) (*process, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, "andon.yaml"), []byte(encode(config)), 0o600); err != nil {
		return nil, err
	}
	p := &process{log: filepath.Join(dir, "log"), exited: make(chan struct{})}
	log, err := os.OpenFile(p.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	p.cmd = newCommand(context.Background(), dir, "serve", part, "--config", "andon.yaml")
	p.cmd.Stdout = log
	p.cmd.Stderr = log
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		p.cmd.Wait()
		totals.add("milliseconds of CPU/"+part, int((p.cmd.ProcessState.UserTime() + p.cmd.ProcessState.SystemTime()).Milliseconds()))
		close(p.exited)
	}()
	return p, nil
}

// stop sends a signal and waits until the process has exited.
func (p *process) stop(signal os.Signal) error {
	p.cmd.Process.Signal(signal)
	select {
	case <-p.exited:
		return nil
	case <-time.After(patience):
		p.cmd.Process.Kill()
		return p.explain(fmt.Errorf("the process ignored the signal %v for %s", signal, patience))
	}
}

// freeze suspends the process, as a paused virtual machine would. Its connections stay open.
func (p *process) freeze() error { return p.cmd.Process.Signal(syscall.SIGSTOP) }

func (p *process) thaw() error { return p.cmd.Process.Signal(syscall.SIGCONT) }

func (p *process) hasExited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}

// awaitReady waits until check succeeds. It gives up early if the process exits.
func (p *process) awaitReady(check func() error) error {
	err := await("a server to start", func() error {
		if p.hasExited() {
			return nil
		}
		return check()
	})
	if p.hasExited() {
		err = errors.New("a server exited at its start")
	}
	if err != nil {
		return p.explain(err)
	}
	return nil
}

// explain adds the end of the process's log to an error.
func (p *process) explain(err error) error {
	log, _ := os.ReadFile(p.log)
	return fmt.Errorf("%w; %s ends with:\n%s", err, p.log, log[max(0, len(log)-2000):])
}

// Servers get ports below the ephemeral range, so that no outgoing connection takes one during a restart.
const firstPort, portCount = 12000, 20000

var (
	portOffset = rand.Int64N(portCount)
	portsUsed  atomic.Int64
)

func findFreeAddress() string {
	for range portCount {
		address := fmt.Sprint("127.0.0.1:", firstPort+(portOffset+portsUsed.Add(1))%portCount)
		listener, err := net.Listen("tcp", address)
		if err == nil {
			listener.Close()
			return address
		}
	}
	panic("no loopback port is free")
}

// relay forwards TCP connections to a control plane, and can cut them.
type relay struct {
	listener net.Listener

	mu     sync.Mutex
	target string // empty while the relay is cut
	conns  []net.Conn
}

func startRelay(target string) (*relay, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	r := &relay{listener: listener, target: target}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			r.forward(conn)
		}
	}()
	return r, nil
}

func (r *relay) address() string { return r.listener.Addr().String() }

func (r *relay) forward(from net.Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	to, err := net.Dial("tcp", r.target)
	if err != nil {
		from.Close()
		return
	}
	r.conns = append(r.conns, from, to)
	pipe := func(a, b net.Conn) {
		io.Copy(a, b)
		a.Close()
		b.Close()
	}
	go pipe(from, to)
	go pipe(to, from)
}

// redirect ends all connections, and sends new ones to target. An empty target refuses them.
func (r *relay) redirect(target string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, conn := range r.conns {
		conn.Close()
	}
	r.conns = nil
	r.target = target
}

func (r *relay) close() {
	r.listener.Close()
	r.redirect("")
}

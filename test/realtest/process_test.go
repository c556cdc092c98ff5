//go:build real

package realtest

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// patience is how long a test waits for another program. Some take a minute to start on a small machine.
const patience = 3 * time.Minute

// A process is a program that runs until it is stopped or its test ends.
type process struct {
	name   string
	cmd    *exec.Cmd
	log    string // the file with its standard output and error
	exited chan struct{}
}

// startProcess starts a program in dir with additional environment variables. If the test fails, it shows the end of
// the program's output.
func startProcess(t testing.TB, dir string, env []string, program string, args ...string) *process {
	t.Helper()
	log, err := os.CreateTemp(t.TempDir(), "log")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { log.Close() })
	p := &process{name: filepath.Base(program), cmd: exec.Command(program, args...), log: log.Name()}
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = dir, log, log
	p.cmd.Env = append(append(os.Environ(), noTelemetry...), env...)
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that its children can be stopped with it
	p.start(t)
	t.Cleanup(func() {
		p.kill()
		if t.Failed() {
			t.Logf("The output of %s ends with:\n%s", p.name, lastLines(p.output(), 30))
		}
	})
	return p
}

func (p *process) start(t testing.TB) {
	t.Helper()
	if err := p.cmd.Start(); err != nil {
		t.Fatalf("Could not start %s: %v", p.cmd.Path, err)
	}
	p.exited = make(chan struct{})
	go func() {
		p.cmd.Wait()
		close(p.exited)
	}()
}

// restart waits until the program has exited, and starts it again in the same way.
func (p *process) restart(t testing.TB) {
	t.Helper()
	p.awaitExit(t)
	old := p.cmd
	p.cmd = &exec.Cmd{Path: old.Path, Args: old.Args, Dir: old.Dir, Env: old.Env, Stdout: old.Stdout, Stderr: old.Stderr, SysProcAttr: old.SysProcAttr}
	p.start(t)
}

func (p *process) output() string {
	text, _ := os.ReadFile(p.log) // The file exists until the test ends.
	return string(text)
}

// stop sends SIGTERM and waits until the program has exited.
func (p *process) stop(t testing.TB) {
	t.Helper()
	p.cmd.Process.Signal(syscall.SIGTERM)
	p.awaitExit(t)
}

func (p *process) awaitExit(t testing.TB) {
	t.Helper()
	select {
	case <-p.exited:
	case <-time.After(patience):
		t.Fatalf("%s did not exit", p.name)
	}
}

// kill ends the program and its children at once.
func (p *process) kill() {
	select {
	case <-p.exited: // Its process ID may belong to another program by now.
	default:
		syscall.Kill(-p.cmd.Process.Pid, syscall.SIGKILL)
		<-p.exited
	}
}

// awaitReady waits until a URL of the program returns status 200.
func (p *process) awaitReady(t testing.TB, url string) {
	t.Helper()
	eventually(t, p.name+" is ready", func() error {
		select {
		case <-p.exited:
			t.Fatalf("%s exited while it was starting", p.name)
		default:
		}
		r, err := trySend(http.MethodGet, url, "", nil)
		if err == nil && r.status != http.StatusOK {
			err = fmt.Errorf("%s returns status %d", url, r.status)
		}
		return err
	})
}

// eventually repeats check until it returns nil, and fails the test with the last error if that takes too long.
func eventually(t testing.TB, expected string, check func() error) {
	t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("Waited %s until %s: %v", patience, expected, err)
		}
	}
}

var usedPorts sync.Map

// freeAddress returns an unused loopback address. Its port is below the range from which the system assigns ports,
// so that no outgoing connection takes it before the program listens.
func freeAddress(t testing.TB) string {
	t.Helper()
	for range 1000 {
		address := fmt.Sprintf("127.0.0.1:%d", 30_000+rand.IntN(2_700))
		if _, used := usedPorts.LoadOrStore(address, true); used {
			continue
		}
		if listener, err := net.Listen("tcp", address); err == nil {
			listener.Close()
			return address
		}
	}
	t.Fatal("There is no free port.")
	return ""
}

// A response is an HTTP response whose body has been read.
type response struct {
	status int
	header http.Header
	body   string
}

// client ignores the proxy variables of the environment, so that requests stay on loopback.
var client = &http.Client{Transport: &http.Transport{}, Timeout: patience}

// openRequest sends a request with a JSON body and returns before the response's body has been read.
func openRequest(method, url, body string, header map[string]string) (*http.Response, error) {
	req, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	for name, value := range header {
		req.Header.Set(name, value)
	}
	return client.Do(req)
}

func trySend(method, url, body string, header map[string]string) (response, error) {
	resp, err := openRequest(method, url, body, header)
	if err != nil {
		return response{}, err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	return response{resp.StatusCode, resp.Header, string(data)}, err
}

// send is trySend for a request that must get a response.
func send(t testing.TB, method, url, body string, header map[string]string) response {
	t.Helper()
	r, err := trySend(method, url, body, header)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func bearer(key string) map[string]string { return map[string]string{"Authorization": "Bearer " + key} }

func writeFile(t testing.TB, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func lastLines(text string, n int) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

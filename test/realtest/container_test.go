//go:build real

package realtest

import (
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"andon/api"
)

// A containerHost runs Andon as containers would, but as ordinary processes. Each gets a loopback address in place of
// 0.0.0.0 and its DNS name, and a folder in place of its root.
type containerHost struct {
	dir, network string
	addresses    []string // pairs of an address in the configuration and its replacement
	count        int
}

type container struct {
	*process
	host           *containerHost
	name, ip, root string
	args           []string
	env            map[string]string
	user           int // also its group; used only if the test runs as root
}

func newContainerHost(t *testing.T) *containerHost {
	h := &containerHost{dir: t.TempDir(), network: fmt.Sprintf("127.%d.%d.", 1+rand.IntN(250), rand.IntN(250))}
	failOn(t, os.Chmod(filepath.Dir(h.dir), 0o755))
	program, err := os.ReadFile(andonProgram)
	failOn(t, err)
	failOn(t, os.WriteFile(filepath.Join(h.dir, "andon"), program, 0o755))
	provider := freeAddress(t)
	startProcess(t, h.dir, nil, andonProgram, "serve", "sim", "--listen", provider)
	h.addresses = []string{"https://api.openai.com", "http://" + provider, "gpt-5", "sim-large"}
	return h
}

func (h *containerHost) assignIP(dnsName string) string {
	h.count++
	ip := fmt.Sprint(h.network, h.count)
	h.addresses = append(h.addresses, "//"+dnsName+":", "//"+ip+":")
	return ip
}

func (h *containerHost) newContainer(name, dnsName string) *container {
	ip := h.assignIP(dnsName)
	return &container{host: h, name: name, ip: ip, root: filepath.Join(h.dir, ip), env: map[string]string{}}
}

// balance passes connections for a DNS name to the last of the containers that accepts them.
func (h *containerHost) balance(t *testing.T, dnsName, port string, containers []*container) {
	listener, err := net.Listen("tcp", h.assignIP(dnsName)+":"+port)
	failOn(t, err)
	t.Cleanup(func() { listener.Close() })
	forward := func(in net.Conn) {
		defer in.Close()
		for _, c := range slices.Backward(containers) {
			if out, err := net.Dial("tcp", c.ip+":"+port); err == nil {
				go func() { io.Copy(out, in); out.Close() }()
				io.Copy(in, out)
				return
			}
		}
	}
	go func() {
		for in, err := listener.Accept(); err == nil; in, err = listener.Accept() {
			go forward(in)
		}
	}()
}

// localize replaces a container's paths and addresses.
func (c *container) localize(text string) string {
	text = strings.ReplaceAll(text, "//${POD_NAME}", "//"+c.env["POD_NAME"])
	own := []string{"0.0.0.0:", c.ip + ":", "//localhost:", "//" + c.ip + ":", "/etc/andon", c.root + "/etc/andon", "/var/lib/andon", c.root + "/var/lib/andon"}
	return strings.NewReplacer(append(own, c.host.addresses...)...).Replace(text)
}

// put creates a file or folder that belongs to the container's group, but not to its user.
func (c *container) put(t *testing.T, path string, mode os.FileMode, content string) {
	path = filepath.Join(c.root, path)
	failOn(t, os.MkdirAll(filepath.Dir(path), 0o755))
	if mode.IsDir() {
		failOn(t, os.Mkdir(path, 0o755))
	} else {
		writeFile(t, path, c.localize(content))
	}
	if os.Geteuid() == 0 {
		failOn(t, os.Chown(path, 0, c.user))
	}
	failOn(t, os.Chmod(path, mode))
}

// commandLine returns the command that runs andon as the container's user, with only its variables.
func (c *container) commandLine(args []string) []string {
	line := []string{"env", "-i", "TMPDIR=" + c.root + "/tmp"}
	if os.Geteuid() == 0 {
		line = append([]string{"setpriv", fmt.Sprint("--reuid=", c.user), fmt.Sprint("--regid=", c.user), "--clear-groups", "--no-new-privs"}, line...)
	}
	for name, value := range c.env {
		line = append(line, name+"="+c.localize(value))
	}
	line = append(line, filepath.Join(c.host.dir, "andon"))
	for _, arg := range args {
		line = append(line, c.localize(arg))
	}
	return line
}

func (c *container) start(t *testing.T) {
	line := c.commandLine(c.args)
	c.process = startProcess(t, c.root, nil, line[0], line[1:]...)
	c.process.name = c.name
}

// tryExec runs a command of andon as kubectl exec would, and returns its output in JSON.
func (c *container) tryExec(args ...string) (string, error) {
	line := c.commandLine(append(args, "-o", "json"))
	cmd, stderr := exec.Command(line[0], line[1:]...), new(strings.Builder)
	cmd.Dir, cmd.Stderr = c.root, stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("andon %q in %s: %w\n%s%s", args, c.name, err, out, stderr)
	}
	return string(out), err
}

func (c *container) exec(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.tryExec(args...)
	failOn(t, err)
	return out
}

// awaitGateways waits until a control plane lists exactly these gateways, and all are up to date.
func (c *container) awaitGateways(t *testing.T, gateways ...*container) {
	t.Helper()
	want := map[string]string{}
	for _, g := range gateways {
		want[g.name] = "synced"
	}
	eventually(t, fmt.Sprint("the gateways are ", want), func() error {
		out, err := c.tryExec("gateways")
		if out == "" || err != nil && len(want) > 0 {
			return err
		}
		got := map[string]string{}
		for _, p := range decode[api.PointList](t, out).Points {
			got[p.Name] = p.State
		}
		if !maps.Equal(got, want) || !strings.Contains(out, `"points"`) {
			return fmt.Errorf("they are %s", out)
		}
		return nil
	})
}

// expectStatus sends a gateway a request for the model.
func (c *container) expectStatus(t *testing.T, key string, status int) {
	t.Helper()
	r := send(t, http.MethodPost, "http://"+c.ip+":8080/v1/chat/completions", `{"model":"sim-large","user":"user-1","messages":[{"role":"user","content":"Hello"}]}`, bearer(key))
	if r.status != status {
		t.Fatalf("%s returns status %d, want %d: %s", c.name, r.status, status, r.body)
	}
}

//go:build real

package realtest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

// A natsServer is one member of a cluster.
type natsServer struct {
	*process
	address, monitor, route string
}

// startNATSCluster runs three servers with the manual's configuration, which also demand a client certificate. It
// writes a private CA and a certificate to dir.
func startNATSCluster(t *testing.T, dir string, env []string) []*natsServer {
	program, openssl := debianProgram(t, "nats-server", "nats-server"), debianProgram(t, "openssl", "openssl")
	issue := func(name string, more ...string) {
		runInstaller(t, "a certificate", append([]string{openssl, "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=" + name,
			"-keyout", filepath.Join(dir, name+".key"), "-out", filepath.Join(dir, name+".crt")}, more...)...)
	}
	issue("ca")
	issue("other-ca")
	issue("server", "-CA", dir+"/ca.crt", "-CAkey", dir+"/ca.key", "-addext", "subjectAltName=IP:127.0.0.1")
	writeFile(t, dir+"/nats.conf", pageBlock(t, "nats.md", "server", "/etc/nats", dir, "tls {", "tls {\nverify: true\nca_file: \"ca.crt\""))
	var servers []*natsServer
	var routes []string
	for range 3 {
		s := &natsServer{address: freeAddress(t), monitor: freeAddress(t), route: freeAddress(t)}
		servers, routes = append(servers, s), append(routes, `"nats://`+s.route+`"`)
	}
	for i, s := range servers {
		file := fmt.Sprintf("%s/nats-%d.conf", dir, i)
		writeFile(t, file, fmt.Sprintf("include nats.conf\nlisten: %q\nhttp: %q\ncluster {name: acme, listen: %q, routes: [%s]}\n", s.address, s.monitor, s.route, strings.Join(routes, ",")))
		s.process = startProcess(t, dir, env, program, "-c", file)
		s.awaitReady(t, "http://"+s.monitor+"/healthz")
	}
	return servers
}

// findNATSServer returns the server to which a client is connected.
func findNATSServer(t *testing.T, servers []*natsServer, client string) (found *natsServer) {
	eventually(t, client+" is connected", func() error {
		for _, found = range servers {
			if strings.Contains(send(t, "GET", "http://"+found.monitor+"/connz", "", nil).body, `"`+client+`"`) {
				return nil
			}
		}
		return fmt.Errorf("no server lists it")
	})
	return found
}

func awaitOutput(t *testing.T, p *process, pattern string) (match string) {
	t.Helper()
	eventually(t, p.name+" prints "+pattern, func() error {
		if match = regexp.MustCompile(pattern).FindString(p.output()); match == "" {
			return fmt.Errorf("it has not")
		}
		return nil
	})
	return match
}

func TestNATS_ClusterLosesAServer(t *testing.T) {
	const password = "password-of-the-test"
	dir := t.TempDir()
	env := []string{"NATS_PASSWORD=" + password, "SHARED_SECRET=" + strings.Repeat("s", 32),
		"ANDON_CONTROL_BUS_CLIENT_CERT=" + dir + "/server.crt", "ANDON_CONTROL_BUS_CLIENT_KEY=" + dir + "/server.key"}
	servers := startNATSCluster(t, dir, env)
	sim := freeAddress(t)
	startProcess(t, dir, nil, andonProgram, "serve", "sim", "--listen", sim)
	config := pageBlock(t, "nats.md", "andon", "/etc/nats", dir, "nats-1:4222", servers[0].address, "nats-2:4222", servers[1].address, "nats-3:4222", servers[2].address) +
		"  upstreams: [{name: sim, wire: openai, base_url: 'http://" + sim + "'}]\n  models: [{name: sim-large, upstream: sim, on_stale: refuse}]\n"
	a := startAndon(t, config, env...)
	trust, err := os.ReadFile(filepath.Join(a.dir, "data", "order.anchor"))
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, dir+"/gateway.yaml", fmt.Sprintf("%s  name: gw-2\n  trust: [%q]\n", config, strings.TrimSpace(string(trust))))
	listen := freeAddress(t)
	startGateway := func(more ...string) *process {
		more = append(more, "ANDON_GATEWAY_LISTEN="+listen, "ANDON_GATEWAY_ADMIN="+freeAddress(t))
		return startProcess(t, dir, append(env, more...), andonProgram, "serve", "gateway", "--config", "gateway.yaml")
	}
	for mistake, message := range map[string]string{
		"NATS_PASSWORD=wrong":                      "rejected this credential",
		"ANDON_CONTROL_BUS_CLIENT_CA=other-ca.crt": "unknown authority",
		"ANDON_CONTROL_BUS_CLIENT_CA=missing.crt":  "missing.crt.*control.bus_client",
	} {
		p := startGateway(mistake)
		awaitOutput(t, p, message)
		p.kill()
	}
	gateway := startGateway()
	awaitStatus := func(want int) {
		t.Helper()
		eventually(t, fmt.Sprint("the gateway returns ", want), func() error {
			r, err := trySend("POST", "http://"+listen+"/v1/chat/completions", `{"model":"sim-large","messages":[{"role":"user","content":"hi"}]}`, bearer(a.key))
			if err == nil && r.status != want {
				err = fmt.Errorf("%d %s", r.status, r.body)
			}
			return err
		})
	}
	awaitStatus(200)
	for _, fault := range []struct {
		client string
		signal syscall.Signal
	}{{"gateway gw-2", syscall.SIGSTOP}, {"control", syscall.SIGSTOP}, {"control", syscall.SIGKILL}} {
		server, began := findNATSServer(t, servers, fault.client), time.Now()
		server.cmd.Process.Signal(fault.signal)
		id := a.correct(t, "stop", "sim-large", "--wait", "30s")
		awaitStatus(503)
		t.Logf("The server of %s was %s, and a stop was enforced after %s.", fault.client, fault.signal, time.Since(began))
		a.lift(t, id)
		awaitStatus(200)
		server.cmd.Process.Signal(syscall.SIGCONT)
		if fault.signal == syscall.SIGSTOP {
			eventually(t, "the thawed server has dropped its clients", func() error {
				if n := decode[struct{ Total int }](t, send(t, "GET", "http://"+server.monitor+"/connz", "", nil).body).Total; n > 0 {
					return fmt.Errorf("it has %d", n)
				}
				return nil
			})
		}
	}
	for _, unwanted := range []string{"for longer than the lease", password} {
		if strings.Contains(gateway.output()+a.output(), unwanted) {
			t.Errorf("The logs contain %q.", unwanted)
		}
	}
}

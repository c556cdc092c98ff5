//go:build real

package realtest

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"
)

const natsPassword = "password-of-the-test"

// A natsServer is one member of a cluster.
type natsServer struct {
	*process
	address, monitor, route string
}

// startNATSCluster runs three servers with the manual's configuration, which also demand a client certificate. It
// writes a private CA and a certificate to dir, and returns Andon's configuration and environment.
func startNATSCluster(t testing.TB, dir string) (servers []*natsServer, config string, env []string) {
	env = []string{"NATS_PASSWORD=" + natsPassword, "STAGING_PASSWORD=password-of-staging", "SHARED_SECRET=" + strings.Repeat("s", 32),
		"ANDON_CONTROL_BUS_CLIENT_CERT=" + dir + "/server.crt", "ANDON_CONTROL_BUS_CLIENT_KEY=" + dir + "/server.key"}
	program, openssl := debianProgram(t, "nats-server", "nats-server"), debianProgram(t, "openssl", "openssl")
	issue := func(name string, more ...string) {
		runInstaller(t, "a certificate", append([]string{openssl, "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=" + name,
			"-keyout", filepath.Join(dir, name+".key"), "-out", filepath.Join(dir, name+".crt")}, more...)...)
	}
	issue("ca")
	issue("other-ca")
	issue("server", "-CA", dir+"/ca.crt", "-CAkey", dir+"/ca.key", "-addext", "subjectAltName=IP:127.0.0.1")
	writeFile(t, dir+"/nats.conf", pageBlock(t, "nats.md", "server", "/etc/nats", dir, "tls {", "tls {\nverify: true\nca_file: \"ca.crt\""))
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
	return servers, pageBlock(t, "nats.md", "andon", "/etc/nats", dir, "nats-1:4222", servers[0].address, "nats-2:4222", servers[1].address, "nats-3:4222", servers[2].address), env
}

// findNATSServer returns the server to which a client is connected.
func findNATSServer(t testing.TB, servers []*natsServer, client string) (found *natsServer) {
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

func awaitOutput(t testing.TB, p *process, pattern string) {
	t.Helper()
	eventually(t, p.name+" prints "+pattern, func() error {
		if !regexp.MustCompile(pattern).MatchString(p.output()) {
			return fmt.Errorf("it has not")
		}
		return nil
	})
}

// readTrustSetting returns the line gateway.trust for a running control plane.
func readTrustSetting(t testing.TB, control *process) string {
	const key = `andon-ed25519:[\w+/=]+`
	awaitOutput(t, control, key)
	return fmt.Sprintf("  trust: [%q]\n", regexp.MustCompile(key).FindString(control.output()))
}

func TestNATS_ClusterLosesAServer(t *testing.T) {
	dir := t.TempDir()
	servers, config, env := startNATSCluster(t, dir)
	sim := freeAddress(t)
	startProcess(t, dir, nil, andonProgram, "serve", "sim", "--listen", sim)
	config += "  upstreams: [{name: sim, wire: openai, base_url: 'http://" + sim + "'}]\n  models: [{name: sim-large, upstream: sim, on_stale: refuse}]\n"
	a := startAndon(t, config, env...)
	writeFile(t, dir+"/gateway.yaml", config+"  name: gw-2\n"+readTrustSetting(t, a.process))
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
	for _, unwanted := range []string{"for longer than the lease", natsPassword} {
		if strings.Contains(gateway.output()+a.output(), unwanted) {
			t.Errorf("The logs contain %q.", unwanted)
		}
	}
}

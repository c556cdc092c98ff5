//go:build real

package realtest

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"andon/internal/sim/sink"
)

// Only Squid can resolve these names. Go asks no DNS server about .onion, so the test stays on loopback.
const (
	squidAllowedHost = "hooks.acme.onion"
	squidDeniedHost  = "hooks.globex.onion"
)

// squidSettings keep Squid from caching, writing files and contacting other machines.
const squidSettings = `http_port %s
hosts_file %s
dns_nameservers 127.0.0.1
visible_hostname proxy.acme.internal
pinger_enable off
pid_filename none
access_log none
cache_log /dev/null
netdb_filename none
cache deny all
shutdown_lifetime 0 seconds
`

// startSquid runs Squid with the manual's rules, and returns its URL.
func startSquid(t *testing.T) string {
	hosts, err := os.CreateTemp("", "hosts") // Squid gives up root, and then cannot enter the test's folder.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Remove(hosts.Name()) })
	fmt.Fprintln(hosts, "127.0.0.1", squidAllowedHost, squidDeniedHost)
	if err := errors.Join(hosts.Chmod(0o644), hosts.Close()); err != nil {
		t.Fatal(err)
	}
	address := freeAddress(t)
	file := filepath.Join(t.TempDir(), "squid.conf")
	rules := pageBlock(t, "proxies.md", "squid", ".slack.com", squidAllowedHost)
	writeFile(t, file, fmt.Sprintf(squidSettings, address, hosts.Name())+rules)
	squid := startProcess(t, os.TempDir(), nil, debianProgram(t, "squid", "squid"), "-N", "-d", "1", "-n", rand.Text(), "-f", file)
	t.Cleanup(func() { squid.stop(t) }) // It then removes its shared memory.
	eventually(t, "Squid listens", func() error {
		conn, err := net.Dial("tcp", address)
		if err == nil {
			conn.Close()
		}
		return err
	})
	return "http://" + address
}

// serveBehindSquid serves HTTPS under both names, and returns the port and the file with the certificate.
func serveBehindSquid(t *testing.T, handler http.Handler) (port, certificateFile string) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{DNSNames: []string{squidAllowedHost, squidDeniedHost}, NotAfter: time.Now().Add(time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	if err != nil {
		t.Fatal(err)
	}
	certificateFile = filepath.Join(t.TempDir(), "ca.pem")
	writeFile(t, certificateFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})))
	server := httptest.NewUnstartedServer(handler)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: private}}}
	server.StartTLS()
	t.Cleanup(server.Close)
	_, port, _ = net.SplitHostPort(server.Listener.Addr().String())
	return port, certificateFile
}

func TestSquid_AllowsDestinationsByName(t *testing.T) {
	receiver, err := sink.New(sink.NewSecret(), time.Now)
	if err != nil {
		t.Fatal(err)
	}
	port, certificateFile := serveBehindSquid(t, receiver)
	proxy := startSquid(t)
	const config = `gateway:
  upstreams: [{name: sim, wire: all, base_url: "sim:"}]
  models: [{name: sim-large, upstream: sim}]`
	a := startAndon(t, config, "HTTPS_PROXY="+proxy, "https_proxy="+proxy, "NO_PROXY=", "no_proxy=", "ANDON_EXTRA_CA_CERTS="+certificateFile)

	denied := "https://" + net.JoinHostPort(squidDeniedHost, port)
	_, err = a.tryRun("alerts", "create", "denied", "--kind", "slack", "--url", denied+sink.SlackPath)
	if err == nil || !strings.Contains(err.Error(), proxy+" responded with status 403") || len(receiver.Requests()) > 0 {
		t.Errorf("A host that Squid denies got %d requests, and the error: %v", len(receiver.Requests()), err)
	}

	allowed := "https://" + net.JoinHostPort(squidAllowedHost, port)
	a.run(t, "alerts", "create", "team", "--kind", "slack", "--url", allowed+sink.SlackPath)
	a.run(t, "alerts", "create", "monitor", "--kind", "heartbeat", "--url", allowed+sink.HeartbeatPath)
	a.run(t, "incidents", "create", "Harmful answers", "--severity", "SEV-1")
	eventually(t, "the alert arrives", func() error {
		for _, request := range receiver.Taken() {
			if strings.Contains(string(request.Payload), "SEV-1") {
				return nil
			}
		}
		return errors.New(a.run(t, "alerts", "list"))
	})

	writeFile(t, filepath.Join(a.dir, "bot.txt"), sink.SlackBotToken)
	writeFile(t, filepath.Join(a.dir, "app.txt"), sink.SlackAppToken)
	a.run(t, "alerts", "create", "app", "--kind", "slack-app", "--url", allowed+sink.SlackAPIPath,
		"--secret-file", "bot.txt", "--app-token-file", "app.txt", "--channel", sink.SlackChannel)
	eventually(t, "the Slack app's WebSocket is open", func() error {
		if receiver.Slack.CountConnections() == 0 {
			return errors.New(a.run(t, "alerts", "list"))
		}
		return nil
	})
}

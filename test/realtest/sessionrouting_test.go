//go:build real

package realtest

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pires/go-proxyproto"
)

// startEchoGateways runs servers on port 8080 of loopback addresses, and returns those. Each server responds with its
// address and the size of the body that it received.
func startEchoGateways(t *testing.T, n int, hasTLS bool) (addresses []string, servers []*httptest.Server) {
	network := fmt.Sprintf("127.%d.%d.", 1+rand.IntN(250), rand.IntN(250))
	for i := range n {
		address := fmt.Sprint(network, i+1)
		listener, err := net.Listen("tcp", address+":8080")
		failOn(t, err)
		echo := func(w http.ResponseWriter, r *http.Request) {
			size, _ := io.Copy(io.Discard, r.Body)
			fmt.Fprint(w, address, " ", size)
		}
		server := &httptest.Server{Listener: &proxyproto.Listener{Listener: listener}, Config: &http.Server{Handler: http.HandlerFunc(echo)}}
		if hasTLS {
			server.StartTLS()
		} else {
			server.Start()
		}
		t.Cleanup(server.Close)
		addresses = append(addresses, address)
		servers = append(servers, server)
	}
	return addresses, servers
}

// A routedRequest has the placeholder ID in its header or its body.
type routedRequest struct{ path, header, body string }

// findGateway sends the request through a balancer, and returns the address of the gateway that got all of it.
func (r routedRequest) findGateway(t *testing.T, balancer string, id int) string {
	t.Helper()
	fill := strings.NewReplacer("ID", fmt.Sprint("run-", id)).Replace
	header := bearer("one-key-for-everyone")
	for line := range strings.Lines(fill(r.header)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		header[name] = value
	}
	body := fill(r.body)
	response := send(t, "POST", balancer+r.path, body, header)
	gateway, size, _ := strings.Cut(response.body, " ")
	if response.status != http.StatusOK || size != fmt.Sprint(len(body)) {
		t.Fatalf("%.100v: status %d: %s", r, response.status, response.body)
	}
	return gateway
}

// agentRequests has, for each client, requests that belong on one gateway.
var agentRequests = map[string][]routedRequest{
	"any client": {{"/v1/messages", "Andon-Session: ID", ""}, {"/v1/responses", "Andon-Session: ID\nSession-Id: other", ""}},
	"Claude Code": {
		{"/v1/messages", "X-Claude-Code-Session-Id: ID", "{}"},
		{"/v1/messages", "X-Claude-Code-Session-Id: ID\nX-Claude-Code-Agent-Id: a1", "{}"},
		{"/andon/hooks/claude-code", "", `{"session_id":"ID","agent_id":"a1"}`},
		{"/andon/hooks/claude-code", "", `{"session_id":"ID","prompt":"` + strings.Repeat("x", 2<<20) + `"}`},
	},
	"Codex": {
		{"/v1/responses", "Session-Id: ID\nThread-Id: subagent", "{}"},
		{"/v1/alpha/search", `X-Codex-Turn-Metadata: {"session_id":"ID","thread_id":"subagent"}`, "{}"},
		{"/andon/hooks/codex", "", `{"cwd":"\"}\\", "tool_input":{"session_id":"other"}, "session_id" : "ID"}`},
	},
	"opencode":         {{"/v1/messages", "X-Session-Id: ID", ""}, {"/v1/messages", "X-Session-Affinity: ID", ""}},
	"Open WebUI":       {{"/v1/chat/completions", "X-OpenWebUI-Chat-Id: ID", ""}, {"/v1/responses", "X-OpenWebUI-Chat-Id: ID", ""}},
	"Anthropic's hook": {{"/andon/hooks/anthropic", "", `{"session_id":"ID"}`}, {"/andon/hooks/anthropic", "", `{"messages":[{}],"session_id":"ID"}`}},
	"API keys": {
		{"/v1beta/models/sim-large:generateContent", "X-Goog-Api-Key: ID", "{}"},
		{"/andon/hooks/gemini-cli", "Authorization: Bearer ID", `{"session_id":"other"}`},
		{"/v1/messages", "X-Api-Key: ID", "{}"},
		{"/andon/hooks/codex", "Authorization: Bearer ID", `{"session_id":"unfinished`},
		{"/andon/hooks/codex", "Authorization: Bearer ID", ""},
		{"/andon/hooks/codex", "Authorization: Bearer ID", `{"prompt":"` + strings.Repeat("x", 256<<10) + `","session_id":"too late"}`},
	},
}

// expectTogether checks that all balancers send the requests of one ID to one gateway, and different IDs to several.
func expectTogether(t *testing.T, name string, requests []routedRequest, balancers ...string) {
	t.Helper()
	used := map[string]bool{}
	for id := range 20 {
		want := requests[0].findGateway(t, balancers[0], id)
		used[want] = true
		for _, request := range requests {
			for _, balancer := range balancers {
				if got := request.findGateway(t, balancer, id); got != want {
					t.Errorf("%s: %.100v went to %s, want %s", name, request, got, want)
					return
				}
			}
		}
	}
	if len(used) == 1 {
		t.Errorf("%s: all sessions went to one gateway", name)
	}
}

func TestHAProxy_Sessions(t *testing.T) {
	gateways, _ := startEchoGateways(t, 2, false)
	address := freeAddress(t)
	dir := t.TempDir()
	config := pageBlock(t, "haproxy.md", "haproxy", "bind :8080", "bind "+address, "10.0.1.1", gateways[0], "10.0.1.2", gateways[1])
	writeFile(t, filepath.Join(dir, "haproxy.cfg"), "global\n    maxconn 200\n"+config+pageBlock(t, "haproxy.md", "sessions"))
	startProcess(t, dir, nil, debianProgram(t, "haproxy", "haproxy"), "-db", "-f", "haproxy.cfg").awaitReady(t, "http://"+address+"/readyz")
	for name, requests := range agentRequests {
		expectTogether(t, name, requests, "http://"+address)
	}
}

func TestHelmChart_Router(t *testing.T) {
	const values = "gateway: {config: {identity: {headers: {sessions: [X-Acme-Run]}}}}"
	gateways, servers := startEchoGateways(t, 4, false)
	dns := startClusterDNS(t, gateways[:3]...)
	first := startChartRouter(t, values, dns, "")
	second := startChartRouter(t, values, startClusterDNS(t, gateways[2], gateways[0], gateways[1]), "")
	for name, requests := range agentRequests {
		expectTogether(t, name, requests, first.url, second.url)
	}
	session := routedRequest{"/v1/messages", "X-Acme-Run: ID", "{}"}
	expectTogether(t, "a header of your own", []routedRequest{session}, first.url, second.url)

	t.Log("Requests without a session can be spread.")
	spreading := startChartRouter(t, "  spreadWithoutSession: true", dns, "")
	expectTogether(t, "Codex", agentRequests["Codex"], first.url, spreading.url)
	used := map[string]bool{}
	for range 30 {
		used[routedRequest{path: "/v1/messages"}.findGateway(t, spreading.url, 0)] = true
	}
	if len(used) == 1 {
		t.Error("The requests of one API key went to one gateway.")
	}

	t.Log("A new gateway takes its share of the sessions, and nearly all others stay.")
	var before []string
	for id := range 200 {
		before = append(before, session.findGateway(t, first.url, id))
	}
	dns.setPods(gateways...)
	eventually(t, "the router uses the new gateway", func() error {
		if session.findGateway(t, first.url, rand.Int()) != gateways[3] {
			return errors.New("it does not")
		}
		return nil
	})
	moved := 0
	for id, old := range before {
		now := session.findGateway(t, first.url, id)
		if now != old && now != gateways[3] {
			moved++
		}
	}
	if moved > 4 {
		t.Errorf("%d of %d sessions moved between the old gateways.", moved, len(before))
	}

	t.Log("No request fails while DNS still lists a gateway that has crashed.")
	servers[0].Close()
	for id := range 50 {
		session.findGateway(t, first.url, id)
	}

	t.Log("A stopping router serves requests, and tells clients to reconnect.")
	startProcess(t, t.TempDir(), nil, first.preStop[0], first.preStop[1:]...)
	eventually(t, "the router closes connections", func() error {
		response, err := probeClient.Get(first.url + "/v1/models")
		failOn(t, err)
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK || !response.Close {
			return fmt.Errorf("status %s, close %t", response.Status, response.Close)
		}
		return nil
	})
}

func TestHelmChart_RouterTLS(t *testing.T) {
	dir := t.TempDir()
	issue := func(name string) { // as the kubelet updates a mounted Secret
		version := filepath.Join(dir, name)
		failOn(t, os.Mkdir(version, 0o700))
		runInstaller(t, "a certificate", debianProgram(t, "openssl", "openssl"), "req", "-x509", "-newkey", "rsa:2048", "-nodes",
			"-subj", "/CN="+name, "-keyout", version+"/tls.key", "-out", version+"/tls.crt")
		failOn(t, os.Symlink(name, dir+"/..new"))
		failOn(t, os.Rename(dir+"/..new", dir+"/..data"))
	}
	issue("first")
	failOn(t, os.Symlink("..data/tls.key", dir+"/tls.key"))
	failOn(t, os.Symlink("..data/tls.crt", dir+"/tls.crt"))
	gateways, _ := startEchoGateways(t, 1, true)
	router := startChartRouter(t, "gateway: {tlsSecret: certificate}", startClusterDNS(t, gateways...), dir)
	issue("renewed")
	eventually(t, "the router uses the renewed certificate", func() error {
		conn, err := tls.Dial("tcp", strings.TrimPrefix(router.url, "https://"), &tls.Config{InsecureSkipVerify: true})
		failOn(t, err)
		defer conn.Close()
		if name := conn.ConnectionState().PeerCertificates[0].Subject.CommonName; name != "renewed" {
			return fmt.Errorf("it uses %s", name)
		}
		return nil
	})
}

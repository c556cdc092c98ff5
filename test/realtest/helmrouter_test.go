//go:build real

package realtest

import (
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/goccy/go-yaml"
	"golang.org/x/net/dns/dnsmessage"

	"andon/test/programs"
)

// A clusterDNS answers for the headless Service through which routers find gateways.
type clusterDNS struct {
	address string
	pods    atomic.Pointer[[]string] // their IP addresses
}

// startClusterDNS runs a DNS server on loopback that lists the pods in this order.
func startClusterDNS(t *testing.T, pods ...string) *clusterDNS {
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	failOn(t, err)
	t.Cleanup(func() { conn.Close() })
	dns := &clusterDNS{address: conn.LocalAddr().String()}
	dns.setPods(pods...)
	go func() {
		packet := make([]byte, 1500)
		for {
			n, from, err := conn.ReadFrom(packet)
			if err != nil {
				return
			}
			conn.WriteTo(dns.answerQuery(packet[:n]), from)
		}
	}()
	return dns
}

// setPods replaces the addresses in later answers.
func (d *clusterDNS) setPods(pods ...string) { d.pods.Store(new(slices.Clone(pods))) }

// answerQuery returns the response to a query, or nil if the query is not for the Service.
func (d *clusterDNS) answerQuery(query []byte) []byte {
	var m dnsmessage.Message
	if m.Unpack(query) != nil || len(m.Questions) != 1 || m.Questions[0].Name.String() != "andon-routed.andon.svc." {
		return nil
	}
	m.Response = true
	m.Additionals = nil
	for _, pod := range *d.pods.Load() {
		m.Answers = append(m.Answers, dnsmessage.Resource{
			Header: dnsmessage.ResourceHeader{Name: m.Questions[0].Name, Class: dnsmessage.ClassINET},
			Body:   &dnsmessage.AResource{A: netip.MustParseAddr(pod).As4()},
		})
	}
	response, _ := m.Pack()
	return response
}

// A chartRouter is Envoy with the configuration and the arguments that the chart renders.
type chartRouter struct {
	*process
	url     string
	preStop []string // the command that Kubernetes runs before SIGTERM
}

// startChartRouter runs a router, changing only its addresses, its paths and its DNS server. certificates is the folder
// of gateway.tlsSecret, or "".
func startChartRouter(t *testing.T, values string, dns *clusterDNS, certificates string) *chartRouter {
	t.Helper()
	objects, err := renderChart(t, pageBlock(t, "../operations/kubernetes.md", "router")+values)
	if err != nil {
		t.Fatalf("%v\n%s", err, objects["output"])
	}
	read := func(object, path string, into any) {
		found, err := yaml.PathString(path)
		failOn(t, err)
		failOn(t, found.Read(strings.NewReader(objects[object]), into))
	}
	dir := t.TempDir()
	address := freeAddress(t)
	_, adminPort, _ := net.SplitHostPort(freeAddress(t))
	socket := strings.NewReplacer(":", ", port_value: ").Replace
	resolver := `typed_dns_resolver_config: {name: envoy.network.dns_resolver.cares, typed_config: {` +
		`"@type": type.googleapis.com/envoy.extensions.network.dns_resolver.cares.v3.CaresDnsResolverConfig, ` +
		`dns_resolver_options: {no_default_search_domain: true}, resolvers: [{socket_address: {address: ` + socket(dns.address) + `}}]}}, `
	localize := strings.NewReplacer(socket("0.0.0.0:8080"), socket(address), "9901", adminPort, "/etc/envoy-tls", certificates, "/etc/envoy", dir,
		"dns_lookup_family", resolver+"dns_lookup_family").Replace

	var configMap struct{ Data map[string]string }
	failOn(t, yaml.Unmarshal([]byte(objects["ConfigMap/andon-router"]), &configMap))
	for name, content := range configMap.Data {
		writeFile(t, filepath.Join(dir, name), localize(content))
	}
	readCommand := func(field string) (command []string) {
		read("Deployment/andon-router", "$.spec.template.spec.containers[0]."+field, &command)
		for i := range command {
			command[i] = localize(command[i])
		}
		return command
	}
	program, err := programs.InstallEnvoy(t.Context())
	failOn(t, err)
	router := &chartRouter{url: "http://" + address, preStop: readCommand("lifecycle.preStop.exec.command")}
	if certificates != "" {
		router.url = "https://" + address
	}
	router.process = startProcess(t, dir, nil, program, readCommand("args")...)
	(&container{process: router.process, name: "the router"}).awaitProbe(t, router.url+"/readyz")
	if strings.Contains(router.output(), "Deprecated") {
		t.Errorf("Envoy warns about the configuration:\n%s", router.output())
	}
	return router
}

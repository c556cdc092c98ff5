package main

import (
	"fmt"
	"net"
	"os"
	"runtime"
	"time"

	"andon/test/programs"
)

const envoyConf = `static_resources:
  listeners:
    - address: {socket_address: {address: 127.0.0.1, port_value: %[1]s}}
      connection_balance_config: {exact_balance: {}}
      filter_chains:
        - transport_socket:
            name: tls
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext
              common_tls_context:
                alpn_protocols: [h2, http/1.1]
                tls_certificates: [{certificate_chain: {filename: ` + certificateFile + `}, private_key: {filename: ` + keyFile + `}}]
          filters:
            - name: http
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: bench
                generate_request_id: false
                route_config: {virtual_hosts: [{name: all, domains: ["*"], routes: [{match: {prefix: /}, route: {cluster: provider, timeout: 0s}}]}]}
                http_filters: [{name: router, typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router, dynamic_stats: false}}]
  clusters:
    - name: provider
      circuit_breakers: {thresholds: [{max_connections: 100000, max_requests: 100000, max_pending_requests: 100000}]}
      transport_socket:
        name: tls
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.UpstreamTlsContext
          common_tls_context:
            tls_params: {tls_maximum_protocol_version: TLSv1_3}
            validation_context: {trusted_ca: {filename: ` + certificateFile + `}}
      load_assignment:
        cluster_name: provider
        endpoints: [{lb_endpoints: [{endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: %[2]s}}}}]}]
`

// envoy starts Envoy with a worker for each core, and with the settings that its makers recommend for benchmarks.
// It installs Envoy into the user's cache if necessary, where make test-real also keeps it.
func (b *bench) envoy(provider string) (*target, error) {
	path, err := programs.InstallEnvoy(b.ctx)
	if err != nil {
		return nil, b.noteAbsent(errAbsent{envoy, b.oneLine(err)})
	}
	return b.foreign(envoy, 30*time.Second, func(addr, conf string) (*child, error) {
		_, port, _ := net.SplitHostPort(addr)
		_, providerPort, _ := net.SplitHostPort(provider)
		if err := os.WriteFile(conf+".yaml", fmt.Appendf(nil, envoyConf, port, providerPort), 0o600); err != nil {
			return nil, err
		}
		return b.start("envoy", nil, path, programs.EnvoyArguments(conf+".yaml", runtime.NumCPU())...)
	})
}

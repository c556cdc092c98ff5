{{/* The headers that name a session, in order of preference. An ID that subagents share comes before their own. */}}
{{- define "andon.sessionHeaders" -}}
{{- $builtIn := list "andon-session" "x-claude-code-session-id" "session-id" "session_id" "conversation_id" "thread-id" "x-session-id" "x-opencode-session-id" "x-session-affinity" "x-openwebui-chat-id" }}
{{- range concat $builtIn (((.Values.gateway.config.identity).headers).sessions | default list) }}{{ lower . | quote }}, {{ end }}
{{- end }}

{{/* The routers' envoy.yaml. */}}
{{- define "andon.router.config" -}}
{{- $type := "type.googleapis.com/envoy.extensions" }}
{{- $memory := include "andon.bytes" (((.Values.router.resources).limits).memory | default "1Gi") -}}
admin:
  address: {socket_address: {address: 127.0.0.1, port_value: 9901}}
node: {id: router, cluster: andon}
overload_manager:
  refresh_interval: 0.25s
  resource_monitors:
    - name: envoy.resource_monitors.fixed_heap
      typed_config: {"@type": {{ $type }}.resource_monitors.fixed_heap.v3.FixedHeapConfig, max_heap_size_bytes: {{ $memory }}}
    - name: envoy.resource_monitors.global_downstream_max_connections
      typed_config: {"@type": {{ $type }}.resource_monitors.downstream_connections.v3.DownstreamConnectionsConfig, max_active_downstream_connections: 50000}
  actions:
    - name: envoy.overload_actions.shrink_heap
      triggers: [{name: envoy.resource_monitors.fixed_heap, threshold: {value: 0.5}}]
    - name: envoy.overload_actions.stop_accepting_requests
      triggers: [{name: envoy.resource_monitors.fixed_heap, threshold: {value: 0.7}}]
static_resources:
  listeners:
    - address: {socket_address: {address: 0.0.0.0, port_value: 8080}}
      filter_chains:
        - filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": {{ $type }}.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: requests
                generate_request_id: false
                request_headers_timeout: 10s
                request_timeout: 600s # for the upload
                stream_idle_timeout: 0s # The gateways decide how long a response may take.
                upgrade_configs: [{upgrade_type: websocket}]
                http_filters:
                  - name: envoy.filters.http.lua
                    typed_config:
                      "@type": {{ $type }}.filters.http.lua.v3.Lua
                      default_source_code:
                        inline_string: |
                          local session_headers = { {{ include "andon.sessionHeaders" . }}}
                          local identity_header = {{ ((.Values.gateway.config.identity).headers).key | default "andon-key" | lower | quote }}
                          local spread_without_session = {{ .Values.router.spreadWithoutSession | default false }}
                          {{- .Files.Get "files/route.lua" | trim | nindent 26 }}
                  - name: envoy.filters.http.router
                    typed_config: {"@type": {{ $type }}.filters.http.router.v3.Router, suppress_envoy_headers: true}
                route_config:
                  virtual_hosts:
                    - name: gateways
                      domains: ["*"]
                      retry_policy: # A request is repeated only if no gateway has received it.
                        retry_on: connect-failure,reset-before-request
                        num_retries: 2
                        host_selection_retry_max_attempts: 20
                        retry_host_predicate:
                          - name: envoy.retry_host_predicates.previous_hosts
                            typed_config: {"@type": {{ $type }}.retry.host.previous_hosts.v3.PreviousHostsPredicate}
                      routes:
                        - match: {prefix: /andon/hooks/}
                          request_body_buffer_limit: 67108864 # max_check_bytes in the script
                          route: {cluster: gateways, timeout: 0s, hash_policy: [{filter_state: {key: andon.route}}]}
                        - match: {prefix: /}
                          route: {cluster: gateways, timeout: 0s, hash_policy: [{filter_state: {key: andon.route}}]}
          {{- if .Values.gateway.tlsSecret }}
          transport_socket:
            name: envoy.transport_sockets.tls
            typed_config:
              "@type": {{ $type }}.transport_sockets.tls.v3.DownstreamTlsContext
              common_tls_context:
                tls_certificate_sds_secret_configs:
                  - {name: certificate, sds_config: {path_config_source: {path: /etc/envoy/certificate.yaml}}}
          {{- end }}
  clusters:
    - name: gateways
      cluster_type:
        name: envoy.cluster.dns
        typed_config: {"@type": {{ $type }}.clusters.dns.v3.DnsCluster, dns_lookup_family: V4_ONLY, dns_refresh_rate: 2s}
      connect_timeout: 2s
      lb_policy: MAGLEV # The choice depends only on the gateways' addresses, so all routers agree.
      common_lb_config: {healthy_panic_threshold: {value: 0}}
      circuit_breakers:
        thresholds: [{max_connections: 100000, max_pending_requests: 100000, max_requests: 100000, max_retries: 100000}]
      health_checks: # These notice a stopping gateway sooner than DNS does.
        - {http_health_check: {path: /readyz}, interval: 1s, no_traffic_interval: 1s, timeout: 3s, unhealthy_threshold: 3, healthy_threshold: 1}
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": {{ $type }}.upstreams.http.v3.HttpProtocolOptions
          explicit_http_config: {http_protocol_options: {}}
          common_http_protocol_options: {idle_timeout: 5s} # A connection carries one caller's address, so no other can reuse it.
      load_assignment:
        cluster_name: gateways
        endpoints:
          - lb_endpoints:
              - endpoint: {address: {socket_address: {address: {{ .Release.Name }}-routed.{{ .Release.Namespace }}.svc, port_value: 8080}}}
      transport_socket:
        name: envoy.transport_sockets.upstream_proxy_protocol
        typed_config:
          "@type": {{ $type }}.transport_sockets.proxy_protocol.v3.ProxyProtocolUpstreamTransport
          config: {version: V2}
          transport_socket:
            {{- if .Values.gateway.tlsSecret }}
            name: envoy.transport_sockets.tls
            typed_config: {"@type": {{ $type }}.transport_sockets.tls.v3.UpstreamTlsContext}
            {{- else }}
            name: envoy.transport_sockets.raw_buffer
            typed_config: {"@type": {{ $type }}.transport_sockets.raw_buffer.v3.RawBuffer}
            {{- end }}
{{- end }}

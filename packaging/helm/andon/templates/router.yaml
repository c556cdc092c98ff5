{{- if (.Values.router).enabled }}
{{- $router := list . "router" }}
{{- $values := .Values.router }}
{{- $config := include "andon.router.config" . }}
{{- $shutdown := add .Values.gateway.shutdownDelaySeconds .Values.gateway.drainTimeoutSeconds }}
{{- $tls := .Values.gateway.config.tls }}
{{- if and $tls (or .Values.gateway.tlsSecret (not (has (toString $tls.mode) (list "off" "false")))) }}
{{- fail "The routers accept the callers' connections, so they cannot use gateway.config.tls. Remove it, and set gateway.tlsSecret if you want TLS." }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "andon.metadata" $router | nindent 2 }}
data:
  envoy.yaml: | {{- $config | nindent 4 }}
  {{- if .Values.gateway.tlsSecret }}
  # Envoy reloads a renewed certificate only if a separate file declares it.
  certificate.yaml: |
    resources:
      - "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.Secret
        name: certificate
        tls_certificate:
          certificate_chain: {filename: /etc/envoy-tls/tls.crt}
          private_key: {filename: /etc/envoy-tls/tls.key}
  {{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "andon.metadata" $router | nindent 2 }}
spec:
  {{- if not (kindIs "invalid" $values.replicas) }}
  replicas: {{ $values.replicas }}
  {{- end }}
  strategy:
    rollingUpdate: {maxUnavailable: 0}
  selector:
    matchLabels: {{- include "andon.selector" $router | nindent 6 }}
  template:
    metadata:
      labels: {{ merge (include "andon.selector" $router | fromYaml) ($values.podLabels | default dict) | include "andon.strings" }}
      annotations: {{ merge (dict "checksum/config" (sha256sum $config)) ($values.podAnnotations | default dict) | include "andon.strings" }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: {{ add 10 $shutdown }}
      {{- include "andon.podSettings" $router | nindent 6 }}
      volumes:
        - {name: config, configMap: {name: {{ .Release.Name }}-router}}
        {{- with .Values.gateway.tlsSecret }}
        - {name: tls, secret: {secretName: {{ quote . }}, defaultMode: 288}} # 0440
        {{- end }}
      containers:
        - name: router
          image: {{ required "Set router.image to an image of Envoy, or upgrade with --reset-then-reuse-values to get the default." $values.image | quote }}
          command: [envoy]
          args: [--config-path, /etc/envoy/envoy.yaml, --concurrency, "2", --disable-hot-restart, --log-level, warn]
          {{- include "andon.containerSettings" $values | nindent 10 }}
          volumeMounts:
            - {name: config, mountPath: /etc/envoy, readOnly: true}
            {{- if .Values.gateway.tlsSecret }}
            - {name: tls, mountPath: /etc/envoy-tls, readOnly: true}
            {{- end }}
          ports:
            - {name: requests, containerPort: 8080}
          readinessProbe: {httpGet: {path: /readyz, port: requests, scheme: HTTP{{ if .Values.gateway.tlsSecret }}S{{ end }}}, periodSeconds: 2, timeoutSeconds: 3, failureThreshold: 5}
          lifecycle:
            # SIGTERM ends Envoy at once. So first tell it to close each connection after its response, and wait.
            preStop:
              exec:
                command:
                  - bash
                  - -c
                  - exec 3<>/dev/tcp/127.0.0.1/9901; printf 'POST /healthcheck/fail HTTP/1.1\r\nHost:envoy\r\n\r\n' >&3; sleep {{ $shutdown }}
---
# The routers find the gateways through this Service. Its extra label leaves out older pods that expect no router.
apiVersion: v1
kind: Service
metadata: {{- include "andon.metadata" (list . "routed") | nindent 2 }}
spec:
  clusterIP: None
  selector: {{- include "andon.selector" (list . "gateway") | nindent 4 }}
    andon/routed: "true"
  ports:
    - {name: requests, port: 8080, targetPort: requests}
{{- end }}

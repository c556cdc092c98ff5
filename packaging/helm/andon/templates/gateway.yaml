{{- $gateway := list . "gateway" }}
{{- $config := .Values.gateway.config }}
{{- $persistence := .Values.gateway.persistence | default dict }}
{{- if not (kindIs "map" $persistence) }}
{{- fail "gateway.persistence is a section. To give gateways persistent volumes, set gateway.persistence.enabled to true." }}
{{- end }}
{{- $isRouted := (.Values.router).enabled | default false }}
{{- $extProcPort := include "andon.extProcPort" . }}
{{- $extProcService := include "andon.extProcService" . }}
{{- if not (or $config.hooks (and $config.models (or $config.upstreams $config.ext_proc $config.guardrail))) }}
{{- fail "The gateways have nothing to serve. Set gateway.config.models, and one of upstreams, ext_proc and guardrail, or set gateway.config.hooks." }}
{{- end }}
apiVersion: apps/v1
kind: {{ if $persistence.enabled }}StatefulSet{{ else }}Deployment{{ end }}
metadata: {{- include "andon.metadata" $gateway | nindent 2 }}
spec:
  {{- if not (kindIs "invalid" .Values.gateway.replicas) }}
  replicas: {{ .Values.gateway.replicas }}
  {{- end }}
  {{- if $isRouted }}
  # Before an update stops the next pod, DNS caches must have told the routers about the new one.
  minReadySeconds: 35
  {{- end }}
  {{- if $persistence.enabled }}
  serviceName: {{ .Release.Name }}-admin
  podManagementPolicy: Parallel
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ $persistence.size | default "16Gi" | quote }}}}
        {{- with $persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
  {{- else }}
  strategy:
    rollingUpdate: {maxUnavailable: 0}
  {{- end }}
  selector:
    matchLabels: {{- include "andon.selector" $gateway | nindent 6 }}
  template: {{- include "andon.pod" $gateway | nindent 4 }}
          ports:
            - {name: requests, containerPort: 8080}
            - {name: admin, containerPort: 8081}
            {{- with $extProcPort }}
            - {name: ext-proc, containerPort: {{ . }}}
            {{- end }}
          startupProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 2, failureThreshold: 60}
          livenessProbe: {httpGet: {path: /healthz, port: admin}, timeoutSeconds: 5, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /readyz, port: admin}, periodSeconds: 2, timeoutSeconds: 2}
---
apiVersion: v1
kind: Service
metadata: {{- include "andon.metadata" $gateway | nindent 2 }}
spec:
  type: {{ .Values.gateway.serviceType }}
  selector: {{- include "andon.selector" (list . (ternary "router" "gateway" $isRouted)) | nindent 4 }}
  ports:
    - {name: requests, port: 8080, targetPort: requests}
{{- if $extProcPort }}
{{- if ne $extProcService "gateway" }}
---
apiVersion: v1
kind: Service
metadata: {{- include "andon.metadata" (list . $extProcService) | nindent 2 }}
spec:
  selector: {{- include "andon.selector" $gateway | nindent 4 }}
  ports:
{{- end }}
    - {name: ext-proc, port: {{ $extProcPort }}, targetPort: ext-proc}
{{- end }}
---
# The admin port has its own Service, so that a load balancer never publishes it.
apiVersion: v1
kind: Service
metadata: {{- include "andon.metadata" (list . "admin") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "andon.selector" $gateway | nindent 4 }}
  ports:
    - {name: admin, port: 8081, targetPort: admin}

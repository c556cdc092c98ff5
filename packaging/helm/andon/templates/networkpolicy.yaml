{{- $isRouted := (.Values.router).enabled }}
{{- if .Values.networkPolicy.enabled }}
{{- range $component, $operatorPort := dict "control" "api" "gateway" "admin" }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "andon.metadata" (list $ $component) | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "andon.selector" (list $ $component) | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: andon, app.kubernetes.io/instance: {{ quote $.Release.Name }}}
    {{- with $.Values.networkPolicy.operators }}
    - from: {{ toJson . }}
      ports: [{port: {{ $operatorPort }}}]
    {{- end }}
    {{- if and (eq $component "gateway") (not $isRouted) $.Values.networkPolicy.callers }}
    - from: {{ toJson $.Values.networkPolicy.callers }}
      ports: [{port: requests}]
    {{- end }}
    {{- $envoy := $.Values.networkPolicy.envoy }}
    {{- if kindIs "invalid" $envoy }}{{ $envoy = $.Values.networkPolicy.callers }}{{ end }}
    {{- if and (eq $component "gateway") $envoy (include "andon.extProcPort" $) }}
    - from: {{ toJson $envoy }}
      ports: [{port: ext-proc}]
    {{- end }}
{{- end }}
{{- if $isRouted }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "andon.metadata" (list . "router") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "andon.selector" (list . "router") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: andon, app.kubernetes.io/instance: {{ quote .Release.Name }}}
    {{- with .Values.networkPolicy.callers }}
    - from: {{ toJson . }}
      ports: [{port: requests}]
    {{- end }}
{{- end }}
{{- else if $isRouted }}
# Gateways believe the caller's address that a router reports, so only routers may send them requests.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "andon.metadata" (list . "gateway") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "andon.selector" (list . "gateway") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "andon.selector" (list . "router") | nindent 14 }}
      ports: [{port: requests}]
    - ports: [{port: admin}{{ if include "andon.extProcPort" . }}, {port: ext-proc}{{ end }}]
{{- end }}

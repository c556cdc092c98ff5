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
    {{- if and (eq $component "gateway") $.Values.networkPolicy.callers }}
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
{{- end }}

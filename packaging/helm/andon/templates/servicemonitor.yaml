{{- if .Values.serviceMonitor.enabled }}
{{- range $component, $service := dict "control" "control" "gateway" "admin" }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "andon.metadata" (list $ $component) | nindent 2 }}
    {{- with $.Values.serviceMonitor.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "andon.selector" (list $ $service) | nindent 6 }}
  endpoints:
    - relabelings: [{action: replace, targetLabel: job, replacement: andon-{{ $component }}}] # The alert rules expect this name.
      {{- if eq $component "control" }}
      port: api
      scheme: https
      tlsConfig: {{ toJson $.Values.serviceMonitor.controlTLSConfig }}
      {{- else }}
      port: admin
      {{- end }}
{{- end }}
{{- end }}

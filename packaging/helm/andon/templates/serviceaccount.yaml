{{- range list "control" "gateway" }}
{{- $account := include "andon.account" (list $ .) | fromYaml }}
{{- if $account.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $account.name }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "andon.selector" (list $ .) | nindent 4 }}
  annotations: {{ include "andon.strings" $account.annotations }}
automountServiceAccountToken: false
{{- end }}
{{- end }}

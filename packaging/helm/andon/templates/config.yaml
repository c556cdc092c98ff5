{{- range list "control" "gateway" }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "andon.metadata" (list $ .) | nindent 2 }}
data:
  andon.yaml: | {{- include "andon.config" (list $ .) | nindent 4 }}
{{- end }}

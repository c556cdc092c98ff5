{{- range list "control" "gateway" (and (.Values.router).enabled "router") | compact }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "andon.metadata" (list $ .) | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow # Otherwise, a pod that is not ready could block a node's drain.
  selector:
    matchLabels: {{- include "andon.selector" (list $ .) | nindent 6 }}
{{- end }}

{{- if not .Values.existingSecret }}
{{- $kept := (lookup "v1" "Secret" .Release.Namespace (include "andon.secretName" .)).data | default dict }}
apiVersion: v1
kind: Secret
metadata: {{- include "andon.metadata" (list . "keys") | nindent 2 }}
  annotations:
    helm.sh/resource-policy: keep # The database is useless without store-key.
data:
  {{- range $key, $prefix := dict "store-key" "" "join-secret" "" "operator-token" "op_" }}
  {{ $key }}: {{ get $kept $key | default (randAlphaNum 48 | print $prefix | b64enc) | quote }}
  {{- end }}
{{- end }}

{{- $control := list . "control" }}
{{- if gt (len .Release.Name) 44 }}
{{- fail "The release's name is too long for the names of its pods. Use at most 44 characters." }}
{{- end }}
# A StatefulSet gives each control plane a stable DNS name. Their data is in PostgreSQL.
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "andon.metadata" $control | nindent 2 }}
spec:
  replicas: {{ .Values.control.replicas }}
  serviceName: {{ .Release.Name }}-nodes
  podManagementPolicy: Parallel
  # Before an upgrade stops the next pod, DNS caches must have forgotten the previous pod's old address.
  minReadySeconds: 35
  selector:
    matchLabels: {{- include "andon.selector" $control | nindent 6 }}
  template: {{- include "andon.pod" $control | nindent 4 }}
            - name: ANDON_CONTROL_STORE
              valueFrom: {secretKeyRef: {name: {{ quote .Values.database.secret }}, key: {{ quote .Values.database.key }}}}
            {{- if (.Values.database.passfile).secret }}
            - {name: PGPASSFILE, value: "/etc/andon-database/{{ .Values.database.passfile.key | default "pgpass" }}"}
            {{- end }}
            - name: ANDON_CONTROL_STORE_KEY
              valueFrom: {secretKeyRef: {name: {{ include "andon.secretName" . }}, key: store-key}}
            - name: ANDON_CONTROL_INITIAL_TOKEN
              valueFrom: {secretKeyRef: {name: {{ include "andon.secretName" . }}, key: operator-token}}
            # These are for commands that you run with kubectl exec.
            - {name: ANDON_SERVER, value: "https://localhost:7070"}
            - {name: ANDON_CA, value: /var/lib/andon/data/ca.crt}
            - name: ANDON_TOKEN
              valueFrom: {secretKeyRef: {name: {{ include "andon.secretName" . }}, key: operator-token}}
          ports:
            - {name: api, containerPort: 7070}
            - {name: bus, containerPort: 4222}
          # Unlike /healthz, /metrics also responds while the database is down, which a restart would not fix.
          startupProbe: {httpGet: {path: /metrics, port: api, scheme: HTTPS}, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 300}
          livenessProbe: {httpGet: {path: /metrics, port: api, scheme: HTTPS}, timeoutSeconds: 10, failureThreshold: 6}
          readinessProbe: {httpGet: {path: /healthz, port: api, scheme: HTTPS}, periodSeconds: 3, timeoutSeconds: 3}
---
apiVersion: v1
kind: Service
metadata: {{- include "andon.metadata" $control | nindent 2 }}
spec:
  selector: {{- include "andon.selector" $control | nindent 4 }}
  ports:
    - {name: api, port: 7070, targetPort: api, appProtocol: https}
---
apiVersion: v1
kind: Service
metadata: {{- include "andon.metadata" (list . "nodes") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "andon.selector" $control | nindent 4 }}
  ports:
    - {name: api, port: 7070, targetPort: api}
    - {name: bus, port: 4222, targetPort: bus}

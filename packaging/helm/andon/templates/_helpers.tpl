{{/* The templates that describe one component take the list (root context, "control" or "gateway"). */}}

{{- define "andon.selector" -}}
app.kubernetes.io/name: andon
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "andon.metadata" -}}
name: {{ (first .).Release.Name }}-{{ last . }}
namespace: {{ (first .).Release.Namespace | quote }}
labels: {{- include "andon.selector" . | nindent 2 }}
{{- end }}

{{- define "andon.secretName" -}}
{{ .Values.existingSecret | default (printf "%s-keys" .Release.Name) }}
{{- end }}

{{- define "andon.controlHost" -}}
{{ .Release.Name }}-control.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "andon.nodesDomain" -}}
{{ .Release.Name }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "andon.control.defaults" -}}
listen: 0.0.0.0:7070
bus_listen: 0.0.0.0:4222
advertise: https://${POD_NAME}.{{ include "andon.nodesDomain" . }}:7070
tls: {mode: auto, hosts: [{{ include "andon.controlHost" . }}]}
bus_tls: {mode: auto}
{{- end }}

{{- define "andon.gateway.defaults" -}}
{{- $buses := list }}
{{- range until (int .Values.control.replicas) }}
{{- $buses = append $buses (printf "tls://%s-control-%d.%s:4222" $.Release.Name . (include "andon.nodesDomain" $)) }}
{{- end -}}
name: ${POD_NAME}
listen: 0.0.0.0:8080
admin: 0.0.0.0:8081
admin_tls: {mode: "off"}
join_url: https://{{ include "andon.controlHost" . }}:7070
bus: {{ join "," $buses }}
shutdown_delay: {{ .Values.gateway.shutdownDelaySeconds }}s
drain_timeout: {{ .Values.gateway.drainTimeoutSeconds }}s
{{- with .Values.gateway.tlsSecret }}
tls: {cert: /etc/andon-secrets/{{ . }}/tls.crt, key: /etc/andon-secrets/{{ . }}/tls.key}
{{- else }}
tls: {mode: "off"}
{{- end }}
{{- end }}

{{/* A component's andon.yaml. */}}
{{- define "andon.config" -}}
{{- $root := first . }}{{ $component := last . }}
{{- $section := include (printf "andon.%s.defaults" $component) $root | fromYaml }}
{{- range $name, $value := (get $root.Values $component).config }}
{{- if and (hasKey $section $name) (ne $name "tls") }}
{{- fail (printf "The chart sets %s.config.%s itself. Remove that value, and see values.yaml for what you can change." $component $name) }}
{{- end }}
{{- $_ := set $section $name $value }}
{{- end }}
{{- $shared := dict "data" "/var/lib/andon/data" "gateway" (pick $root.Values.gateway.config "lease" "emergency_trust") }}
{{- set $shared $component $section | toYaml }}
{{- end }}

{{/* A component's pod template. It ends in the container's variables, so that the caller can continue there. */}}
{{- define "andon.pod" -}}
{{- $root := first . }}{{ $component := last . }}{{ $values := get $root.Values $component }}
{{- $secrets := append $values.secretMounts $values.tlsSecret | compact | uniq -}}
metadata:
  labels: {{- include "andon.selector" . | nindent 4 }}
  annotations: {{ merge (dict "checksum/config" (include "andon.config" . | sha256sum)) $values.podAnnotations | toJson }}
spec:
  automountServiceAccountToken: false
  enableServiceLinks: false
  terminationGracePeriodSeconds: {{ add 20 $values.shutdownDelaySeconds $values.drainTimeoutSeconds }}
  imagePullSecrets: {{ toJson $root.Values.imagePullSecrets }}
  nodeSelector: {{ toJson $values.nodeSelector }}
  tolerations: {{ toJson $values.tolerations }}
  affinity:
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm:
            topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{- include "andon.selector" . | nindent 16 }}
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    seccompProfile: {type: RuntimeDefault}
  volumes:
    - {name: config, configMap: {name: {{ $root.Release.Name }}-{{ $component }}}}
    - {name: data, emptyDir: {}}
    - {name: tmp, emptyDir: {}}
    {{- range $i, $name := $secrets }}
    - {name: secret-{{ $i }}, secret: {secretName: {{ quote $name }}, defaultMode: 288}} # 0440
    {{- end }}
  containers:
    - name: {{ $component }}
      image: {{ required "Set image to the image that you built from packaging/Dockerfile." $root.Values.image | quote }}
      args: [serve, {{ $component }}, --config, /etc/andon/andon.yaml]
      resources: {{ toJson $values.resources }}
      terminationMessagePolicy: FallbackToLogsOnError
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
      volumeMounts:
        - {name: config, mountPath: /etc/andon, readOnly: true}
        - {name: data, mountPath: /var/lib/andon}
        - {name: tmp, mountPath: /tmp}
        {{- range $i, $name := $secrets }}
        - {name: secret-{{ $i }}, mountPath: /etc/andon-secrets/{{ $name }}, readOnly: true}
        {{- end }}
      {{- with $values.envSecret }}
      envFrom: [{secretRef: {name: {{ quote . }}}}]
      {{- end }}
      env:
        - name: POD_NAME
          valueFrom: {fieldRef: {fieldPath: metadata.name}}
        - name: ANDON_CONTROL_JOIN_SECRET
          valueFrom: {secretKeyRef: {name: {{ include "andon.secretName" $root }}, key: join-secret}}
{{- end }}

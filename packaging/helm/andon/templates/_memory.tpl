{{/* The number of bytes in a Kubernetes quantity, such as 512Mi or 1.5G. */}}
{{- define "andon.bytes" -}}
{{- $units := dict "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $unit := regexFind "[kKMGT]i?$" (toString .) }}
{{- toString . | trimSuffix $unit | float64 | mulf (get $units $unit | default 1) | int64 }}
{{- end }}

{{/* A component's resources, from its values. A memory limit below the request lowers the request, because Kubernetes would reject the pod. */}}
{{- define "andon.resources" -}}
{{- $resources := .resources | default dict | deepCopy }}
{{- $limit := include "andon.bytes" ($resources.limits).memory | int64 }}
{{- $request := include "andon.bytes" ($resources.requests).memory | int64 }}
{{- if and $limit (lt $limit $request) }}
{{- $_ := set $resources.requests "memory" $resources.limits.memory }}
{{- end }}
{{- toJson $resources }}
{{- end }}

{{/* These templates take the list (root context, "control" or "gateway"). With "helm upgrade --reuse-values", the
values that an earlier chart lacked are missing, so each of them needs its default here. */}}

{{/* The name of the account that a component's pods use now. It is empty at the first installation. */}}
{{- define "andon.earlierAccount" -}}
{{- $root := first . }}{{ $component := last . }}
{{- $kind := eq $component "control" | ternary "StatefulSet" "Deployment" }}
{{- with lookup "apps/v1" $kind $root.Release.Namespace (printf "%s-%s" $root.Release.Name $component) }}
{{- .spec.template.spec.serviceAccountName | default "default" }}
{{- end }}
{{- end }}

{{/* A component's service account, as YAML with name, create, annotations and mountToken. */}}
{{- define "andon.account" -}}
{{- $root := first . }}{{ $component := last . }}{{ $values := get $root.Values $component }}
{{- $account := $values.serviceAccount | default dict }}
{{- $hasRights := or $account.annotations $values.actuatorNamespaces }}
{{- $name := $account.name }}
{{- $create := $account.create }}
{{- if not (kindIs "bool" $create) }}
{{- if not (or $name $hasRights) }}
{{- $name = include "andon.earlierAccount" . }}{{/* It may have a cloud role or pull secrets that the pods need. */}}
{{- end }}
{{- $create = not $name }}
{{- if $name }}{{/* Helm would delete an account that the chart has created and no longer lists. */}}
{{- $owner := lookup "v1" "ServiceAccount" $root.Release.Namespace $name | dig "metadata" "annotations" "meta.helm.sh/release-name" "" }}
{{- $create = eq $owner $root.Release.Name }}
{{- end }}
{{- end }}
{{- $name = $name | default ($create | ternary (printf "%s-%s" $root.Release.Name $component) "default") }}
{{- if and $account.annotations (not $create) }}
{{- fail (printf "The chart cannot annotate the existing service account %s. Annotate it yourself, or set %s.serviceAccount.create to true." $name $component) }}
{{- end }}
{{- if and $hasRights (eq $name "default") }}
{{- fail (printf "Other pods would get the rights of the service account default. Set %s.serviceAccount.name to another account." $component) }}
{{- end }}
{{- $mountToken := or $account.mountToken $values.actuatorNamespaces | empty | not }}
{{- dict "name" $name "create" $create "annotations" ($account.annotations | default dict) "mountToken" $mountToken | toYaml }}
{{- end }}

{{/* Labels or annotations as JSON. Kubernetes accepts only strings, but YAML and --set turn true into a Boolean. */}}
{{- define "andon.strings" -}}
{{- $strings := dict }}
{{- range $name, $value := . }}{{ $_ := set $strings $name (toString $value) }}{{ end }}
{{- toJson $strings }}
{{- end }}

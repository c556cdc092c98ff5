//go:build real

package realtest

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"andon/api"
)

const (
	servingDeployments = "/apis/apps/v1/namespaces/serving/deployments"
	servingPods        = "/api/v1/namespaces/serving/pods"
)

// grant gives the service account andon one permission.
func (k *kubernetes) grant(t *testing.T, verb, resource string) {
	const rbac = "/apis/rbac.authorization.k8s.io/v1/namespaces/serving/"
	name := verb + "-" + strings.ReplaceAll(resource, "/", "-")
	k.call(t, "POST", rbac+"roles", fmt.Sprintf("metadata: {name: %s}\nrules: [{apiGroups: ['', apps, leaderworkerset.x-k8s.io], verbs: [%s], resources: [%s]}]", name, verb, resource))
	k.call(t, "POST", rbac+"rolebindings", fmt.Sprintf("metadata: {name: %s}\nroleRef: {kind: Role, name: %[1]s}\nsubjects: [{kind: ServiceAccount, name: andon}]", name))
}

func TestKubernetes_Actuator(t *testing.T) {
	k := startKubernetes(t)
	k.call(t, "POST", "/api/v1/namespaces", "metadata: {name: serving}")
	k.call(t, "POST", "/api/v1/namespaces/serving/serviceaccounts", "metadata: {name: andon}")
	token := decode[struct {
		Status map[string]string `json:"status"`
	}](t, k.call(t, "POST", "/api/v1/namespaces/serving/serviceaccounts/andon/token", "spec: {}")).Status["token"]
	const podSpec = "spec: {serviceAccountName: andon, nodeName: absent, containers: [{name: model, image: model}]}"
	k.call(t, "POST", servingDeployments, `metadata: {name: large, annotations: {changed: before, empty: "", other: kept}}
spec:
  replicas: 3
  selector: {matchLabels: {app: large}, matchExpressions: [{key: region, operator: In, values: [eu]}, {key: canary, operator: DoesNotExist}]}
  template: {metadata: {labels: {app: large, region: eu}}, `+podSpec+"}")
	for _, region := range []string{"eu", "us"} {
		k.call(t, "POST", servingPods, fmt.Sprintf("metadata: {name: %s, labels: {app: large, region: %[1]s}}\n%s", region, podSpec))
	}
	k.call(t, "DELETE", servingPods+"/eu", "") // Without a kubelet, it stays terminating.

	a := startAndon(t, fmt.Sprintf(`gateway:
  upstreams: [{name: sim, wire: all, base_url: "sim:"}]
  models: [{name: sim-large, upstream: sim}]
control:
  actuators:
    - name: large-eu
      interval: 1s
      models: [sim-large]
      kubernetes: {server: %q, token: "${K8S_TOKEN}", ca: %q, namespace: serving, deployment: large,
        pause: [{path: %s/large, annotations: {changed: paused, empty: paused, acme.example/added: paused}}]}
`, k.url, k.caFile, servingDeployments), "K8S_TOKEN="+token)
	command := func(verb string) {
		if r := send(t, http.MethodPost, a.control+"/api/v1/actuators/large-eu/"+verb, `{"reason":"test"}`, bearer(a.token)); r.status != http.StatusOK {
			t.Fatal(r.body)
		}
	}
	await := func(state api.ActuatorState, failure string, replicas int, annotations map[string]string) {
		t.Helper()
		eventually(t, "the actuator is "+string(state), func() error {
			body := send(t, http.MethodGet, a.control+"/api/v1/actuators", "", bearer(a.token)).body
			got := decode[api.ActuatorList](t, body).Actuators[0]
			if strings.Contains(body, token) || failure != "" && got.State == api.ActuatorDisabled {
				t.Fatalf("the response has the token, or says disabled too early: %s", body)
			}
			object := decode[struct {
				Metadata struct {
					Annotations map[string]string `json:"annotations"`
				} `json:"metadata"`
				Spec struct {
					Replicas int `json:"replicas"`
				} `json:"spec"`
			}](t, k.call(t, "GET", servingDeployments+"/large", ""))
			if got.State != state || got.Confirmed != (failure == "") || !strings.Contains(got.Error, failure) || len(got.Stops) != 1 ||
				object.Spec.Replicas != replicas || !maps.Equal(object.Metadata.Annotations, annotations) {
				return fmt.Errorf("%s with %+v", body, object)
			}
			return nil
		})
	}
	before := map[string]string{"changed": "before", "empty": "", "other": "kept"}
	paused := map[string]string{"changed": "paused", "empty": "paused", "other": "kept", "acme.example/added": "paused"}

	k.grant(t, "patch", "deployments")
	command("disable")
	await("unknown", "cannot get", 3, before)
	k.grant(t, "get", "deployments")
	await("enabled", "large/scale: the API server says that this is forbidden", 3, paused)
	k.grant(t, "patch", "deployments/scale")
	await("unknown", "cannot list", 0, paused)
	k.grant(t, "list", "pods")
	await("unknown", "terminating", 0, paused)
	k.call(t, "DELETE", servingPods+"/eu?gracePeriodSeconds=0", "")
	await("disabled", "", 0, paused)

	k.call(t, "PUT", servingDeployments+"/large/scale", "metadata: {name: large}\nspec: {replicas: 5}")
	await("disabled", "", 0, paused)
	command("disable")
	await("disabled", "", 0, paused)
	command("enable")
	await("enabled", "", 3, before)
}

// leaderWorkerSets defines the kind with the scale subresource that its controller's own definition has.
const leaderWorkerSets = `metadata: {name: leaderworkersets.leaderworkerset.x-k8s.io}
spec:
  group: leaderworkerset.x-k8s.io
  scope: Namespaced
  names: {kind: LeaderWorkerSet, plural: leaderworkersets}
  versions:
    - name: v1
      served: true
      storage: true
      schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
      subresources: {scale: {specReplicasPath: .spec.replicas, statusReplicasPath: .status.replicas, labelSelectorPath: .status.hpaPodSelector}}`

// TestKubernetes_ActuatorsForEachKind gives each workload an evicted pod and a running one. The test deletes the
// Deployment, as KServe would.
func TestKubernetes_ActuatorsForEachKind(t *testing.T) {
	k := startKubernetes(t)
	k.call(t, "POST", "/api/v1/namespaces", "metadata: {name: serving}")
	k.call(t, "POST", "/api/v1/namespaces/serving/serviceaccounts", "metadata: {name: andon}")
	k.call(t, "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", leaderWorkerSets)
	token := decode[struct {
		Status map[string]string `json:"status"`
	}](t, k.call(t, "POST", "/api/v1/namespaces/serving/serviceaccounts/andon/token", "spec: {}")).Status["token"]
	k.grant(t, "list", "pods")
	const podSpec = "spec: {serviceAccountName: andon, containers: [{name: model, image: model}]}"

	for kind, group := range map[string]string{"Deployment": "apps/v1", "StatefulSet": "apps/v1", "LeaderWorkerSet": "leaderworkerset.x-k8s.io/v1"} {
		name := strings.ToLower(kind)
		collection := "/apis/" + group + "/namespaces/serving/" + name + "s"
		labels := "{leaderworkerset.sigs.k8s.io/name: " + name + "}"
		object := fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: %s}\n", group, kind, name) +
			fmt.Sprintf("spec: {replicas: 3, selector: {matchLabels: %s}, template: {metadata: {labels: %[1]s}, %s}}", labels, podSpec)
		eventually(t, "the "+kind+" is created", func() error {
			_, err := k.tryCall("POST", collection, object)
			return err
		})
		k.grant(t, "get", name+"s")
		k.grant(t, "patch", name+"s/scale")
		for pod, phase := range map[string]string{name + "-evicted": "Failed", name + "-running": "Running"} {
			metadata := fmt.Sprintf("metadata: {name: %s, labels: %s}\n", pod, labels)
			k.call(t, "POST", servingPods, metadata+podSpec)
			k.call(t, "PUT", servingPods+"/"+pod+"/status", metadata+podSpec+"\nstatus: {qosClass: BestEffort, phase: "+phase+"}")
		}
		a := startAndon(t, fmt.Sprintf(`gateway:
  upstreams: [{name: sim, wire: all, base_url: "sim:"}]
  models: [{name: sim-large, upstream: sim}]
control:
  actuators: [{name: large, interval: 1s, kubernetes: {server: %q, token: "${K8S_TOKEN}", ca: %q, namespace: serving, %s: %[3]s}}]
`, k.url, k.caFile, name), "K8S_TOKEN="+token)
		await := func(state api.ActuatorState, failure string) {
			t.Helper()
			eventually(t, "the "+kind+" is "+string(state), func() error {
				body := send(t, http.MethodGet, a.control+"/api/v1/actuators", "", bearer(a.token)).body
				got := decode[api.ActuatorList](t, body).Actuators[0]
				if got.State != state || got.Confirmed != (failure == "") || !strings.Contains(got.Error, failure) {
					return errors.New(body)
				}
				return nil
			})
		}

		send(t, http.MethodPost, a.control+"/api/v1/actuators/large/disable", `{"reason":"test"}`, bearer(a.token))
		await("unknown", "has 0 replicas, but some of its pods are still running")
		if kind == "Deployment" {
			k.call(t, "DELETE", collection+"/"+name, "")
			await("unknown", "is deleted, but some of its pods are still running")
		}
		k.call(t, "DELETE", servingPods+"/"+name+"-running?gracePeriodSeconds=0", "")
		await("disabled", "")
		send(t, http.MethodPost, a.control+"/api/v1/actuators/large/enable", `{"reason":"test"}`, bearer(a.token))
		if kind == "Deployment" {
			await("disabled", "created it again")
			k.call(t, "POST", collection, strings.Replace(object, "replicas: 3", "replicas: 1", 1))
		}
		await("enabled", "")
		if scale := k.call(t, "GET", collection+"/"+name+"/scale", ""); !strings.Contains(scale, `"spec":{"replicas":3}`) {
			t.Errorf("the %s was not restored: %s", kind, scale)
		}
	}
}

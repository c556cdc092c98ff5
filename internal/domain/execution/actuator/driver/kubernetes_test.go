package driver

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/lib/netx"
)

// cluster is an API server with one workload. It ignores field selectors, and lists one pod on each page.
type cluster struct {
	path, selector string
	replicas       string   // "" if the workload does not exist
	pods           []string // as "NAME PHASE"
}

func (c *cluster) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == c.path && c.replicas != "":
		fmt.Fprintf(w, `{"spec":{"replicas":%s,"selector":{"matchLabels":{"app":"large"}}}}`, c.replicas)
	case r.URL.Path == c.path+"/scale" && c.replicas != "":
		patch, _ := io.ReadAll(r.Body)
		c.replicas = strings.TrimSuffix(strings.TrimPrefix(string(patch), `{"spec":{"replicas":`), "}}")
	case r.URL.Path == "/api/v1/namespaces/serving/pods":
		page, _ := strconv.Atoi(r.FormValue("continue"))
		if page == len(c.pods) || cmp.Or(r.FormValue("labelSelector"), c.selector) != c.selector {
			fmt.Fprint(w, `{"items":[]}`)
			return
		}
		name, phase, _ := strings.Cut(c.pods[page], " ")
		fmt.Fprintf(w, `{"items":[{"metadata":{"name":%q},"status":{"phase":%q}}],"metadata":{"continue":"%d"}}`, name, phase, page+1)
	default:
		http.NotFound(w, r)
	}
}

func (c *cluster) start(t *testing.T, settings Kubernetes) Driver {
	server := httptest.NewServer(c)
	t.Cleanup(server.Close)
	settings.Server = server.URL
	settings.Namespace = "serving"
	return New(netx.Network{}, &Settings{Kubernetes: settings})
}

func expectState(t *testing.T, d Driver, saved []byte, want api.ActuatorState, when string) (snapshot []byte) {
	t.Helper()
	got, snapshot, err := d.Observe(t.Context(), saved)
	if got != want {
		t.Errorf("%s: got %s (%v), want %s", when, got, err, want)
	}
	return snapshot
}

const largeDeployment = "/apis/apps/v1/namespaces/serving/deployments/large"

func TestKubernetes_ScalesEachKindAndIgnoresEndedPods(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		settings       Kubernetes
		path, selector string
	}{
		{Kubernetes{Deployment: "large"}, largeDeployment, "app=large"},
		{Kubernetes{StatefulSet: "large"}, "/apis/apps/v1/namespaces/serving/statefulsets/large", "app=large"},
		{Kubernetes{LeaderWorkerSet: "large"}, "/apis/leaderworkerset.x-k8s.io/v1/namespaces/serving/leaderworkersets/large", "leaderworkerset.sigs.k8s.io/name=large"},
	} {
		c := &cluster{path: tc.path, selector: tc.selector, replicas: "3", pods: []string{"large-0 Failed", "large-1 Succeeded", "large-2 Running"}}
		d := c.start(t, tc.settings)
		saved := expectState(t, d, nil, api.ActuatorEnabled, tc.path)
		if err := d.Disable(t.Context(), ""); err != nil || c.replicas != "0" {
			t.Fatalf("%s has %s replicas after disabling: %v", tc.path, c.replicas, err)
		}
		expectState(t, d, saved, api.ActuatorUnknown, "with a running pod behind ended ones")
		c.pods = c.pods[:2]
		expectState(t, d, saved, api.ActuatorDisabled, "with only ended pods")
		if err := d.Enable(t.Context(), "", saved); err != nil || c.replicas != "3" {
			t.Errorf("%s has %s replicas after enabling: %v", tc.path, c.replicas, err)
		}
	}
}

func TestKubernetes_DeletedWorkload(t *testing.T) {
	t.Parallel()
	c := &cluster{path: largeDeployment, selector: "app=large", replicas: "3", pods: []string{"predictor Running"}}
	d := c.start(t, Kubernetes{Deployment: "large"})
	saved := expectState(t, d, nil, api.ActuatorEnabled, "at first")
	c.replicas = ""
	if err := d.Disable(t.Context(), ""); err != nil {
		t.Error(err)
	}
	expectState(t, d, saved, api.ActuatorUnknown, "while its pod is running")
	c.pods = nil
	expectState(t, d, saved, api.ActuatorDisabled, "without pods")
	expectState(t, d, nil, api.ActuatorUnknown, "if it was never seen")
	expectState(t, c.start(t, Kubernetes{Deployment: "lrage"}), saved, api.ActuatorUnknown, "with another workload's snapshot")

	withoutSelector := []byte(`{"path":"` + largeDeployment + `","replicas":3}`)
	c.pods = []string{"small-1 Running", "large-1 Running"}
	expectState(t, d, withoutSelector, api.ActuatorUnknown, "with an earlier release's snapshot and its pod")
	c.pods = c.pods[:1]
	expectState(t, d, withoutSelector, api.ActuatorDisabled, "with an earlier release's snapshot and another pod")

	if err := d.Enable(t.Context(), "", saved); !errors.Is(err, ErrIncomplete) {
		t.Errorf("enabling a deleted workload returned %v", err)
	}
	c.replicas = "1"
	if err := d.Enable(t.Context(), "", saved); err != nil || c.replicas != "3" {
		t.Errorf("the new workload has %s replicas: %v", c.replicas, err)
	}
}

func TestKubernetes_SettingsNameExactlyOneWorkload(t *testing.T) {
	t.Parallel()
	for want, k := range map[string]Kubernetes{
		"":                           {StatefulSet: "large"},
		"kubernetes.deployment":      {},
		"kubernetes.statefulset":     {Deployment: "large", StatefulSet: "large"},
		"kubernetes.leaderworkerset": {LeaderWorkerSet: "../large"},
	} {
		k.Namespace = "serving"
		s := Settings{Name: "large", Interval: DefaultInterval, Timeout: DefaultTimeout, Kubernetes: k}
		got := ""
		s.Check(func(field, _ string) { got += field })
		if got != want {
			t.Errorf("%+v: the invalid fields are %q, want %q", k, got, want)
		}
	}
}

//go:build real

package realtest

import (
	"errors"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const chart = root + "/packaging/helm/andon"

// renderChart runs helm template with the manual's values and these ones. It returns each object by kind and name.
func renderChart(t *testing.T, values string) (map[string]string, error) {
	t.Helper()
	k := &kubernetes{dir: t.TempDir()}
	out, err := k.helm(t, "template", "andon", chart, "-n", "andon", "-f", writeValues(t, pageBlock(t, "../operations/kubernetes.md", "values")), "-f", writeValues(t, values))
	objects := map[string]string{"output": out}
	for object := range strings.SplitSeq(out, "\n---\n") {
		read := func(label string) string {
			_, rest, _ := strings.Cut(object, label)
			value, _, _ := strings.Cut(rest, "\n")
			return strings.Trim(value, `"`)
		}
		objects[read("\nkind: ")+"/"+read("\n  name: ")] = object
	}
	return objects, err
}

func TestHelmChart_Values(t *testing.T) {
	const (
		gateways = "Deployment/andon-gateway"
		controls = "StatefulSet/andon-control"
		extProc  = `config: {upstreams: null, tls: {mode: off}, ext_proc: {listen: "0.0.0.0:8083", tls: {mode: off}}}`
		port     = "{name: ext-proc, port: 8083, targetPort: ext-proc}"
	)
	type texts map[string][]string // by object
	for name, c := range map[string]struct {
		values       string
		want, absent texts
		fails        bool
	}{
		"defaults": {
			want: texts{
				gateways:                       {`serviceAccountName: "andon-gateway"`, "automountServiceAccountToken: false"},
				controls:                       {`serviceAccountName: "andon-control"`, "automountServiceAccountToken: false"},
				"ServiceAccount/andon-gateway": {"component: gateway"}, "ServiceAccount/andon-control": {"component: control"},
			},
			absent: texts{"output": {"ext-proc", "kind: Role", "router", "proxy_protocol", "volumeClaimTemplates", "clickhouse", "PGPASSFILE"}},
		},
		"the manual's cloud identity": {
			values: pageBlock(t, "../operations/kubernetes.md", "identity"),
			want: texts{
				"ServiceAccount/andon-gateway": {"eks.amazonaws.com/role-arn", "iam.gke.io/gcp-service-account", "azure.workload.identity/client-id"},
				gateways:                       {`"azure.workload.identity/use":"true"`, "checksum/account"},
			},
			absent: texts{"ServiceAccount/andon-control": {"role-arn"}, controls: {"azure"}},
		},
		"an existing account": {
			values: "gateway: {serviceAccount: {name: models, mountToken: true}, podLabels: {team: 7, app.kubernetes.io/name: other}}",
			want:   texts{gateways: {`serviceAccountName: "models"`, "automountServiceAccountToken: true", `"team":"7"`, `"app.kubernetes.io/name":"andon"`}},
			absent: texts{"ServiceAccount/models": {"kind"}, "ServiceAccount/andon-gateway": {"kind"}},
		},
		"a new account with a name": {
			values: "gateway: {serviceAccount: {name: models, create: true}}",
			want:   texts{"ServiceAccount/models": {"component: gateway"}},
		},
		"annotations that would be ignored": {
			values: "gateway: {serviceAccount: {name: models, annotations: {a: b}}}",
			want:   texts{"output": {"cannot annotate"}}, fails: true,
		},
		"rights for the account default": {
			values: "control: {serviceAccount: {create: false}, actuatorNamespaces: [models]}",
			want:   texts{"output": {"Other pods would get the rights"}}, fails: true,
		},
		"Envoy": {
			values: "networkPolicy: {enabled: true}\ngateway: {" + extProc + "}",
			want: texts{"ConfigMap/andon-gateway": {`mode: "off"`}, gateways: {"{name: ext-proc, containerPort: 8083}"},
				"Service/andon-gateway": {port}, "NetworkPolicy/andon-gateway": {"[{\"podSelector\":{}}]\n      ports: [{port: ext-proc}]"}},
			absent: texts{"ConfigMap/andon-gateway": {"false"}, "NetworkPolicy/andon-control": {"ext-proc"}},
		},
		"Envoy and a load balancer": {
			values: "networkPolicy: {enabled: true, envoy: []}\ngateway: {serviceType: LoadBalancer, " + extProc + "}",
			want:   texts{"Service/andon-ext-proc": {port}},
			absent: texts{"Service/andon-gateway": {"ext-proc"}, "Service/andon-ext-proc": {"LoadBalancer"}, "NetworkPolicy/andon-gateway": {"ext-proc"}},
		},
		"Envoy in the same pod": {
			values: `gateway: {config: {ext_proc: {listen: "127.0.0.1:8083"}}}`,
			absent: texts{"output": {"ext-proc"}},
		},
		"the manual's memory limit": {
			want:   texts{gateways: {`{"limits":{"memory":"1Gi"},"requests":{"cpu":"250m","memory":"512Mi"}}`}},
			absent: texts{"output": {"max_buffered"}},
		},
		"no memory limit": {
			values: "gateway: {resources: {limits: null}}",
			want:   texts{"ConfigMap/andon-gateway": {"max_buffered: 256MiB"}},
			absent: texts{"ConfigMap/andon-control": {"max_buffered"}},
		},
		"a budget of your own": {
			values: "gateway: {resources: null, config: {max_buffered: 2GiB}}",
			want:   texts{"ConfigMap/andon-gateway": {"max_buffered: 2GiB"}},
		},
		"limits below the default requests": {
			values: "gateway: {resources: {limits: {memory: 0.25Gi}}}\ncontrol: {resources: {limits: {memory: 300000000}}}",
			want:   texts{gateways: {`"requests":{"cpu":"250m","memory":"0.25Gi"}`}, controls: {`"requests":{"cpu":"250m","memory":300000000}`}},
		},
		"persistent volumes": {
			values: "gateway: {persistence: {enabled: true, size: 40Gi, storageClass: fast}}",
			want:   texts{"StatefulSet/andon-gateway": {`storage: "40Gi"`, `storageClassName: "fast"`}, controls: {"{name: data, emptyDir"}},
			absent: texts{"StatefulSet/andon-gateway": {"{name: data, emptyDir"}, gateways: {"kind"}},
		},
		"the manual's ClickHouse": {
			values: pageBlock(t, "../operations/clickhouse.md", "values"),
			want: texts{
				"ConfigMap/andon-control": {"store: https://andon@clickhouse:8443/andon", "password_file: /etc/andon-clickhouse/password", "keep: 90d"},
				controls:                  {`secretName: "andon-clickhouse", defaultMode: 288, optional: true`, "mountPath: /etc/andon-clickhouse"},
			},
			absent: texts{"ConfigMap/andon-gateway": {"clickhouse"}, gateways: {"clickhouse"}},
		},
		"a password in ClickHouse's URL": {
			values: `clickhouse: {url: "https://andon:s3cret@clickhouse:8443/andon"}`,
			want:   texts{"output": {"contains a password"}}, fails: true,
			absent: texts{"output": {"s3cret"}},
		},
		"routers": {
			values: `{router: {enabled: true}, gateway: {config: {ext_proc: {listen: "0.0.0.0:8083"}}}}`,
			want: texts{"Service/andon-gateway": {"component: router"}, "Service/andon-ext-proc": {port}, "PodDisruptionBudget/andon-router": {"kind"},
				"NetworkPolicy/andon-gateway": {"component: router\n      ports: [{port: requests}]", "- ports: [{port: admin}, {port: ext-proc}]"}},
		},
		"routers and a NetworkPolicy": {
			values: "{router: {enabled: true}, networkPolicy: {enabled: true}}",
			want:   texts{"NetworkPolicy/andon-router": {"ports: [{port: requests}]"}, "NetworkPolicy/andon-gateway": {"kind"}},
			absent: texts{"NetworkPolicy/andon-gateway": {"requests"}},
		},
		"routers and client certificates": {
			values: "{router: {enabled: true}, gateway: {config: {tls: {client_ca: ca.crt}}}}",
			want:   texts{"output": {"cannot use gateway.config.tls"}}, fails: true,
		},
		"NATS with a shared secret": {
			values: `control: {config: {bus: "nats://nats:4222", token: "${SHARED_SECRET}", origin: acme.example}}`,
			want:   texts{"ConfigMap/andon-gateway": {"bus: nats://nats:4222", "token: ${SHARED_SECRET}"}},
			absent: texts{"output": {"bus_listen", "bus_tls"}, "ConfigMap/andon-gateway": {"origin"}},
		},
		"other NATS addresses for gateways": {
			values: `{control: {config: {bus: "tls://hub:4222"}}, gateway: {config: {bus: "tls://leaf:4222"}}}`,
			want:   texts{"ConfigMap/andon-gateway": {"bus: tls://leaf:4222"}, "ConfigMap/andon-control": {"bus: tls://hub:4222"}},
			absent: texts{"ConfigMap/andon-gateway": {"hub"}},
		},
		"NATS only for gateways": {
			values: `gateway: {config: {bus: "tls://leaf:4222"}}`,
			want:   texts{"output": {"Set control.config.bus too"}}, fails: true,
		},
		"pods that are not ready": {
			want: texts{
				"PodDisruptionBudget/andon-control": {"unhealthyPodEvictionPolicy: AlwaysAllow"},
				"PodDisruptionBudget/andon-gateway": {"unhealthyPodEvictionPolicy: AlwaysAllow"},
			},
		},
		"the manual's address of the console": {
			values: pageBlock(t, "../operations/kubernetes.md", "url"),
			want:   texts{"ConfigMap/andon-control": {"url: https://andon.example.com"}},
		},
		"the manual's rotated secrets": {
			values: pageBlock(t, "../operations/kubernetes.md", "rotation"),
			want: texts{
				controls:                  {`secretName: "andon-pgpass"`, "mountPath: /etc/andon-database,", `PGPASSFILE, value: "/etc/andon-database/pgpass"`},
				gateways:                  {"mountPath: /etc/andon-secrets/providers,"},
				"ConfigMap/andon-gateway": {"key_file: /etc/andon-secrets/providers/OPENAI_API_KEY"},
			},
			absent: texts{"output": {"subPath:"}, gateways: {"pgpass"}},
		},
		"control planes without TLS": {
			values: "control: {config: {tls: {mode: off}}}",
			want:   texts{"output": {"over HTTPS"}}, fails: true,
		},
	} {
		objects, err := renderChart(t, c.values)
		if (err != nil) != c.fails {
			t.Errorf("%s: %v\n%.1000s", name, err, objects["output"])
			continue
		}
		for isWanted, all := range map[bool]texts{true: c.want, false: c.absent} {
			for object, list := range all {
				for _, text := range list {
					if strings.Contains(objects[object], text) != isWanted {
						t.Errorf("%s: %s should have %q: %v\n%.3000s", name, object, text, isWanted, objects[object])
					}
				}
			}
		}
	}
}

// TestHelmChart_Upgrade starts with the chart of a release that had no service accounts.
func TestHelmChart_Upgrade(t *testing.T) {
	k := startKubernetes(t)
	k.call(t, "POST", "/api/v1/namespaces", "metadata: {name: andon}")
	k.call(t, "POST", "/api/v1/namespaces", "metadata: {name: models}")
	released := filepath.Join(k.dir, "released.tgz")
	if out, err := exec.Command("git", "-C", root, "archive", "-o", released, "--prefix=andon/", "10272234:packaging/helm/andon").CombinedOutput(); err != nil {
		t.Fatalf("git archive: %v\n%s", err, out)
	}
	runHelm := func(args ...string) string {
		t.Helper()
		out, err := k.helm(t, append(args, "-n", "andon")...)
		if err != nil {
			t.Fatalf("helm %q: %v\n%s", args, err, out)
		}
		return out
	}
	expectAccounts := func(want string) {
		t.Helper()
		var got []string
		for _, workload := range []string{"statefulsets/andon-control", "deployments/andon-gateway"} {
			name := decode[struct{ Spec struct{ Template pod } }](t, k.call(t, "GET", "/apis/apps/v1/namespaces/andon/"+workload, "")).Spec.Template.Spec.ServiceAccountName
			if name != "default" {
				k.call(t, "GET", chartNamespace+"/serviceaccounts/"+name, "")
			}
			got = append(got, name)
		}
		if strings.Join(got, " ") != want {
			t.Fatalf("the pods use the accounts %v, want %s", got, want)
		}
	}
	runHelm("install", "andon", released, "-f", writeValues(t, pageBlock(t, "../operations/kubernetes.md", "values")))

	t.Log("An upgrade keeps the account default, which may have a cloud role.")
	if notes := runHelm("upgrade", "andon", chart, "--reuse-values"); !strings.Contains(notes, "gateway.serviceAccount.create=true") {
		t.Errorf("The notes do not say how to get an account:\n%s", notes)
	}
	expectAccounts("default default")
	k.installChart(t)
	expectAccounts("default default")

	t.Log("Each component moves to an account of its own, and stays there.")
	k.installChart(t, "--set", "gateway.serviceAccount.create=true")
	expectAccounts("default andon-gateway")
	k.installChart(t, "--set", "control.actuatorNamespaces={models}")
	expectAccounts("andon-control andon-gateway")

	t.Log("Only the control planes may scale workloads, and only in that namespace.")
	for question, want := range map[string]bool{
		"andon-control models patch apps deployments scale":                          true,
		"andon-control models patch apps statefulsets scale":                         true,
		"andon-control models patch leaderworkerset.x-k8s.io leaderworkersets scale": true,
		"andon-control models get apps deployments ":                                 true,
		"andon-control models list  pods ":                                           true,
		"andon-control models patch apps deployments ":                               false,
		"andon-control andon patch apps deployments scale":                           false,
		"andon-gateway models patch apps deployments scale":                          false,
	} {
		q := strings.Split(question, " ")
		review := `spec: {user: "system:serviceaccount:andon:` + q[0] + `", resourceAttributes: {namespace: ` + q[1] + `, verb: ` + q[2] +
			`, group: "` + q[3] + `", resource: ` + q[4] + `, subresource: "` + q[5] + `"}}`
		eventually(t, question, func() error {
			answer := k.call(t, "POST", "/apis/authorization.k8s.io/v1/subjectaccessreviews", review)
			if decode[struct{ Status struct{ Allowed bool } }](t, answer).Status.Allowed != want {
				return errors.New(answer)
			}
			return nil
		})
	}
}

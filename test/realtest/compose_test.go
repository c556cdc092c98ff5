//go:build real

package realtest

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"andon/internal/lib/postgres/pgtest"
)

type composeProject struct {
	Services map[string]struct {
		Command     []string
		Environment map[string]string
		Configs     []struct{ Source, Target string }
		Networks    map[string]struct{ Aliases []string }
	}
	Configs map[string]struct{ File string }
}

// renderCompose returns the Compose file as JSON, with these variables.
func renderCompose(t *testing.T, env ...string) (string, error) {
	program := condaProgram(t, "docker-compose", "docker-compose=5.5.1")
	home := t.TempDir()
	cmd := exec.Command(program, "-f", filepath.Join(root, "packaging/compose/compose.yaml"), "--env-file", os.DevNull, "config", "--format", "json")
	cmd.Env = append(env, "HOME="+home, "DOCKER_HOST=unix://"+home+"/none") // so that it cannot find a container engine
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestCompose_ClickHouseProfile(t *testing.T) {
	for _, c := range []struct{ profile, password, store string }{
		{"", "", ""},
		{"clickhouse", "s3cret", "http://andon:s3cret@clickhouse:8123/andon"},
	} {
		out, err := renderCompose(t, "DATABASE_PASSWORD=a", "STORE_KEY=b", "JOIN_SECRET=c", "OPERATOR_TOKEN=d", "COMPOSE_PROFILES="+c.profile, "REQUESTS_PASSWORD="+c.password)
		if err != nil {
			t.Fatal(err, out)
		}
		services := decode[composeProject](t, out).Services
		if got := services["clickhouse"].Environment["CLICKHOUSE_PASSWORD"]; got != c.password {
			t.Errorf("With the profile %q, ClickHouse has the password %q.", c.profile, got)
		}
		for name, want := range map[string]string{"control-1": c.store, "control-2": c.store, "gateway": ""} {
			if got := services[name].Environment["ANDON_CONTROL_REQUESTS_STORE"]; got != want {
				t.Errorf("With the profile %q, %s has the store %q.", c.profile, name, got)
			}
		}
	}
}

func TestCompose(t *testing.T) {
	if out, err := renderCompose(t); err == nil || !strings.Contains(out, "set it in .env") {
		t.Errorf("Without secrets, Compose says: %v\n%s", err, out)
	}
	secret := func() string { return rand.Text() + rand.Text() }
	out, err := renderCompose(t, "DATABASE_PASSWORD=password", "STORE_KEY="+secret(), "JOIN_SECRET="+secret(), "OPERATOR_TOKEN="+secret(), "OPENAI_API_KEY=test")
	if err != nil {
		t.Fatal(err, out)
	}
	project, host := decode[composeProject](t, out), newContainerHost(t)
	host.addresses = append(host.addresses, "postgres://andon:password@postgres:5432/andon", pgtest.URL(t))
	one, two, gateway := host.newContainer("control-1", "control-1"), host.newContainer("control-2", "control-2"), host.newContainer("gateway", "gateway")
	host.balance(t, project.Services[one.name].Networks["default"].Aliases[0], "7070", []*container{one, two})
	for _, c := range []*container{one, two, gateway} { // All start at once, on an empty database.
		service := project.Services[c.name]
		c.args, c.env, c.user = service.Command, service.Environment, 65532
		config, err := os.ReadFile(project.Configs[service.Configs[0].Source].File)
		failOn(t, err)
		c.put(t, service.Configs[0].Target, 0o644, string(config))
		c.put(t, "/var/lib/andon", os.ModeDir|os.ModeSticky|0o777, "")
		c.put(t, "/tmp", os.ModeDir|os.ModeSticky|0o777, "")
		c.start(t)
	}
	hostname, err := os.Hostname()
	failOn(t, err)
	gateway.name, _, _ = strings.Cut(hostname, ".")
	gateway.awaitReady(t, "http://"+gateway.ip+":8081/readyz")
	one.awaitGateways(t, gateway)
	two.awaitGateways(t, gateway)
	key := decode[struct{ Secret string }](t, one.exec(t, "keys", "create", "--org", "acme")).Secret
	gateway.expectStatus(t, key, 200)
	two.exec(t, "stop", "sim-large", "--reason", "a test")
	gateway.expectStatus(t, key, 503)
	gateway.stop(t)
	one.awaitGateways(t)
}

//go:build real

package realtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// runKubectl runs a block of the manual, with nothing but kubectl and this cluster.
func (k *kubernetes) runKubectl(t *testing.T, block string) {
	t.Helper()
	cmd := exec.Command("sh", "-e", "-c", pageBlock(t, "../operations/kubernetes.md", block, "kubectl ", "kubectl -n andon "))
	cmd.Env = []string{"HOME=" + k.dir, "KUBECONFIG=" + k.kubeconfig, "PATH=" + filepath.Dir(condaProgram(t, "kubectl", "kubernetes-client=1.34.3"))}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", block, err, out)
	}
}

// restoreDatabase follows the manual to restore a dump from before an operator was deleted. No gateway may be running,
// because gateways would return their own record of the deletion.
func (k *kubernetes) restoreDatabase(t *testing.T, pods []pod, controls ...*container) {
	database := k.readSecret(t, "andon-database")["uri"]
	dump := filepath.Join(t.TempDir(), "dump.sql")
	run := func(program string, args ...string) {
		if out, err := exec.Command(debianProgram(t, program, "postgresql-client"), args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", program, err, out)
		}
	}
	operator := decode[struct{ ID, Token string }](t, controls[0].exec(t, "operators", "create", "oncall-1", "--role", "viewer"))
	controls[0].exec(t, "gateways", "--token", operator.Token)
	run("pg_dump", "--clean", "--file", dump, database)
	controls[0].exec(t, "operators", "delete", operator.ID)
	for _, c := range controls {
		eventually(t, c.name+" has a record of the deletion", func() error {
			record, err := os.ReadFile(filepath.Join(c.root, "var/lib/andon/data.revocations"))
			if err == nil && len(record) == 0 {
				err = os.ErrNotExist
			}
			return err
		})
	}

	before := k.awaitPods(t, "andon-control", len(controls))
	k.runKubectl(t, "stop")
	for i, p := range k.awaitPods(t, "andon-control", len(controls)) {
		if p.Spec.Containers[0].Image == before[i].Spec.Containers[0].Image {
			t.Fatalf("%s has kept its image, so it would keep running", p.Metadata.Name)
		}
		controls[i].stop(t)
	}
	run("psql", "--quiet", "--set=ON_ERROR_STOP=1", "--file", dump, database)
	k.runKubectl(t, "start")
	for i, p := range k.awaitPods(t, "andon-control", len(controls)) {
		if p.Metadata != before[i].Metadata || p.Spec.Containers[0].Image != before[i].Spec.Containers[0].Image {
			t.Fatalf("%s has lost its volumes or its image", p.Metadata.Name)
		}
		controls[i].start(t)
	}
	for i, c := range controls {
		pods[i].awaitProbes(t, c)
		c.exec(t, "gateways")
		if _, err := c.tryExec("gateways", "--token", operator.Token); err == nil || !strings.Contains(err.Error(), "token") {
			t.Errorf("After the restore, %s answers the deleted operator with %v", c.name, err)
		}
	}
}

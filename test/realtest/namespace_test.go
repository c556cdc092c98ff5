//go:build real

package realtest

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

// privateAddress exists only in the network namespace of enterPrivateNetwork.
const privateAddress = "10.20.30.40"

// agentsVariable is set only in that namespace, where nothing can be installed. It has the result of installAgents.
const agentsVariable = "REALTEST_AGENTS"

// enterPrivateNetwork runs a top-level test again in a network namespace that has only loopback and privateAddress.
// It reports true in that second run. The first run gets the result, and must then return.
func enterPrivateNetwork(t *testing.T) bool {
	t.Helper()
	if os.Getenv(agentsVariable) != "" {
		return true
	}
	const configure = `"$0" link set lo up && "$0" address add ` + privateAddress + `/32 dev lo && exec "$@"`
	cmd := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
		"sh", "-c", configure, debianProgram(t, "ip", "iproute2"), os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), agentsVariable+"="+installAgents(t), "ANDON_PROGRAM="+andonProgram, "ANDON_REAL_DIR="+installDir(t))
	out, err := cmd.CombinedOutput()
	t.Logf("The output in the network namespace:\n%s", out)
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Errorf("The test did not pass in its network namespace: %v", err)
	}
	return false
}

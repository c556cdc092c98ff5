//go:build gosdk

package sdktest

import (
	"net/http"
	"os/exec"
	"testing"
)

// TestOpenAPIDocumentIsValid has a validator that others wrote read the description of the
// control plane's API.
func TestOpenAPIDocumentIsValid(t *testing.T) {
	interpreter := python(t)
	dev := develop(t)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, dev.Control+"/api/v1/openapi.json", nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	cmd := exec.CommandContext(t.Context(), interpreter, "-m", "openapi_spec_validator", "-")
	cmd.Stdin = resp.Body
	if out, err := cmd.CombinedOutput(); err != nil || resp.StatusCode != http.StatusOK {
		t.Errorf("status %d, %v: %s", resp.StatusCode, err, out)
	}
}

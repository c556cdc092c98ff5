package drills

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"andon/internal/cli/term"
)

// The error that ended the check is printed next, so the remark about the stop must end its line.
func TestAbortCheck_PrintsAWholeLine(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]string{
		http.StatusOK:        "Check dr-1 has ended early, and its stop of andon-check is lifted.\n",
		http.StatusForbidden: "Check dr-1 could not be ended. Its stop of andon-check expires within 60 seconds.\n",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(status)
			io.WriteString(w, "{}")
		}))
		defer server.Close()
		variables := map[string]string{"ANDON_SERVER": server.URL, "ANDON_TOKEN": "op_test", "HOME": t.TempDir()}
		lookup := func(name string) (string, bool) {
			value, isSet := variables[name]
			return value, isSet
		}
		var stderr strings.Builder
		c := &command{&term.Command{Stderr: &stderr, Lookup: lookup}}
		cause := errors.New("interrupted")
		if err := c.abortCheck(t.Context(), "dr-1", cause); !errors.Is(err, cause) {
			t.Errorf("status %d: got the error %v, want the cause", status, err)
		}
		if stderr.String() != want {
			t.Errorf("status %d: got %q, want %q", status, stderr.String(), want)
		}
	}
}

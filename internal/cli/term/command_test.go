package term

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"
)

func TestLikeFlags_ADimensionIsNotAMisspelling(t *testing.T) {
	t.Parallel()
	cmd := &cobra.Command{}
	for _, name := range []string{"version", "model", "org-file"} {
		cmd.Flags().String(name, "", "")
	}
	for typed, want := range map[string][]string{
		"session": nil,
		"verison": {"--version"},
		"models":  {"--model"},
		"org":     {"--org-file"},
	} {
		if got := likeFlags(cmd, typed); !slices.Equal(got, want) {
			t.Errorf("--%s: got %q, want %q", typed, got, want)
		}
	}
}

func TestLate_AnAcceptedCommandIsNotCalledUnanswered(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write([]byte("{}"))
	}))
	defer server.Close()
	var stdout, stderr strings.Builder
	env := Env{Stdout: &stdout, Stderr: &stderr, Lookup: func(string) (string, bool) { return "", false }}
	c := &Command{Env: env, server: server.URL, token: "token"}
	connect := func() *Client {
		cl, err := c.Client()
		if err != nil {
			t.Fatal(err)
		}
		return cl
	}
	first := connect()
	first.Late(nil)
	if !strings.Contains(stderr.String(), "has not responded to this command") {
		t.Fatalf("before the response, the command printed %q", &stderr)
	}
	stderr.Reset()
	if _, err := c.Everywhere(t.Context(), first, "the change", time.Now(), 0); err != nil {
		t.Fatal(err)
	}
	first.Late(nil)
	connect().Late(nil)
	if stderr.Len() > 0 {
		t.Errorf("after the response, the command printed %q", &stderr)
	}
}

package cli

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/lib/testx/bubble"
	"andon/order"
)

func TestErrors_MentionAnotherRelease(t *testing.T) {
	t.Parallel()
	for protocol, want := range map[string]string{
		"":                               "older release",
		strconv.Itoa(order.Protocol):     "",
		strconv.Itoa(order.Protocol + 1): "newer release",
	} {
		bubble.Run(t, func(t *testing.T) {
			control := bubble.NewServer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set(api.ProtocolHeader, protocol)
				w.Header().Set("Content-Type", "application/problem+json")
				w.WriteHeader(http.StatusNotFound)
				fmt.Fprint(w, `{"type":"urn:andon:problem:unknown_route","status":404,"code":"unknown_route","detail":"There is no such route."}`)
			}))
			defer control.Close()
			printed := runWith(t, term.Env{Args: []string{"keys", "--server", control.URL, "--token", token}}).err
			if !strings.Contains(printed, "no such route") || !strings.Contains(printed, want) || want == "" && strings.Contains(printed, "release") {
				t.Errorf("with the protocol %q, the CLI prints: %s", protocol, printed)
			}
		})
	}
}

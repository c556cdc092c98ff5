package control

import (
	"net/http"
	"strings"
	"testing"

	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/testx/bubble"
)

func TestCreate_SaysThatGatewaysHaveNotReconnected(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		w := newLongLeaseWorld(t)
		w.gate("gw-1", true)
		w.gate("gw-2", true)
		w.eventually(func() bool { return core.Read(w.c.Core, func(s *state.State) bool { return len(s.Points) == 2 }) })
		w.restart()
		expect := func(want string) {
			t.Helper()
			for code, params := range map[string]string{
				"invalid_field":   `{"filter":{"direction":"input","detector":"reviewer","action":"block"}}`,
				"unknown_version": `{"pin":"v1"}`,
			} {
				body := `{"kind":"capability","params":` + params + `,"scope":{"models":["sim-large"]},"reason":"r"}`
				if p := w.bad(http.StatusUnprocessableEntity, code, "POST", "/corrections", body); !strings.Contains(p.Detail, want) {
					t.Errorf("got %q, want %q", p.Detail, want)
				}
			}
		}
		expect("No gateway is connected yet")
		w.gate("gw-1", true)
		expect("waiting for gw-2 to reconnect")
		w.gate("gw-2", true)
		expect("No gateway has")
	})
}

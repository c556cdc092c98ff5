package bus_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"andon/internal/lib/bus"
	"andon/internal/lib/netx"
	"andon/test/manual"
)

const externalPassword = "password-of-the-test"

// startManualServer starts a server with the manual's accounts, after some replacements, and returns its URL.
func startManualServer(t *testing.T, replacements ...string) string {
	t.Helper()
	replacements = append(replacements, "$NATS_PASSWORD", externalPassword, "$STAGING_PASSWORD", externalPassword)
	text, err := manual.ReadBlock("../../../docs/integrations/nats.md", "server", replacements...)
	if err != nil {
		t.Fatal(err)
	}
	_, withoutTLS, _ := strings.Cut(text, "}\n")
	file := filepath.Join(t.TempDir(), "nats.conf")
	if err := os.WriteFile(file, []byte("listen: \"127.0.0.1:-1\"\n"+withoutTLS), 0o600); err != nil {
		t.Fatal(err)
	}
	options, err := server.ProcessConfigFile(file)
	if err != nil {
		t.Fatal(err)
	}
	options.NoSigs = true
	s, err := server.NewServer(options)
	if err != nil {
		t.Fatal(err)
	}
	s.Start()
	t.Cleanup(s.Shutdown)
	if !s.ReadyForConnections(patience) {
		t.Fatal("the server did not start")
	}
	return s.ClientURL()
}

// logLines receives the lines of a log.
type logLines chan string

func (l logLines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

func dialUser(t *testing.T, url, user string) (*bus.Bus, logLines) {
	t.Helper()
	lines := make(logLines, 16)
	account := bus.Account{User: user, Password: externalPassword, Log: slog.New(slog.NewTextHandler(lines, nil))}
	b, err := bus.DialAccount(netx.Network{}, url, user, account)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	if !connected(b, patience) {
		t.Fatal("not connected")
	}
	return b, lines
}

func TestManual_AccountsSeparateInstallations(t *testing.T) {
	t.Parallel()
	url := startManualServer(t)
	for _, user := range []string{"andon", "andon-staging"} {
		gateway, _ := dialUser(t, url, user)
		if _, err := gateway.Request(ctx(t), "andon.beat", nil); !errors.Is(err, bus.ErrNoResponders) {
			t.Errorf("%s has no control plane yet, but got %v", user, err)
		}
		control, _ := dialUser(t, url, user)
		subscribe(t, control, "andon.beat", func(m bus.Msg) { m.Respond([]byte(user)) })
		if answer, err := gateway.Request(ctx(t), "andon.beat", nil); string(answer) != user {
			t.Errorf("%s got %q, %v", user, answer, err)
		}
	}
}

func TestDenial_ReachesTheLogAndTheRequest(t *testing.T) {
	t.Parallel()
	const all = `["andon.>", "_INBOX.>"]`
	for _, tc := range []struct{ permission, allowed, want string }{
		{"publish: ", `["andon.>"]`, `Publish to "_INBOX.>"`},
		{"publish: ", `["_INBOX.>"]`, `Publish to "andon.beat"`},
		{"subscribe: ", `["andon.>"]`, `Subscription to "_INBOX.>"`},
	} {
		url := startManualServer(t, tc.permission+all, tc.permission+tc.allowed)
		control, _ := dialUser(t, url, "andon")
		gateway, lines := dialUser(t, url, "andon")
		subscribe(t, control, "andon.beat", func(m bus.Msg) { m.Respond(nil) })
		sendRequest := func() error {
			expired, cancel := context.WithDeadline(t.Context(), time.Time{})
			defer cancel()
			_, err := gateway.Request(expired, "andon.beat", nil)
			return err
		}
		sendRequest()
		if line := strings.ReplaceAll(wait(t, lines), `\`, ""); !strings.Contains(line, tc.want) {
			t.Errorf("the log has %s, want %s", line, tc.want)
		}
		err := sendRequest()
		if _, isDenied := errors.AsType[*bus.Denial](err); !isDenied || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("got %v, want %s", err, tc.want)
		}
	}
}

package cli

import (
	"bytes"
	"context"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"andon/api"
	"andon/api/client"
	"andon/internal/cli/term"
	"andon/internal/domain/people/passkey/passkeytest"
	"andon/internal/lib/testx/bubble"
	"andon/internal/ops"
)

var cliLoginLink = regexp.MustCompile(`http://localhost:\d+/login/cli\S+`)

// passkeyBrowser is a command's stderr. It opens the link that the command prints, and does what that page's script does.
type passkeyBrowser struct {
	t       *testing.T
	api     *client.Client
	device  *passkeytest.Authenticator
	printed bytes.Buffer
}

func (b *passkeyBrowser) Write(text []byte) (int, error) {
	if link := cliLoginLink.Find(text); link != nil {
		b.open(string(link))
	}
	return b.printed.Write(text)
}

func (b *passkeyBrowser) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *passkeyBrowser) open(link string) {
	page, err := url.Parse(link)
	b.check(err)
	query := page.Query()
	options, err := ops.Do(b.t.Context(), b.api, ops.Call(ops.CreatePasskeyChallenge))
	b.check(err)
	body := api.NewPasskeyGrant{Passkey: *b.device.Sign(options), CodeChallenge: query.Get("challenge")}
	grant, err := ops.Do(b.t.Context(), b.api, ops.Send(ops.CreatePasskeyGrant, body))
	b.check(err)
	response, err := bubble.Client(b.t).Get("http://127.0.0.1:" + query.Get("port") + "/?state=" + query.Get("state") + "&grant=" + grant.Grant)
	b.check(err)
	response.Body.Close()
}

func TestPasskeysThroughTheBrowser(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		r := newReal(t)
		r.stop()
		r.requiresPasskey = true
		r.start()
		server := "http://" + r.c.Addr()
		origin := strings.Replace(server, "127.0.0.1", "localhost", 1)
		b := &passkeyBrowser{t: t, api: &client.Client{Base: server, Token: r.tokens["ann"], HTTP: bubble.Client(t)}, device: passkeytest.New(origin)}
		home := t.TempDir()
		run := func(args ...string) result {
			var out bytes.Buffer
			b.printed.Reset()
			lookUp := func(name string) (string, bool) {
				value, ok := map[string]string{"HOME": home, "ANDON_SERVER": server, "ANDON_TOKEN": r.tokens["ann"]}[name]
				return value, ok
			}
			env := term.Env{Network: bubble.Network(t), Args: args, Stdin: strings.NewReader(""), Stdout: &out, Stderr: b, Lookup: lookUp, Now: r.now}
			code := Main(context.Background(), env)
			return result{code, out.String(), b.printed.String(), args}
		}

		run("auth", "step-up").want(t, 2, "andon auth passkeys create")
		run("auth", "passkeys", "create").want(t, 0, origin+"/login?link=")
		run("auth", "login", "--web").want(t, 0, origin+"/login?link=")
		options, err := ops.Do(t.Context(), b.api, ops.Call(ops.BeginPasskeyRegistration))
		b.check(err)
		key, err := ops.Do(t.Context(), b.api, ops.Send(ops.CreatePasskey, b.device.Register("laptop", options)))
		b.check(err)

		run("auth", "login", "ann").want(t, 0, "Logged in as ann")
		run("auth", "passkeys", "list").want(t, 0, key.ID, "laptop", "localhost")
		if got := run("auth", "passkeys", "delete", key.ID); got.code == 0 || !strings.Contains(got.err, "andon auth step-up") {
			t.Errorf("a deletion without a step-up: %+v", got)
		}
		run("auth", "step-up").want(t, 0, "Verified your identity as ann")
		invited, err := ops.Do(t.Context(), b.api, ops.Send(ops.CreateOperator, api.NewOperator{Name: "newcomer", Role: "viewer"}))
		b.check(err)
		run("operators", "enroll", "--token", invited.Token).want(t, 0, "Next, register a passkey", "andon auth passkeys create")
		run("auth", "passkeys", "delete", key.ID).want(t, 0, "Deleted passkey")
	})
}

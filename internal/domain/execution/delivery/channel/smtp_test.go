package channel

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// scriptedServer is a mail server in memory.
type scriptedServer struct {
	delays     map[string]time.Duration // before the reply to a command; "" is the greeting and "." the end of the mail
	mechanisms string
	refuses    bool // every login

	mu     sync.Mutex
	logins []string // the mechanism and the decoded answer
	mails  atomic.Int32
}

func (s *scriptedServer) mailer(t *testing.T, settings SMTP) *Mailer {
	settings.Server, settings.From = "127.0.0.1:25", "Andon <andon@acme.example>"
	m, err := NewMailer(settings)
	must(t, err)
	m.dial = func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go s.serve(t.Context(), textproto.NewConn(server))
		return client, nil
	}
	return m
}

func (s *scriptedServer) serve(ctx context.Context, c *textproto.Conn) {
	defer c.Close()
	reply := func(to, text string) {
		select {
		case <-time.After(s.delays[to]):
			c.PrintfLine("%s", text)
		case <-ctx.Done():
		}
	}
	reply("", "220 ready")
	for line, err := c.ReadLine(); err == nil; line, err = c.ReadLine() {
		switch args := strings.Fields(line); args[0] {
		case "EHLO":
			reply("EHLO", "250-mail\r\n250 AUTH "+cmp.Or(s.mechanisms, "PLAIN"))
		case "AUTH":
			reply("AUTH", s.login(c, args[1:], len(line)))
		case "DATA":
			reply("DATA", "354 go on")
			if _, err := c.ReadDotBytes(); err == nil {
				s.mails.Add(1)
				reply(".", "250 accepted")
			}
		case "QUIT":
			reply("QUIT", "221 bye")
		default:
			reply(args[0], "250 ok")
		}
	}
}

func (s *scriptedServer) login(c *textproto.Conn, args []string, lineLength int) string {
	challenge := func(text string) string {
		c.PrintfLine("334 %s", text)
		answer, _ := c.ReadLine()
		return answer
	}
	if lineLength > 510 {
		return "500 line too long"
	}
	if len(args) == 1 {
		args = append(args, challenge(""))
	}
	answer, _ := base64.StdEncoding.DecodeString(args[1])
	s.mu.Lock()
	s.logins = append(s.logins, args[0]+" "+string(answer))
	s.mu.Unlock()
	if s.refuses {
		challenge("e30=")
		return "535 5.7.3 Authentication unsuccessful: " + args[1]
	}
	return "235 accepted"
}

func TestMail_EachStepHasItsOwnTimeout(t *testing.T) {
	t.Parallel()
	limits := map[string]time.Duration{"": 5 * time.Minute, "MAIL": 5 * time.Minute, "RCPT": 5 * time.Minute, "DATA": 2 * time.Minute, ".": 10 * time.Minute}
	synctest.Test(t, func(t *testing.T) {
		slow := &scriptedServer{delays: map[string]time.Duration{"QUIT": time.Hour}}
		for step, limit := range limits {
			slow.delays[step] = limit - time.Second
			late := &scriptedServer{delays: map[string]time.Duration{step: limit + time.Second}}
			if err := late.mailer(t, SMTP{}).send(t.Context(), "desk@globex.example", message("first")); err == nil || AsFailure(err).Permanent {
				t.Errorf("a late reply to %q: %v", step, err)
			}
		}
		if err := slow.mailer(t, SMTP{}).send(t.Context(), "desk@globex.example", message("first")); err != nil || slow.mails.Load() != 1 {
			t.Errorf("%d mails, error %v", slow.mails.Load(), err)
		}
	})
}

func TestMail_SlowServerHoldsUpNeitherOtherMailNorShutdown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := &scriptedServer{delays: map[string]time.Duration{".": time.Hour}}
		mailer, m := server.mailer(t, SMTP{}), message("first")
		var slow, canceled atomic.Int32
		m.OnSlow = func() { slow.Add(1) }
		ctx, shutDown := context.WithCancel(t.Context())
		for range maxOrdinarySessions + 1 {
			go func() {
				if errors.Is(mailer.send(ctx, "desk@globex.example", m), context.Canceled) {
					canceled.Add(1)
				}
			}()
		}
		time.Sleep(Timeout + time.Second)
		shutDown()
		synctest.Wait()
		if server.mails.Load() != maxOrdinarySessions+1 || slow.Load() != maxOrdinarySessions || canceled.Load() != maxOrdinarySessions+1 {
			t.Errorf("%d mails, %d slow, %d canceled", server.mails.Load(), slow.Load(), canceled.Load())
		}
	})
}

func TestMail_ThreeAtATimeWithOneKeptForUrgentMail(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		server := &scriptedServer{delays: map[string]time.Duration{".": time.Second}}
		mailer := server.mailer(t, SMTP{})
		var sending sync.WaitGroup
		for _, step := range []struct {
			isUrgent bool
			want     int32
		}{{false, 2}, {true, 3}} {
			m := message("first")
			m.Urgent = step.isUrgent
			for range 10 {
				sending.Go(func() { mailer.send(t.Context(), "desk@globex.example", m) })
			}
			synctest.Wait()
			if got := server.mails.Load(); got != step.want {
				t.Errorf("%+v: %d sessions are open", step, got)
			}
		}
		sending.Wait()
		if got := server.mails.Load(); got != 20 {
			t.Errorf("%d mails arrived", got)
		}
	})
}

func TestReadBounce_SurvivesAReplacedMessageID(t *testing.T) {
	t.Parallel()
	m := message("first")
	sent := string(new(scriptedServer).mailer(t, SMTP{}).compose("desk@globex.example", m))
	relayed := strings.Replace(sent, "\nMessage-ID: <"+m.ID+"@acme.example>", "\nMessage-ID: <0100018c-000000@email.amazonses.com>", 1)
	id, _, err := ReadBounce("Action: failed\r\nStatus: 5.1.1\r\n\r\n" + relayed)
	if relayed == sent || id != m.ID {
		t.Errorf("got %q and %v for:\n%s", id, err, relayed)
	}
}

// tokenEndpoint issues a token to the client with the right secret, and records the grants that it was given.
func tokenEndpoint(t *testing.T, token string) (settings OAuth, grants *[]string) {
	grants = new([]string)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, secret, _ := r.BasicAuth()
		if secret = cmp.Or(secret, r.FormValue("client_secret")); secret != "right" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"error":"invalid_client","error_description":"%s has expired"}`, secret)
			return
		}
		*grants = append(*grants, r.FormValue("grant_type")+" "+r.FormValue("scope")+r.FormValue("refresh_token"))
		fmt.Fprintf(w, `{"access_token":%q,"expires_in":3600,"refresh_token":"second"}`, token)
	}))
	t.Cleanup(server.Close)
	return OAuth{TokenURL: server.URL, ClientID: "andon", ClientSecret: "right", Scope: "send"}, grants
}

func TestMail_OAuth(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("t", 2000)
	for _, tc := range []struct{ offered, token, want string }{
		{"LOGIN OAUTHBEARER XOAUTH2", "short", "XOAUTH2 user=andon@acme.example\x01auth=Bearer short\x01\x01"},
		{"LOGIN XOAUTH2", long, "XOAUTH2 user=andon@acme.example\x01auth=Bearer " + long + "\x01\x01"},
		{"PLAIN OAUTHBEARER", "short", "OAUTHBEARER n,a=andon@acme.example,\x01auth=Bearer short\x01\x01"},
	} {
		settings, grants := tokenEndpoint(t, tc.token)
		server := &scriptedServer{mechanisms: tc.offered}
		mailer := server.mailer(t, SMTP{OAuth: settings})
		for range 2 {
			must(t, mailer.send(t.Context(), "desk@globex.example", message("first")))
		}
		if !slices.Equal(server.logins, []string{tc.want, tc.want}) || !slices.Equal(*grants, []string{"client_credentials send"}) {
			t.Errorf("%s: logins %q, grants %q", tc.offered, server.logins, *grants)
		}
	}
}

func TestMail_RefusedTokenIsReplaced(t *testing.T) {
	t.Parallel()
	settings, grants := tokenEndpoint(t, "revoked")
	settings.RefreshToken = "first"
	mailer := (&scriptedServer{mechanisms: "XOAUTH2", refuses: true}).mailer(t, SMTP{OAuth: settings})
	for range 2 {
		f := AsFailure(mailer.send(t.Context(), "desk@globex.example", message("first")))
		if f.Permanent || f.Reply != "5.7.3 Authentication unsuccessful: [redacted]" {
			t.Errorf("%#v", f)
		}
	}
	if !slices.Equal(*grants, []string{"refresh_token first", "refresh_token second"}) {
		t.Errorf("grants %q", *grants)
	}
}

func TestMail_TokenEndpointRefuses(t *testing.T) {
	t.Parallel()
	settings, _ := tokenEndpoint(t, "token")
	settings.ClientSecret = "an old secret"
	f := AsFailure(new(scriptedServer).mailer(t, SMTP{OAuth: settings}).send(t.Context(), "desk@globex.example", message("first")))
	if f.Permanent || f.Reply != "invalid_client [redacted] has expired" {
		t.Errorf("%#v", f)
	}
}

func TestNewMailer_OAuthSettings(t *testing.T) {
	t.Parallel()
	valid := SMTP{Server: "smtp.office365.com:587", From: "andon@acme.example",
		OAuth: OAuth{TokenURL: "https://login.example.com/token", ClientID: "andon", ClientSecret: "secret"}}
	if m, err := NewMailer(valid); err != nil || m.tokens.settings.Scope != exchangeScope {
		t.Errorf("Exchange Online has no default scope: %v", err)
	}
	for setting, change := range map[string]func(*SMTP){
		"tls":                 func(s *SMTP) { s.TLS = NoTLS },
		"password":            func(s *SMTP) { s.Password = "secret" },
		"oauth.token_url":     func(s *SMTP) { s.OAuth.TokenURL = "http://login.example.com/token" },
		"oauth.client_id":     func(s *SMTP) { s.OAuth.ClientID = "" },
		"oauth.client_secret": func(s *SMTP) { s.OAuth.ClientSecret = "" },
	} {
		s := valid
		change(&s)
		_, err := NewMailer(s)
		if wrong, ok := errors.AsType[*SettingError](err); !ok || wrong.Setting != setting {
			t.Errorf("%s: %v", setting, err)
		}
	}
}

func TestRefusal_QuotesTheReceiverWithoutSecrets(t *testing.T) {
	t.Parallel()
	const routingKey, path = "R0123456789abcdefghij", "/services/T01/B02/Zk81hQw93nd0aLq"
	m := message("first")
	m.Text = "Our customer initech is affected."
	for name, tc := range map[string]struct {
		status     int
		body, want string
	}{
		"a reason":           {404, "no_service\n", "no_service"},
		"the routing key":    {400, "bad key " + routingKey[:15] + "...", "bad key [redacted]..."},
		"the path":           {404, "Cannot POST " + path, "Cannot POST [redacted]"},
		"the query":          {403, "sig abc123 is old", "sig [redacted] is old"},
		"the notice":         {422, `{"input":"` + m.Text + `"}`, `{"input":"[redacted]"}`},
		"control characters": {500, "a\x1b[2J\r\nb\u202e”\xff", `a [2J b "`},
		"a long text":        {500, strings.Repeat("x", 9000), strings.Repeat("x", maxExcerpt) + "…"},
		"a redirect":         {302, "see /another/secret", ""},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(tc.status)
			io.WriteString(w, tc.body)
		}))
		f := AsFailure(sender().Send(t.Context(), Target{PagerDuty, server.URL + path + "?sig=abc123", routingKey}, m))
		if server.Close(); f.Reply != tc.want || !strings.Contains(f.Error(), tc.want) {
			t.Errorf("%s: %#v", name, f)
		}
	}
}

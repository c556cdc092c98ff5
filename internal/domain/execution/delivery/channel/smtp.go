package channel

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/smtp"
	"net/textproto"
	"os"
	"slices"
	"strings"
	"time"

	"andon/internal/lib/netproxy"
)

// The timeouts of RFC 5321, section 4.5.3.2. A server may have delivered a mail long before its final reply, so a
// client that gives up early sends duplicates.
const (
	commandTimeout    = 5 * time.Minute // for the greeting, and for each command before DATA
	dataTimeout       = 2 * time.Minute
	contentTimeout    = 3 * time.Minute
	finalReplyTimeout = 10 * time.Minute
	quitTimeout       = 2 * time.Second // the mail is accepted by then
)

// maxSessionInput is how many bytes are read from the server in one session.
const maxSessionInput = 1 << 20

func (s *Mailer) send(ctx context.Context, to string, m *Message) error {
	done, err := s.awaitTurn(ctx, m)
	if err != nil {
		return err
	}
	defer done()
	secret := s.Password
	if s.tokens != nil {
		if secret, err = s.tokens.get(ctx); err != nil {
			return err
		}
	}
	conn, err := s.dial(ctx, "tcp", s.Server)
	if err != nil {
		return fmt.Errorf("cannot connect to the mail server: %w", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	x := &session{Mailer: s, conn: &limitedConn{conn, io.LimitReader(conn, maxSessionInput)}, hidden: m.hiddenTexts(secret)}
	if x.greet(secret); x.err != nil { // the fault is not this message's: it is kept until the server or the settings work
		if s.tokens != nil && x.step == "AUTH" {
			s.tokens.forget()
		}
		return x.failure(ctx, false)
	}
	if x.transfer(to, m); x.err != nil {
		return x.failure(ctx, true)
	}
	x.do("QUIT", quitTimeout, x.client.Quit)
	return nil
}

// awaitTurn waits until a session may begin. After Timeout the session gives its turn to the next one, and goes on.
func (s *Mailer) awaitTurn(ctx context.Context, m *Message) (done func(), err error) {
	limits := []chan struct{}{s.ordinary, s.sessions}
	if m.Urgent {
		limits = []chan struct{}{s.sessions}
	}
	for i, limit := range limits {
		select {
		case limit <- struct{}{}:
		case <-ctx.Done():
			releaseTurn(limits[:i])
			return nil, ctx.Err()
		}
	}
	released := make(chan struct{})
	slow := time.AfterFunc(Timeout, func() {
		defer close(released)
		releaseTurn(limits)
		if m.OnSlow != nil {
			m.OnSlow()
		}
	})
	return func() {
		if slow.Stop() {
			releaseTurn(limits)
		} else {
			<-released // OnSlow must not run after the attempt has ended
		}
	}, nil
}

func releaseTurn(limits []chan struct{}) {
	for _, limit := range limits {
		<-limit
	}
}

type limitedConn struct {
	net.Conn
	input io.Reader
}

func (c *limitedConn) Read(p []byte) (int, error) { return c.input.Read(p) }

// A session sends one mail. After a step has failed, it skips the others.
type session struct {
	*Mailer
	conn   net.Conn
	client *smtp.Client
	hidden []string // what an error must not repeat
	step   string   // the last one that was begun
	err    error
}

func (x *session) do(step string, timeout time.Duration, run func() error) {
	if x.err != nil {
		return
	}
	if x.step, x.err = step, x.conn.SetDeadline(time.Now().Add(timeout)); x.err == nil {
		x.err = run()
	}
}

// greet runs a session up to the first recipient.
func (x *session) greet(secret string) {
	if x.TLS == ImplicitTLS {
		x.conn = tls.Client(x.conn, x.Trust)
	}
	x.do("the connection", commandTimeout, func() (err error) {
		x.client, err = smtp.NewClient(x.conn, x.host)
		return err
	})
	x.do("EHLO", commandTimeout, func() error { return x.client.Hello(x.domain) })
	if x.TLS == StartTLS {
		x.do("STARTTLS", commandTimeout, func() error { return x.client.StartTLS(x.Trust) })
	}
	if x.Username != "" {
		x.do("AUTH", commandTimeout, func() error { return x.client.Auth(x.chooseMechanism(secret)) })
	}
	x.do("MAIL", commandTimeout, func() error { return x.client.Mail(x.Bounces) })
}

func (x *session) transfer(to string, m *Message) {
	var content io.WriteCloser
	x.do("RCPT", commandTimeout, func() error { return x.client.Rcpt(to) })
	x.do("DATA", dataTimeout, func() (err error) {
		content, err = x.client.Data()
		return err
	})
	x.do("the email's content", contentTimeout, func() error {
		_, err := content.Write(x.compose(to, m))
		return err
	})
	x.do("the end of the email", finalReplyTimeout, func() error { return content.Close() })
}

// failure returns the error of the step that failed. aboutMessage says that a refusal is about this message alone.
func (x *session) failure(ctx context.Context, aboutMessage bool) error {
	if reply, ok := errors.AsType[*textproto.Error](x.err); ok {
		return &Failure{Cause: fmt.Sprintf("the mail server replied %d to %s", reply.Code, x.step),
			Reply: Excerpt(reply.Msg, x.hidden), Permanent: aboutMessage && reply.Code >= 500}
	}
	if garbled, ok := errors.AsType[textproto.ProtocolError](x.err); ok {
		return &Failure{Cause: "the mail server's reply to " + x.step + " is not SMTP", Reply: Excerpt(string(garbled), x.hidden)}
	}
	if errors.Is(x.err, os.ErrDeadlineExceeded) {
		return &Failure{Cause: "the mail server timed out before replying to " + x.step}
	}
	return fmt.Errorf("cannot send through the mail server: %w", netproxy.ExplainAuthority(cmp.Or(ctx.Err(), x.err)))
}

// chooseMechanism returns the SASL mechanism for a password or an access token, by what the server offers.
func (x *session) chooseMechanism(secret string) *mechanism {
	_, list := x.client.Extension("AUTH")
	offers := func(name string) bool { return slices.Contains(strings.Fields(strings.ToUpper(list)), name) }
	var m mechanism
	switch { // A server that refuses a token sends one more challenge, and gives its reason after the answer to that.
	case x.tokens != nil && offers("OAUTHBEARER") && !offers("XOAUTH2"):
		user := strings.NewReplacer("=", "=3D", ",", "=2C").Replace(x.Username)
		m = mechanism{"OAUTHBEARER", []string{"n,a=" + user + ",\x01auth=Bearer " + secret + "\x01\x01", "\x01"}}
	case x.tokens != nil:
		m = mechanism{"XOAUTH2", []string{fmt.Sprintf("user=%s\x01auth=Bearer %s\x01\x01", x.Username, secret), ""}}
	case offers("LOGIN") && !offers("PLAIN"):
		m = mechanism{"LOGIN", []string{x.Username, secret}}
	default:
		m = mechanism{"PLAIN", []string{"\x00" + x.Username + "\x00" + secret}}
	}
	for _, answer := range m.answers {
		if strings.Contains(answer, secret) {
			x.hidden = append(x.hidden, base64.StdEncoding.EncodeToString([]byte(answer)))
		}
	}
	return &m
}

// A mechanism is an smtp.Auth whose answers are known in advance. NewMailer refuses to use one without TLS.
type mechanism struct {
	name    string
	answers []string // those that are left
}

// Start sends the first answer with the command, unless the line would be longer than RFC 4954 allows.
func (m *mechanism) Start(*smtp.ServerInfo) (name string, initial []byte, err error) {
	const maxLine = 512
	if m.name != "LOGIN" && len("AUTH "+m.name+" \r\n")+base64.StdEncoding.EncodedLen(len(m.answers[0])) <= maxLine {
		initial, err = m.Next(nil, true)
	}
	return m.name, initial, err
}

func (m *mechanism) Next(_ []byte, more bool) (answer []byte, err error) {
	if !more {
		return nil, nil
	}
	if len(m.answers) == 0 {
		return nil, errors.New("the mail server asked for more login steps than AUTH " + m.name + " supports")
	}
	answer, m.answers = []byte(m.answers[0]), m.answers[1:]
	return answer, nil
}
